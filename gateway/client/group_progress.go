package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// share is a partition that a member reads.
type share struct {
	topic     string
	partition int32
}

// shareStage is what a member does with a partition.
//
//	begins ──► reads ──► leaving ──► (given up)
//	   ▲         │
//	   └─────────┘ what was to be read next is deleted
//
// From each of them it lapses when the member was out of reach for too long.
type shareStage uint8

const (
	begins  shareStage = iota // it is being found out where
	reads                     // what comes is handed out
	leaving                   // another member is to have it: nothing more is handed out
	lapsed                    // others may read it already, and something that was handed out is under way: until that is over it is not begun anew
)

// progress is how far a member has come in a partition. Group.mu guards it.
//
// Invariant: committed ≤ done ≤ handed.
type progress struct {
	share
	topicID   id.TopicID // of the topic with that name
	stage     shareStage
	told      bool      // the program was told of it by GroupAssigned, and not yet by GroupRevoked
	out       bool      // something that Poll returned may be under way
	committed id.Offset // NoOffset: nothing
	done      id.Offset // of the next record that is not processed
	handed    id.Offset // of the next record that Poll has not returned
	deleted   id.Offset // where reading found the next record deleted: it is not begun there again, nor before; else NoOffset
	rewound   bool      // a transaction has aborted: reading resumes at done if nothing is committed
}

// turn begins the next Poll: nothing that was handed out before is under way.
func (g *Group) turn() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for s, p := range g.shares { // any order
		p.out = false
		switch {
		case p.stage == lapsed:
			delete(g.shares, s)
		case p.stage == reads && p.deleted != NoOffset:
			p.stage = begins
		case p.stage != leaving:
			continue
		}
		g.notify()
	}
	g.unread = slices.DeleteFunc(g.unread, func(f Fetched) bool {
		p := g.shares[share{f.Topic, f.Partition}]
		return p == nil || p.stage != reads
	})
}

// take returns what is ready of the partitions that the member reads, and a channel that is closed when there is more.
func (g *Group) take() ([]Fetched, <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	fetched, more := g.reader.collect()
	ready := append(g.unread, fetched...)
	g.unread = nil
	ready = slices.DeleteFunc(ready, func(f Fetched) bool {
		p := g.shares[share{f.Topic, f.Partition}]
		if p == nil || p.stage != reads || topicIsGone(f.Err) && len(f.Records) == 0 {
			return true
		}
		before := p.handed
		p.handed = max(p.handed, f.Next)
		if !f.isNews(before) {
			// Only markers and aborted records. If retention deleted them while the committed offset is
			// below them, the next member would report a loss.
			if p.done == before && !g.settings.manual && !g.transactional {
				p.done = p.handed
			}
			return true
		}
		if errors.Is(f.Err, protocol.CodeOffsetOutOfRange) {
			p.deleted = p.handed
		}
		p.out = true
		return false
	})
	return ready, more
}

// putBack keeps for the next Poll what a loop over Records was left before: the first partition's records from one on, and all of the others.
func (g *Group) putBack(rest []Fetched, from int) {
	if len(rest) == 0 {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	rest[0].Records = rest[0].Records[from:]
	for _, f := range rest {
		p := g.shares[share{f.Topic, f.Partition}]
		if p == nil || p.stage == lapsed || len(f.Records) == 0 && f.Err == nil {
			continue
		}
		if len(f.Records) > 0 {
			p.handed = min(p.handed, f.Records[0].Offset)
		}
		p.deleted = NoOffset // the error comes again
		g.unread = append(g.unread, f)
	}
}

// mark counts everything that was handed out as processed. It returns false if some of it is not the member's any more.
func (g *Group) mark() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	own := true
	for _, p := range g.shares { // any order
		p.done = p.handed
		own = own && p.stage != lapsed
	}
	return own
}

// processed counts a record as processed, and all before it. It returns false if the partition is not the member's any more.
func (g *Group) processed(r *Record) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.shares[share{r.Topic, r.Partition}]
	if p == nil || p.stage == lapsed || r.Offset >= p.handed {
		return false
	}
	p.done = max(p.done, r.Offset+1)
	return true
}

