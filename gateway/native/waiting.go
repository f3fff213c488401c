package native

import (
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// enqueueIfBlocked adds a request to the backlog if it must wait, and reports whether it did. bytes
// is what has been reserved for its response.
func (s *Session) enqueueIfBlocked(c *call, bytes int, request protocol.Message, seen exchange.CatalogView) bool {
	if c.row.beforeLogin {
		return false // these do not involve topics, and only Take's goroutine may change the login state
	}
	known := s.knows(*c, request, seen)
	ordering := c.row.orderingOf(request, known)
	c.effects = ordering.Is
	if known && s.backlog.TryBegin(ordering) {
		return false
	}
	s.queue(*c, bytes, request, ordering)
	return true
}

// queue adds a request to the backlog.
func (s *Session) queue(c call, bytes int, request protocol.Message, ordering exchange.Ordering) {
	s.backlog.Add(exchange.Waiting{
		Ordering: ordering,
		Knows:    func(state *catalog.State) bool { return s.knows(c, request, s.view(c, state, nil)) },
		CarryOut: func(state *catalog.State, staleErr error) { s.resume(c, bytes, request, s.view(c, state, staleErr)) },
	})
}

// resume executes a request that has waited. Its response may need more memory than when the
// request arrived. The budget is charged for that, but the connection counts only what Take
// returned.
func (s *Session) resume(c call, bytes int, request protocol.Message, seen exchange.CatalogView) {
	if more := s.responseSize(c, request, seen.State) - bytes; more > 0 && !c.hold.Try(more) {
		c.reject(s.throttled(exchange.ErrBytesInAll))
		return
	}
	s.execute(c, request, seen)
}

// knows reports whether the catalog has everything that a request names, and the ACLs that it
// requires.
func (s *Session) knows(c call, request protocol.Message, seen exchange.CatalogView) bool {
	return s.identity.Check(seen.Security, c.row.needsOf(request)) == nil &&
		(c.row.knows == nil || c.row.knows(seen, request))
}
