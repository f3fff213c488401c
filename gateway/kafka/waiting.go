package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
)

// mustWait reports whether a request has to wait: for earlier ones on its connection, for the
// catalog's leader, or for a newer catalog, because a right or a topic may have been created through
// another broker a moment ago. If it returns false, the request has begun.
func (s *Session) mustWait(c *call, r kmsg.Request) bool {
	if c.api.beforeLogin() {
		return false
	}
	ordering := c.api.ordering
	c.effects = ordering.Is
	return c.api.needsController || !c.allowed(r, s.terms.Broker.Catalog()) || !s.backlog.TryBegin(ordering)
}

// wait has a request carried out when its turn has come, and the catalog is as new as the cluster's was or gives the right.
func (s *Session) wait(c *call, r kmsg.Request, carryOut func()) {
	c.waited = true
	s.backlog.Add(exchange.Waiting{
		Ordering: c.api.ordering,
		// awaitController refreshes the catalog in any case.
		Knows: func(state *catalog.State) bool { return c.api.needsController || c.allowed(r, state) },
		CarryOut: func(state *catalog.State, doubt error) {
			c.doubt = doubt
			_, produces := r.(*kmsg.ProduceRequest)
			switch ended := s.ended.Load(); {
			case c.api.needsController:
				s.awaitController(s.terms.Broker.Now().Elapsed+controllerWait(r), carryOut)
			case produces && ended != nil:
				c.hangUp(*ended) // it could overtake the batch that has ended the connection
			case produces && doubt != nil && !c.allowed(r, state):
				s.end(doubt) // it is refused, and the catalog may catch up before the next batch
				carryOut()
			default:
				carryOut()
			}
		},
	})
}

// allowed tells whether a state of the catalog gives the client the rights that a request takes. Those that look at the newest catalog
// themselves are always allowed: see call.see.
func (c *call) allowed(r kmsg.Request, state *catalog.State) bool {
	seen := exchange.CatalogView{State: state, Identity: c.session.terms.Identity, Needs: c.api.needs}
	if r, ok := r.(*kmsg.InitProducerIDRequest); ok && r.TransactionalID != nil {
		return allowedTransaction(seen, *r.TransactionalID)
	}
	if seen.Identity.Check(seen.Security, seen.Needs) != nil {
		return false
	}
	group := func(name string) bool { return seen.Identity.CheckGroup(seen.Security, seen.Needs, name) == nil }
	switch r := r.(type) {
	case *kmsg.ProduceRequest:
		if name := orEmpty(r.TransactionID); name != "" && !allowedTransaction(seen, name) {
			return false
		}
		// A batch that an outdated catalog refused would be overtaken by the next one.
		return allowedAll(r.Topics, func(t *kmsg.ProduceRequestTopic) bool {
			name, err := c.topicName(seen, t.Topic, t.TopicID)
			return err == nil && seen.CheckTopic(name) == nil && allowedAll(t.Partitions, func(p *kmsg.ProduceRequestTopicPartition) bool {
				return seen.Knows(name, 0, p.Partition)
			})
		})
	case *kmsg.FetchRequest:
		return allowedAll(r.Topics, func(t *kmsg.FetchRequestTopic) bool {
			name, err := c.topicName(seen, t.Topic, t.TopicID)
			return err == nil && seen.CheckTopic(name) == nil
		})
	case *kmsg.ShareFetchRequest:
		return group(orEmpty(r.GroupID)) && allowedAll(r.Topics, func(t *kmsg.ShareFetchRequestTopic) bool { return allowedShare(seen, t.TopicID) })
	case *kmsg.ShareAcknowledgeRequest:
		return group(orEmpty(r.GroupID)) && allowedAll(r.Topics, func(t *kmsg.ShareAcknowledgeRequestTopic) bool { return allowedShare(seen, t.TopicID) })
	case *kmsg.ListOffsetsRequest:
		return allowedAll(r.Topics, func(t *kmsg.ListOffsetsRequestTopic) bool { return seen.CheckTopic(t.Topic) == nil })
	case *kmsg.OffsetForLeaderEpochRequest:
		return allowedAll(r.Topics, func(t *kmsg.OffsetForLeaderEpochRequestTopic) bool { return seen.CheckTopic(t.Topic) == nil })
	case *kmsg.CreateTopicsRequest:
		return allowedAll(r.Topics, func(t *kmsg.CreateTopicsRequestTopic) bool { return seen.CheckTopic(t.Topic) == nil })
	case *kmsg.OffsetCommitRequest:
		return group(r.Group) && allowedCommits(seen, r)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return group(r.Group) && checkSubscription(seen, r) == nil
	case *kmsg.ShareGroupHeartbeatRequest:
		return group(r.GroupID) && seen.Level >= catalog.Queues &&
			allowedAll(r.SubscribedTopicNames, func(name *string) bool { return seen.CheckTopic(*name) == nil })
	case *kmsg.OffsetDeleteRequest:
		return group(r.Group) && allowedAll(r.Topics, func(t *kmsg.OffsetDeleteRequestTopic) bool { return seen.CheckTopic(t.Topic) == nil })
	case *kmsg.FindCoordinatorRequest:
		return allowedAll(coordinatorKeys(r), func(key *string) bool {
			if r.CoordinatorType == transactionCoordinator {
				return allowedTransaction(seen, *key)
			}
			return r.CoordinatorType != groupCoordinator || group(*key)
		})
	}
	return allowedGroups(r, group) && allowedTransactionRequest(seen, r, group)
}

// allowedGroups is allowed for what is asked about groups alone.
func allowedGroups(r kmsg.Request, allowed func(string) bool) bool {
	switch r := r.(type) {
	case *kmsg.JoinGroupRequest:
		return allowed(r.Group)
	case *kmsg.SyncGroupRequest:
		return allowed(r.Group)
	case *kmsg.HeartbeatRequest:
		return allowed(r.Group)
	case *kmsg.LeaveGroupRequest:
		return allowed(r.Group)
	case *kmsg.DescribeGroupsRequest:
		return allowedAll(r.Groups, func(name *string) bool { return allowed(*name) })
	case *kmsg.ConsumerGroupDescribeRequest:
		return allowedAll(r.Groups, func(name *string) bool { return allowed(*name) })
	case *kmsg.DeleteGroupsRequest:
		return allowedAll(r.Groups, func(name *string) bool { return allowed(*name) })
	}
	return true
}

func allowedAll[T any](all []T, allowed func(*T) bool) bool {
	for i := range all {
		if !allowed(&all[i]) {
			return false
		}
	}
	return true
}
