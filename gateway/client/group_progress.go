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

// topicPartition identifies a partition by topic name and number.
type topicPartition struct {
	topic     string
	partition int32
}

// assignmentStage is the state of a partition in a member.
//
//	starting ──► consuming ──► revoking ──► (released)
//	   ▲             │
//	   └─────────────┘ the next record was deleted
//
// Any stage changes to lapsed if the member was unreachable for too long.
type assignmentStage uint8

const (
	starting  assignmentStage = iota // the start position is being looked up
	consuming                        // Poll returns its records
	revoking                         // being moved to another member; Poll returns no more records
	lapsed                           // lost while polled records are being processed; not restarted until they are done
)

// progress is a member's position in a partition. Group.mu guards it.
//
// Invariant: committed ≤ done ≤ returned.
type progress struct {
	topicPartition
	topicID   id.TopicID // ID of the topic when the partition was assigned
	stage     assignmentStage
	announced bool      // reported to GroupAssigned, and not yet to GroupRevoked
	polled    bool      // records that Poll returned may still be being processed
	committed id.Offset // NoOffset if nothing is committed
	done      id.Offset // offset of the next unprocessed record
	returned  id.Offset // offset of the next record that Poll has not returned
	deleted   id.Offset // offset that was found deleted, or NoOffset; a restart must begin above it
	oldest    id.Offset // where GroupFrom has started the partition at its oldest record, or NoOffset
	rewound   bool      // a transaction has aborted: reading resumes at done if nothing is committed
}

// beginPoll records that the program has finished with all records returned so far.
func (g *Group) beginPoll() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for s, p := range g.partitions { // any order
		p.polled = false
		switch {
		case p.stage == lapsed:
			delete(g.partitions, s)
		case p.stage == consuming && p.deleted != NoOffset:
			p.stage = starting
		case p.stage != revoking:
			continue
		}
		g.notify()
	}
	g.unread = slices.DeleteFunc(g.unread, func(f Fetched) bool {
		p := g.partitions[topicPartition{f.Topic, f.Partition}]
		return p == nil || p.stage != consuming
	})
}

// take returns what has been fetched from the partitions being consumed, and a channel that is
// closed when there is more.
func (g *Group) take() ([]Fetched, <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	fetched, more := g.reader.collect()
	ready := append(g.unread, fetched...)
	g.unread = nil
	ready = slices.DeleteFunc(ready, func(f Fetched) bool {
		p := g.partitions[topicPartition{f.Topic, f.Partition}]
		if p == nil || p.stage != consuming || topicIsGone(f.Err) && len(f.Records) == 0 {
			return true
		}
		before := p.returned
		p.returned = max(p.returned, f.Next)
		if !f.hasUpdate(before) {
			// Only markers and aborted records. If retention deleted them while the committed offset is
			// below them, the next member would report a loss.
			if p.done == before && !g.settings.manual && !g.transactional {
				p.done = p.returned
			}
			return true
		}
		if errors.Is(f.Err, protocol.CodeOffsetOutOfRange) {
			p.deleted = p.returned
		}
		p.polled = true
		return false
	})
	return ready, more
}

// putBack saves what a loop over Records did not reach, for the next Poll: the first partition's
// records from index from, and all of the other partitions.
func (g *Group) putBack(rest []Fetched, from int) {
	if len(rest) == 0 {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	rest[0].Records = rest[0].Records[from:]
	for _, f := range rest {
		p := g.partitions[topicPartition{f.Topic, f.Partition}]
		if p == nil || p.stage == lapsed || len(f.Records) == 0 && f.Err == nil {
			continue
		}
		if len(f.Records) > 0 {
			p.returned = min(p.returned, f.Records[0].Offset)
		}
		p.deleted = NoOffset // the error will be returned again
		g.unread = append(g.unread, f)
	}
}

// markProcessed marks all returned records as processed. It returns false if the member has lost
// one of their partitions.
func (g *Group) markProcessed() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	own := true
	for _, p := range g.partitions { // any order
		p.done = p.returned
		own = own && p.stage != lapsed
	}
	return own
}

// processed marks r and all earlier records as processed. It returns false if the member no longer
// owns the partition.
func (g *Group) processed(r *Record) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.partitions[topicPartition{r.Topic, r.Partition}]
	if p == nil || p.stage == lapsed || r.Offset >= p.returned {
		return false
	}
	p.done = max(p.done, r.Offset+1)
	return true
}

