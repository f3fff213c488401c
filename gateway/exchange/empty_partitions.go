package exchange

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// markEmpty tells a member's group which of its partitions without a commit are empty, if their topics are compacted or
// tiered. Such records lose their append times, so those cannot show later that they are newer than the subscription.
// Nothing waits for this, and the member's next request repeats what fails.
func markEmpty(b Broker, member *groups.FetchSubscriptions, missing []id.Partition, s *groups.Subscriptions) {
	state := b.Catalog()
	candidates := slices.DeleteFunc(slices.Clone(missing), func(p id.Partition) bool {
		i, subscribes := groups.FindSubscription(s.All, p.Topic)
		t := state.Topics.At(p.Topic)
		if !subscribes || t == nil || !t.Compacted() && !t.Tiered {
			return true
		}
		n, noted := s.All[i].FindDeletion(p.Number)
		return noted && s.All[i].Deletions[n].At == groups.Unread || !noted && p.Number >= s.All[i].Partitions
	})
	if len(candidates) == 0 {
		return
	}
	empty := make([]bool, len(candidates))
	each(len(candidates), partitionWindow, func(i int, next func()) {
		b.ListOffsets(candidates[i], partitions.ListOffsets{At: partitions.OffsetLatest}, func(a partitions.OffsetAnswer) {
			empty[i] = a.Err == nil && a.Offset == a.LogStart
			next()
		})
	}, func() {
		q := &groups.FetchSubscriptions{Group: member.Group, Client: member.Client}
		for i, p := range candidates {
			if empty[i] {
				q.Empty = append(q.Empty, p)
			}
		}
		if len(q.Empty) > 0 {
			b.Coordinate(q, func(groups.Answer) {})
		}
	})
}
