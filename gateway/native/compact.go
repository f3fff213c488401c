package native

import (
	"slices"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var compactAPI = api{
	number: protocol.APICompact, ordering: afterAppends,
	needs: access.Needs{Topic: catalog.OperationAlter}, run: by((*Session).compact),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.CompactRequest) bool {
		// The policy, like the topic, may have just been set through another broker.
		t, err := seen.ResolveCompacted(r.Topic, r.TopicID)
		return err == nil && (len(r.Partitions) == 0 || seen.Holds(t, slices.Max(r.Partitions)) == nil)
	}),
	size: sized(func(_ *Session, r *protocol.CompactRequest, state *catalog.State) int {
		if t := state.Topic(id.Topic(r.Topic)); t != nil {
			return partBytes * len(t.Partitions)
		}
		return 0
	}),
	errors: parts(func(a *protocol.CompactResponse) []protocol.CompactedPartition { return a.Partitions },
		func(p *protocol.CompactedPartition) *protocol.Error { return p.Err }),
}

// compact asks the leader of each partition to compact it. An invalid request starts nothing.
func (s *Session) compact(c call, r *protocol.CompactRequest, seen exchange.CatalogView) {
	topic, err := seen.ResolveCompacted(r.Topic, r.TopicID)
	if err != nil {
		c.reject(s.clientError(subject(r.Topic), err))
		return
	}
	numbers := slices.Compact(slices.Sorted(slices.Values(r.Partitions)))
	for _, n := range numbers {
		if err := seen.Holds(topic, n); err != nil {
			c.reject(s.clientError(subjectPartition(r.Topic, n), err))
			return
		}
	}
	if len(numbers) == 0 {
		for n := range topic.Partitions {
			numbers = append(numbers, int32(n))
		}
	}
	resp := &protocol.CompactResponse{TopicID: topic.ID, Partitions: make([]protocol.CompactedPartition, len(numbers))}
	all := exchange.NewGather(len(numbers), func() { c.reply(resp) })
	for i, n := range numbers {
		s.broker.Compact(id.Partition{Topic: topic.ID, Number: n}, func(a partitions.CompactAnswer) {
			resp.Partitions[i] = protocol.CompactedPartition{Partition: n, Point: a.Through}
			if a.Err != nil {
				resp.Partitions[i].Point = protocol.NoOffset
				resp.Partitions[i].Err = s.clientError(subjectPartition(r.Topic, n), a.Err)
			}
			all.Done()
		})
	}
}
