package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
)

// mustWait reports whether a request has to wait: for earlier ones on its connection, for the
// catalog's leader, or for a newer catalog, because an ACL or a topic may just have been created
// through another broker. If it returns false, the request has begun.
func (s *Session) mustWait(c *call, r kmsg.Request) bool {
	if c.api.beforeLogin {
		return false
	}
	ordering := c.api.ordering
	c.effects = ordering.Is
	return c.api.needsController || !c.allowed(r, s.cfg.Broker.Catalog()) || !s.backlog.TryBegin(ordering)
}

// wait adds a request to the backlog. It is executed when its turn has come and the catalog either
// allows it or has been refreshed.
func (s *Session) wait(c *call, r kmsg.Request, execute func()) {
	c.waited = true
	s.backlog.Add(exchange.Waiting{
		Ordering: c.api.ordering,
		// awaitController refreshes the catalog in any case.
		Knows: func(state *catalog.State) bool { return c.api.needsController || c.allowed(r, state) },
		CarryOut: func(state *catalog.State, staleErr error) {
			c.staleErr = staleErr
			_, produces := r.(*kmsg.ProduceRequest)
			switch ended := s.ended.Load(); {
			case c.api.needsController:
				s.awaitController(s.cfg.Broker.Now().Elapsed+controllerWait(r), execute)
			case produces && ended != nil:
				c.hangUp(*ended) // it could overtake the batch that has ended the connection
			case produces && staleErr != nil && !c.allowed(r, state):
				s.end(staleErr) // it is rejected, and the catalog may catch up before the next batch
				execute()
			default:
				execute()
			}
		},
	})
}

// allowed reports whether a catalog has the ACLs and topics that the request needs; see api.allowed.
func (c *call) allowed(r kmsg.Request, state *catalog.State) bool {
	seen := exchange.CatalogView{State: state, Identity: c.session.cfg.Identity, Needs: c.api.needs}
	if c.api.allowed == nil {
		return meetsNeeds(seen)
	}
	return c.api.allowed(c, seen, r)
}

// meetsNeeds reports whether the client may send the request at all, whatever resources it names.
func meetsNeeds(seen exchange.CatalogView) bool {
	return seen.Identity.Check(seen.Security, seen.Needs) == nil
}

func allowedGroup(seen exchange.CatalogView, name string) bool {
	return seen.Identity.CheckGroup(seen.Security, seen.Needs, name) == nil
}

func allowedGroups(seen exchange.CatalogView, names []string) bool {
	return allowedAll(names, func(name *string) bool { return allowedGroup(seen, *name) })
}

func allowedAll[T any](all []T, allowed func(*T) bool) bool {
	for i := range all {
		if !allowed(&all[i]) {
			return false
		}
	}
	return true
}