// passed notes that a loop over Records has gone on behind a record. It returns false if the partition is not the member's any more.
func (g *Group) passed(r *Record) bool {
	if !g.settings.manual {
		return g.processed(r)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.shares[share{r.Topic, r.Partition}]
	return p != nil && p.stage != lapsed
}

// those returns some of the partitions, in any order.
func (g *Group) those(which func(*progress) bool) []*progress {
	g.mu.Lock()
	defer g.mu.Unlock()
	var all []*progress
	for _, p := range g.shares { // any order
		if which(p) {
			all = append(all, p)
		}
	}
	return all
}

// commitAlways commits what is processed, again and again.
func (g *Group) commitAlways() {
	ticker := time.NewTicker(g.settings.every)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			_ = g.commit(g.ctx, func(*progress) bool { return true }) // what could not be, the next round tries again
		case <-g.ctx.Done():
			return
		}
	}
}

// commit commits what is processed of some partitions, until it is on disk, the context ends, or the request timeout is over.
func (g *Group) commit(ctx context.Context, which func(*progress) bool) error {
	select {
	case g.commits <- struct{}{}:
		defer func() { <-g.commits }()
	case <-ctx.Done():
		return fmt.Errorf("%s: %w", g.action("commit offsets of"), ctx.Err())
	}
	deadline := time.Now().Add(g.client.settings.requestTimeout)
	for attempt := 0; ; attempt++ {
		request, asked := g.due(which)
		if len(asked) == 0 {
			return nil
		}
		answer := new(protocol.CommitOffsetsResponse)
		err := g.client.cluster.persist(ctx, g.action("commit offsets of"), request, answer, askAgain)
		if err == nil {
			err = g.committed(request, asked, answer)
		}
		if err == nil && len(asked) == protocol.MaxPartitions {
			continue // there may be more
		}
		// The member reaches a new epoch with its next heartbeat, and may commit then.
		if !errors.Is(err, protocol.CodeStaleMember) || time.Now().After(deadline) || wait(ctx, g.client.closing, backoff(attempt, nil)) != nil {
			return err
		}
	}
}

// due makes a request of what is processed and not committed.
func (g *Group) due(which func(*progress) bool) (*protocol.CommitOffsetsRequest, []*progress) {
	g.mu.Lock()
	defer g.mu.Unlock()
	request := &protocol.CommitOffsetsRequest{Group: g.name, Member: g.member, Instance: g.settings.instance, Epoch: g.epoch}
	var asked []*progress
	for _, p := range g.shares { // any order
		if p.stage != lapsed && p.done > p.committed && which(p) && len(asked) < protocol.MaxPartitions {
			asked = append(asked, p)
			request.Offsets = append(request.Offsets, protocol.OffsetCommit{Topic: p.topic, TopicID: p.topicID, Partition: p.partition, Offset: p.done})
		}
	}
	return request, asked
}

// committed takes an answer, and returns why a partition was refused. One whose topic is no more has nothing to commit.
func (g *Group) committed(request *protocol.CommitOffsetsRequest, asked []*progress, answer *protocol.CommitOffsetsResponse) error {
	if len(answer.Offsets) != len(asked) {
		return explain(g.action("commit offsets of"), protocol.NewError(protocol.CodeInternal,
			"requested %d partitions but the response has %d", len(asked), len(answer.Offsets)))
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	var refused error
	for i, p := range asked {
		if e := answer.Offsets[i].Err; e != nil && !topicIsGone(e) {
			refused = explain(g.action("commit offsets of"), e)
			continue
		}
		p.committed = max(p.committed, request.Offsets[i].Offset)
	}
	return refused
}

// byName lists partitions by topic.
func byName(all []*progress) map[string][]int32 {
	named := map[string][]int32{}
	for _, p := range all {
		named[p.topic] = append(named[p.topic], p.partition)
	}
	for _, numbers := range named {
		slices.Sort(numbers)
	}
	return named
}
