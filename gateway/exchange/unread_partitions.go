package exchange

import (
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// markUnread tells a member's group in which partitions it was found to start at the oldest record. If they are ever compacted
// or tiered, their records lose their append times, which then cannot show that they are newer than the subscription.
// Nothing waits for this, and the member's next request repeats what fails.
func markUnread(b Broker, member *groups.FetchSubscriptions, missing []id.Partition, starts []id.Offset, s *groups.Subscriptions) {
	q := &groups.FetchSubscriptions{Group: member.Group, Client: member.Client}
	for n, p := range missing {
		if i, subscribes := groups.FindSubscription(s.All, p.Topic); subscribes && starts[n] >= 0 && !isUnread(&s.All[i], p) {
			q.Empty = append(q.Empty, p)
		}
	}
	if len(q.Empty) > 0 {
		b.Coordinate(q, func(groups.Answer) {})
	}
}

// isUnread reports whether a subscription says that all records of a partition are newer, whatever the clocks say.
func isUnread(s *groups.Subscription, p id.Partition) bool {
	if i, deleted := s.FindDeletion(p.Number); deleted {
		return s.Deletions[i].At == groups.Unread
	}
	return p.Number >= s.Partitions
}
