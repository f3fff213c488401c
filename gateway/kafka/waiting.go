package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
)

// mustWait tells whether a request has to wait: the client has no right to it as far as this broker knows, which may have been given through another
// broker a moment ago; or one that came before does.
func (s *Session) mustWait(c *call, r kmsg.Request) bool {
	return !c.api.beforeLogin() && (s.backlog.Occupied() || !c.allowed(r, s.terms.Broker.Catalog()))
}

// wait has a request carried out when its turn has come, and the catalog is as new as the cluster's was or gives the right.
func (s *Session) wait(c *call, r kmsg.Request, carryOut func()) {
	c.waited = true
	s.backlog.Add(exchange.Waiting{
		Knows:    func(state *catalog.State) bool { return c.allowed(r, state) },
		CarryOut: func(*catalog.State, error) { carryOut() },
	})
}

// allowed tells whether a state of the catalog gives the client the rights that a request takes. Those that look at the newest catalog
// themselves are always allowed: see call.see.
func (c *call) allowed(r kmsg.Request, state *catalog.State) bool {
	seen := exchange.CatalogView{State: state, Identity: c.session.terms.Identity, Needs: c.api.needs}
	if seen.Identity.Check(seen.Security, seen.Needs) != nil {
		return false
	}
	group := func(name string) bool { return seen.Identity.CheckGroup(seen.Security, seen.Needs, name) == nil }
	switch r := r.(type) {
	case *kmsg.ProduceRequest:
		return allowedAll(r.Topics, func(t *kmsg.ProduceRequestTopic) bool { return seen.CheckTopic(t.Topic) == nil })
	case *kmsg.FetchRequest:
		return allowedAll(r.Topics, func(t *kmsg.FetchRequestTopic) bool { return seen.CheckTopic(t.Topic) == nil })
	case *kmsg.ListOffsetsRequest:
		return allowedAll(r.Topics, func(t *kmsg.ListOffsetsRequestTopic) bool { return seen.CheckTopic(t.Topic) == nil })
	case *kmsg.OffsetForLeaderEpochRequest:
		return allowedAll(r.Topics, func(t *kmsg.OffsetForLeaderEpochRequestTopic) bool { return seen.CheckTopic(t.Topic) == nil })
	case *kmsg.CreateTopicsRequest:
		return allowedAll(r.Topics, func(t *kmsg.CreateTopicsRequestTopic) bool { return seen.CheckTopic(t.Topic) == nil })
	case *kmsg.OffsetCommitRequest:
		return group(r.Group) && allowedAll(r.Topics, func(t *kmsg.OffsetCommitRequestTopic) bool { return seen.CheckTopic(t.Topic) == nil })
	case *kmsg.OffsetDeleteRequest:
		return group(r.Group) && allowedAll(r.Topics, func(t *kmsg.OffsetDeleteRequestTopic) bool { return seen.CheckTopic(t.Topic) == nil })
	case *kmsg.FindCoordinatorRequest:
		if r.CoordinatorType != groupCoordinator {
			return true
		}
		return !slices.ContainsFunc(r.CoordinatorKeys, func(name string) bool { return !group(name) }) && (r.Version >= severalKeysVersion || group(r.CoordinatorKey))
	}
	return allowedGroups(r, group)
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
	case *kmsg.ConsumerGroupHeartbeatRequest:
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