// passed is called when a loop over Records advances past r. It returns false if the member no
// longer owns the partition.
func (g *Group) passed(r *Record) bool {
	if !g.settings.manual {
		return g.processed(r)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.partitions[topicPartition{r.Topic, r.Partition}]
	return p != nil && p.stage != lapsed
}

// filter returns the partitions that match, in any order.
func (g *Group) filter(which func(*progress) bool) []*progress {
	g.mu.Lock()
	defer g.mu.Unlock()
	var all []*progress
	for _, p := range g.partitions { // any order
		if which(p) {
			all = append(all, p)
		}
	}
	return all
}

// commitLoop commits the processed offsets periodically.
func (g *Group) commitLoop() {
	ticker := time.NewTicker(g.settings.commitInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			_ = g.commit(g.ctx, func(*progress) bool { return true }) // the next tick retries after an error
		case <-g.ctx.Done():
			return
		}
	}
}

// commit commits the processed offsets of the partitions that match. It retries until they are on
// disk, ctx is done or the request timeout expires.
func (g *Group) commit(ctx context.Context, which func(*progress) bool) error {
	select {
	case g.commits <- struct{}{}:
		defer func() { <-g.commits }()
	case <-ctx.Done():
		return fmt.Errorf("%s: %w", g.action("commit offsets of"), ctx.Err())
	}
	deadline := time.Now().Add(g.client.settings.requestTimeout)
	for attempt := 0; ; attempt++ {
		request, parts := g.commitRequest(which)
		if len(parts) == 0 {
			return nil
		}
		resp := new(protocol.CommitOffsetsResponse)
		err := g.client.cluster.callWithRetry(ctx, g.action("commit offsets of"), request, resp, retryIdempotent)
		if err == nil {
			err = g.applyCommit(request, parts, resp)
		}
		if err == nil && len(parts) == protocol.MaxPartitions {
			continue // there may be more
		}
		// The member gets the new epoch with its next heartbeat, and can commit then.
		if !errors.Is(err, protocol.CodeStaleMember) || time.Now().After(deadline) || wait(ctx, g.client.closing, backoff(attempt, nil)) != nil {
			return err
		}
	}
}

// commitRequest builds a request for the offsets that are processed but not committed, and returns
// it with their partitions.
func (g *Group) commitRequest(which func(*progress) bool) (*protocol.CommitOffsetsRequest, []*progress) {
	g.mu.Lock()
	defer g.mu.Unlock()
	request := &protocol.CommitOffsetsRequest{Group: g.name, Member: g.member, Instance: g.settings.instance, Epoch: g.epoch}
	var parts []*progress
	due := func(p *progress) bool { return p.stage != lapsed && p.done > p.committed && which(p) }
	// A partition that is still at its oldest record is committed along with others, so that the next owner notices
	// if records are deleted unread. Not with transactions: such a commit could arrive late, and undo theirs.
	withOldest := false
	for _, p := range g.partitions { // any order
		withOldest = withOldest || !g.transactional && p.done != p.oldest && due(p)
	}
	for _, p := range g.partitions { // any order
		if due(p) && (p.done != p.oldest || withOldest) && len(parts) < protocol.MaxPartitions {
			parts = append(parts, p)
			request.Offsets = append(request.Offsets, protocol.OffsetCommit{Topic: p.topic, TopicID: p.topicID, Partition: p.partition, Offset: p.done})
		}
	}
	return request, parts
}

// applyCommit records the committed offsets, and returns an error if a partition was rejected.
// Errors for deleted topics are ignored.
func (g *Group) applyCommit(request *protocol.CommitOffsetsRequest, parts []*progress, resp *protocol.CommitOffsetsResponse) error {
	if len(resp.Offsets) != len(parts) {
		return wrapError(g.action("commit offsets of"), protocol.NewError(protocol.CodeInternal,
			"requested %d partitions but the response has %d", len(parts), len(resp.Offsets)))
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	var rejected error
	for i, p := range parts {
		if e := resp.Offsets[i].Err; e != nil && !topicIsGone(e) {
			rejected = wrapError(g.action("commit offsets of"), e)
			continue
		}
		p.committed = max(p.committed, request.Offsets[i].Offset)
	}
	return rejected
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
