package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
)

// subscribed is the subscription of the member whose heartbeats use this connection. The
// coordinator knows no ACLs, so a pattern that matches topics the user may not describe is expanded
// here. Topics and ACLs change while the client omits its unchanged subscription.
type subscribed struct {
	member string
	// names is nil until the member has joined or sent its topic names on this connection.
	names   []string
	pattern string
	// expanded is set if the last heartbeat replaced the pattern with topic names.
	expanded bool
	matched  exchange.GroupPattern
}

// checkSubscription returns *access.Denied if a heartbeat names a topic that the client may not
// describe. Consumers report the error and send their subscription again.
func checkSubscription(seen exchange.CatalogView, r *kmsg.ConsumerGroupHeartbeatRequest) error {
	for _, name := range r.SubscribedTopicNames {
		if err := seen.CheckTopic(name); err != nil {
			return err
		}
	}
	return nil
}

// subscribe sets the subscription of q. It returns false if the pattern has to be expanded and the
// topic names to merge it with are unknown.
func (s *Session) subscribe(q *groups.Beat, r *kmsg.ConsumerGroupHeartbeatRequest, seen exchange.CatalogView) bool {
	sub := &s.subscribed
	if r.MemberID != sub.member || r.MemberEpoch == 0 {
		*sub = subscribed{member: r.MemberID, matched: exchange.GroupPattern{Operation: catalog.OperationDescribe}}
	}
	if r.SubscribedTopicNames != nil || r.MemberEpoch == 0 {
		// Kafka accepts names that no topic can have.
		sub.names = slices.DeleteFunc(append([]string{}, r.SubscribedTopicNames...), func(name string) bool {
			return name == "" || len(name) > catalog.MaxNameBytes
		})
	}
	if r.SubscribedTopicRegex != nil {
		sub.pattern = *r.SubscribedTopicRegex
	}
	sub.matched.Subscribe(q, seen, sub.names, sub.pattern)
	expanded := q.Pattern != sub.pattern
	if expanded && sub.names == nil {
		return false
	}
	if expanded || sub.expanded {
		q.Same &^= groups.SameTopics | groups.SamePattern
	}
	sub.expanded = expanded
	return true
}
