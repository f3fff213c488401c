package client

import (
	"errors"
	"fmt"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// follow begins to read what the broker has the member read, and gives up the rest, until the group is closed. All functions of the program are
// called here, one after the other.
func (g *Group) follow() {
	defer g.tellLost()
	again := time.NewTimer(0)
	defer again.Stop()
	for failures := 0; ; {
		select {
		case <-g.news:
		case <-again.C:
		case <-g.ctx.Done():
			return
		}
		g.tellLost()
		g.release()
		err := g.begin()
		switch {
		case err == nil:
			failures = 0
			continue
		case refused(err) && !topicIsGone(err):
			g.mu.Lock()
			g.lose()
			g.mu.Unlock()
			g.stop(err)
			return
		}
		again.Reset(backoff(failures, err))
		failures++
	}
}

// tellLost tells the program of partitions that others may read already.
func (g *Group) tellLost() {
	g.mu.Lock()
	lost := g.lost
	g.lost = nil
	g.mu.Unlock()
	if len(lost) > 0 && g.settings.revoked != nil {
		g.settings.revoked(byName(lost), true)
	}
}

// release gives up the partitions that are to go, and of which nothing is under way.
func (g *Group) release() {
	goes := func(p *progress) bool { return p.stage == leaving && !p.out }
	if len(g.those(goes)) == 0 {
		return
	}
	// Where that fails, whoever reads next reads some records again.
	_ = g.commit(g.ctx, goes)
	g.mu.Lock()
	var released []*progress
	for _, p := range g.shares { // any order
		if goes(p) {
			p.told = false
			released = append(released, p)
		}
	}
	g.mu.Unlock()
	if len(released) > 0 && g.settings.revoked != nil {
		g.settings.revoked(byName(released), false)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range released {
		if g.shares[p.share] == p {
			delete(g.shares, p.share)
		}
	}
	g.hurry()
}

// begin reads partitions from where the group has come to, or from where it is to begin. An error is of what could not be begun yet.
func (g *Group) begin() error {
	topics := map[id.TopicID][]*progress{}
	g.mu.Lock()
	for s, topicID := range g.wanted { // any order
		p := g.shares[s]
		if p == nil {
			p = &progress{share: s, topicID: topicID, deleted: NoOffset}
			g.shares[s] = p
		}
		if p.stage == begins {
			topics[topicID] = append(topics[topicID], p)
		}
	}
	g.mu.Unlock()
	var failed error
	for _, all := range topics { // any order
		failed = errors.Join(failed, g.beginTopic(all))
	}
	return failed
}

// beginTopic begins partitions of one topic.
func (g *Group) beginTopic(all []*progress) error {
	name, topicID := all[0].topic, all[0].topicID
	numbers := make([]int32, len(all))
	for i, p := range all {
		numbers[i] = p.partition
	}
	t, err := g.client.topics.get(g.ctx, name)
	if err == nil && (t.id != topicID || !t.has(numbers)) {
		t, err = g.client.topics.learn(g.ctx, name)
	}
	if err != nil {
		return err
	}
	if t.id != topicID || !t.has(numbers) {
		return explain(g.action("consume in"), protocol.NewError(protocol.CodeNotReady,
			"the client's metadata for topic %s does not match the group's assignment yet", name))
	}
	places, err := g.places(t, all, numbers)
	if err != nil {
		return err
	}

	// Meanwhile the broker may have given them to somebody else.
	still := func(p *progress, s shareStage) bool { return g.shares[p.share] == p && p.stage == s }
	var fresh []*progress
	g.mu.Lock()
	for i, p := range all {
		if !still(p, begins) {
			continue
		}
		p.stage, p.deleted, p.rewound = reads, NoOffset, false
		p.committed, p.done, p.handed = min(places[i].committed, places[i].next), places[i].next, places[i].next
		if !p.told {
			p.told = true
			fresh = append(fresh, p)
		}
	}
	g.mu.Unlock()
	if len(fresh) > 0 && g.settings.assigned != nil {
		g.settings.assigned(byName(fresh))
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range all {
		if still(p, reads) {
			g.reader.read(t, []int32{p.partition}, []id.Offset{p.handed}, false)
		}
	}
	return nil
}

func (t *topic) has(numbers []int32) bool {
	for _, n := range numbers {
		if int(n) >= len(t.producers) {
			return false
		}
	}
	return true
}

// place is where to begin in a partition.
type place struct {
	next      id.Offset
	committed id.Offset // NoOffset: the group has committed nothing
}

// places returns where to begin in each partition: where the program says, else where the group has come to, else where GroupFrom says.
func (g *Group) places(t *topic, all []*progress, numbers []int32) ([]place, error) {
	request := &protocol.GroupOffsetsRequest{Group: g.name, Partitions: []protocol.GroupPartitions{{Topic: t.name, TopicID: t.id, Partitions: numbers}}}
	answer := new(protocol.GroupOffsetsResponse)
	// The request waits while a transaction has pending offsets. It must hold up neither the commits on
	// its connection nor, with retries of its own, the release of other partitions.
	if err := g.client.cluster.request(g.ctx, forGroup, "", request, answer); refused(err) {
		return nil, explain(g.action("look up offsets of"), err)
	} else if err != nil {
		return nil, err
	}
	if len(answer.Offsets) != len(numbers) {
		return nil, explain(g.action("look up offsets of"), protocol.NewError(protocol.CodeInternal,
			"requested %d partitions but the response has %d", len(numbers), len(answer.Offsets)))
	}
	places := make([]place, len(numbers))
	var fresh []int32 // numbers
	var at []int      // their indexes
	for i, p := range all {
		committed := answer.Offsets[i].Offset
		places[i] = place{committed, committed}
		if g.settings.resume != nil {
			next, err := g.settings.resume(g.ctx, t.name, p.partition)
			if err != nil {
				return nil, fmt.Errorf("resume %s/%d: %v", t.name, p.partition, err) // the program's own affair, whatever code it has
			}
			if next != NoOffset {
				places[i].next = next
			}
		}
		if places[i].next == NoOffset && p.rewound && g.settings.from.kind != atStart {
			places[i].next = p.done // resolving FromEnd again would skip the records of the transaction
		}
		if places[i].next <= p.deleted || places[i].next == NoOffset {
			fresh, at = append(fresh, p.partition), append(at, i)
		}
	}
	if len(fresh) == 0 {
		return places, nil
	}
	from := g.settings.from
	listed, err := g.client.listOffsets(g.ctx, t, from, fresh)
	if err != nil {
		return nil, err
	}
	for k, i := range at {
		places[i].next = listed[k].Offset
		if from.kind == atOffset && from.offset > all[i].deleted {
			places[i].next = from.offset
		}
		if from.kind == atStart && places[i].committed == NoOffset {
			places[i].committed = places[i].next // whoever comes next begins at the start, too
		}
	}
	return places, nil
}
