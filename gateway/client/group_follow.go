package client

import (
	"errors"
	"fmt"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// assignmentLoop starts newly assigned partitions and releases revoked ones, until the group is
// closed. All of the program's callbacks run here, one at a time.
func (g *Group) assignmentLoop() {
	defer g.reportLost()
	retry := time.NewTimer(0)
	defer retry.Stop()
	for failures := 0; ; {
		select {
		case <-g.changed:
		case <-retry.C:
		case <-g.ctx.Done():
			return
		}
		g.reportLost()
		g.release()
		err := g.startAssigned()
		switch {
		case err == nil:
			failures = 0
			continue
		case isFatal(err) && !topicIsGone(err):
			g.mu.Lock()
			g.lose()
			g.mu.Unlock()
			g.stop(err)
			return
		}
		retry.Reset(backoff(failures, err))
		failures++
	}
}

// reportLost passes the lost partitions to the GroupRevoked callback.
func (g *Group) reportLost() {
	g.mu.Lock()
	lost := g.lost
	g.lost = nil
	g.mu.Unlock()
	if len(lost) > 0 && g.settings.revoked != nil {
		g.settings.revoked(byName(lost), true)
	}
}

// release commits and gives up the revoked partitions whose records are no longer being processed.
func (g *Group) release() {
	releasable := func(p *progress) bool { return p.stage == revoking && !p.polled }
	if len(g.filter(releasable)) == 0 {
		return
	}
	// If the commit fails, the next owner consumes some records again.
	_ = g.commit(g.ctx, releasable)
	g.mu.Lock()
	var released []*progress
	for _, p := range g.partitions { // any order
		if releasable(p) {
			p.announced = false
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
		if g.partitions[p.topicPartition] == p {
			delete(g.partitions, p.topicPartition)
		}
	}
	g.interruptHeartbeat()
}

// startAssigned starts consuming the assigned partitions that are not started yet. It returns the
// errors of those that it could not start.
func (g *Group) startAssigned() error {
	topics := map[id.TopicID][]*progress{}
	g.mu.Lock()
	for s, topicID := range g.assignment { // any order
		p := g.partitions[s]
		if p == nil {
			p = &progress{topicPartition: s, topicID: topicID, deleted: NoOffset}
			g.partitions[s] = p
		}
		if p.stage == starting {
			topics[topicID] = append(topics[topicID], p)
		}
	}
	g.mu.Unlock()
	var failed error
	for _, all := range topics { // any order
		failed = errors.Join(failed, g.startTopic(all))
	}
	return failed
}

// startTopic starts partitions of one topic.
func (g *Group) startTopic(all []*progress) error {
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
		return wrapError(g.action("consume in"), protocol.NewError(protocol.CodeNotReady,
			"the client's metadata for topic %s does not match the group's assignment yet", name))
	}
	positions, err := g.startPositions(t, all, numbers)
	if err != nil {
		return err
	}

	// The broker may have reassigned them in the meantime.
	still := func(p *progress, s assignmentStage) bool { return g.partitions[p.topicPartition] == p && p.stage == s }
	var fresh []*progress
	g.mu.Lock()
	for i, p := range all {
		if !still(p, starting) {
			continue
		}
		p.stage, p.deleted, p.rewound, p.oldest = consuming, NoOffset, false, NoOffset
		if positions[i].oldest {
			p.oldest = positions[i].next
		}
		p.committed, p.done, p.returned = min(positions[i].committed, positions[i].next), positions[i].next, positions[i].next
		if !p.announced {
			p.announced = true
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
		if still(p, consuming) {
			g.reader.read(t, []int32{p.partition}, []id.Offset{p.returned}, false)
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

// startPosition is where to start consuming a partition.
type startPosition struct {
	next      id.Offset
	committed id.Offset // NoOffset if the group has committed nothing
	oldest    bool      // next is the log start, where the next owner would begin too
}

// startPositions returns where to start in each partition: at the offset from GroupResume, else at
// the committed offset, else at the GroupFrom position, unless the broker knows that all records are new to the group.
func (g *Group) startPositions(t *topic, all []*progress, numbers []int32) ([]startPosition, error) {
	request := &protocol.GroupOffsetsRequest{Group: g.name, Partitions: []protocol.GroupPartitions{{Topic: t.name, TopicID: t.id, Partitions: numbers}}}
	request.Joined = g.settings.from.kind != atStart
	resp := new(protocol.GroupOffsetsResponse)
	// The request waits while a transaction has pending offsets. It must hold up neither the commits on
	// its connection nor, with retries of its own, the release of other partitions.
	if err := g.client.cluster.request(g.ctx, forGroup, "", request, resp); isFatal(err) {
		return nil, wrapError(g.action("look up offsets of"), err)
	} else if err != nil {
		return nil, err
	}
	if len(resp.Offsets) != len(numbers) {
		return nil, wrapError(g.action("look up offsets of"), protocol.NewError(protocol.CodeInternal,
			"requested %d partitions but the response has %d", len(numbers), len(resp.Offsets)))
	}
	positions := make([]startPosition, len(numbers))
	var fresh []int32 // partitions that start at the GroupFrom position
	var at []int      // their indexes in all
	for i, p := range all {
		committed := resp.Offsets[i].Offset
		positions[i] = startPosition{next: committed, committed: committed}
		if request.Joined && resp.Offsets[i].Time == protocol.NoTimestamp { // the broker's choice, which is no commit
			positions[i].committed = NoOffset
		}
		if g.settings.resume != nil {
			next, err := g.settings.resume(g.ctx, t.name, p.partition)
			if err != nil {
				// %v, because a code in the program's own error must not affect the group
				return nil, fmt.Errorf("resume %s/%d: %v", t.name, p.partition, err)
			}
			if next != NoOffset {
				positions[i].next = next
			}
		}
		if positions[i].next == NoOffset && p.rewound && g.settings.from.kind != atStart {
			positions[i].next = p.done // resolving FromEnd again would skip the records of the transaction
		}
		if positions[i].next <= p.deleted || positions[i].next == NoOffset {
			fresh, at = append(fresh, p.partition), append(at, i)
		}
	}
	if len(fresh) == 0 {
		return positions, nil
	}
	from := g.settings.from
	listed, err := g.client.startOffsets(g.ctx, t, from, fresh)
	if err != nil {
		return nil, err
	}
	for k, i := range at {
		if deleted := all[i].deleted; deleted != NoOffset && deleted < listed[k].LogStart {
			positions[i].next = listed[k].LogStart // any later position would skip records that remain
			continue
		}
		positions[i].next = listed[k].Offset
		if from.kind == atOffset && from.offset > all[i].deleted {
			if positions[i].next = from.offset; from.offset > listed[k].LogEnd { // its commit would skip later records
				positions[i].next = listed[k].HighWatermark
			}
		}
		positions[i].oldest = from.kind == atStart && positions[i].committed == NoOffset
	}
	return positions, nil
}
