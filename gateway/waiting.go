package gateway

import (
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// waits puts a request into the backlog if it must wait; false: it may be carried out. bytes are reserved for its response.
func (s *Session) waits(c *call, bytes int, request protocol.Message, seen exchange.CatalogView) bool {
	if c.row.beforeLogin {
		return false // they have nothing to do with topics, and only Receive may greet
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
		CarryOut: func(state *catalog.State, doubt error) { s.resume(c, bytes, request, s.view(c, state, doubt)) },
	})
}

// resume carries out a request that has waited. What its response takes may be more than it was when the request came; the
// connection counts no more than Receive has told it.
func (s *Session) resume(c call, bytes int, request protocol.Message, seen exchange.CatalogView) {
	if more := s.answerSize(c, request, seen.State) - bytes; more > 0 && !c.hold.Try(more) {
		c.refuse(s.throttled(exchange.ErrBytesInAll))
		return
	}
	s.carryOut(c, request, seen)
}

// knows tells whether the catalog has everything that a request names and the rights that it takes.
func (s *Session) knows(c call, request protocol.Message, seen exchange.CatalogView) bool {
	return s.identity.Check(seen.Security, c.row.needs) == nil && (c.row.knows == nil || c.row.knows(seen, request))
}
