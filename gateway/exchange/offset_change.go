package exchange

import (
	"cmp"
	"maps"
	"slices"

	"troupe/gateway/access"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// offsetChange is a request that sets or deletes a group's offsets, as groupAudit sees it.
type offsetChange struct {
	group   string
	request groups.Request
	done    func(groups.Answer)
}

// offsetMove is the effect of an offsetChange on one partition. Either offset may be protocol.NoOffset.
type offsetMove struct {
	partition id.Partition
	from, to  id.Offset
	implied   bool // from is no commit, but where a member would have started
}

// targets returns the new offsets, in the order of the request. old is the result of read.
func (c *offsetChange) targets(old []groups.Commit) (all []groups.Commit) {
	switch q := c.request.(type) {
	case *groups.CommitOffsets:
		return q.Offsets
	case *groups.CopyOffsets:
		return q.Offsets
	case *groups.DeleteOffsets:
		for _, p := range q.Partitions {
			all = append(all, groups.Commit{Partition: p, Offset: protocol.NoOffset})
		}
	case *groups.Delete:
		for _, o := range old {
			all = append(all, groups.Commit{Partition: o.Partition, Offset: protocol.NoOffset})
		}
	}
	return all
}

// read returns the request for the offsets that the change replaces.
func (c *offsetChange) read() *groups.FetchOffsets {
	q, seen := &groups.FetchOffsets{Group: c.group, Pending: groups.IgnorePending}, map[id.Partition]bool{}
	_, q.All = c.request.(*groups.Delete)
	for _, o := range c.targets(nil) {
		if !seen[o.Partition] {
			q.Partitions, seen[o.Partition] = append(q.Partitions, o.Partition), true
		}
	}
	return q
}

// moves returns the effect on each partition that has no error of its own, in ascending order.
func (c *offsetChange) moves(old []groups.Commit, resp groups.Answer) []offsetMove {
	moves := map[id.Partition]offsetMove{}
	for i, o := range c.targets(old) {
		if !partFailed(resp, i) {
			moves[o.Partition] = offsetMove{partition: o.Partition, from: protocol.NoOffset, to: o.Offset}
		}
	}
	for _, o := range old {
		if m, ok := moves[o.Partition]; ok {
			m.from, m.implied = o.Offset, o.At == noTimestamp
			moves[o.Partition] = m
		}
	}
	return slices.SortedFunc(maps.Values(moves), func(a, b offsetMove) int {
		return cmp.Or(cmp.Compare(a.partition.Topic, b.partition.Topic), cmp.Compare(a.partition.Number, b.partition.Number))
	})
}

// partFailed reports whether a response has an error for the request's partition or member at index i.
func partFailed(resp groups.Answer, i int) bool {
	switch resp := resp.(type) {
	case *groups.Committed:
		return i < len(resp.Errors) && resp.Errors[i] != nil
	case *groups.Left:
		return i < len(resp.Errors) && resp.Errors[i] != nil
	case *groups.OffsetsCopied:
		return i < len(resp.Results) && resp.Results[i].Err != nil
	}
	return false
}

// log writes the change's audit events, unless err shows that it had no effect.
func (c *offsetChange) log(by *access.Identity, state *catalog.State, moves []offsetMove, err error) {
	about := []any{"group", c.group}
	if outcomeUnknown(err) { // a retry might find the old offsets gone
		about = append(about, "outcome", "unknown")
	} else if err != nil {
		return
	}
	moves = slices.DeleteFunc(moves, func(m offsetMove) bool { return state.StoredTopic(m.partition.Topic) == nil })
	what, first := "group offsets set", ""
	switch c.request.(type) {
	case *groups.DeleteOffsets:
		what = "group offsets deleted"
	case *groups.Delete:
		what, first = "group deleted", protocol.OthersAtStart+","
		if len(moves) == 0 && state.Queue(c.group) == nil { // a queue has its own event
			by.TellChange(what, about...)
		}
	}
	// Each deleted topic has its own events, because another topic may have its name.
	var live []offsetMove
	deleted := map[id.TopicID][]offsetMove{}
	for _, m := range moves {
		if topic := m.partition.Topic; state.Deleted.At(topic) != nil {
			deleted[topic] = append(deleted[topic], m)
		} else {
			live = append(live, m)
		}
	}
	logMoves(by, state, what, about, first, live)
	for _, topic := range slices.Sorted(maps.Keys(deleted)) {
		logMoves(by, state, what, append(about, "deleted_topic_id", topic.String()), "", deleted[topic])
	}
}

// logMoves writes as many events as the offsets need. The first list of old offsets begins with prefix.
func logMoves(by *access.Identity, state *catalog.State, what string, about []any, prefix string, moves []offsetMove) {
	for some := range slices.Chunk(moves, protocol.OffsetsPerList) {
		before, after := make([]protocol.OffsetCommit, len(some)), make([]protocol.OffsetCommit, len(some))
		for i, m := range some {
			t := state.StoredTopic(m.partition.Topic)
			before[i] = protocol.OffsetCommit{Topic: string(t.Name), TopicID: t.ID, Partition: m.partition.Number, Offset: m.from}
			after[i] = before[i]
			after[i].Offset = m.to
		}
		by.TellChange(what,
			append(about, "before", prefix+protocol.FormatOffsets(before), "after", protocol.FormatOffsets(after))...)
		prefix = ""
	}
}
