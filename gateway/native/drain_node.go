package native

import (
	"fmt"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var drainNodeAPI = api{
	number: protocol.APIDrainNode, ordering: changing,
	needs: access.Needs{Cluster: catalog.OperationAlter}, run: by((*Session).drainNode),
}

// drainNode starts or cancels the draining of a broker.
func (s *Session) drainNode(c call, r *protocol.DrainNodeRequest, _ exchange.CatalogView) {
	broker, command := s.broker, catalog.Drain{Node: r.Node, On: r.On}
	done := s.nodeCompletion(c, r.Node, &protocol.DrainNodeResponse{})
	if !r.On || r.AcceptFullDisks {
		broker.Drain(command, done)
		return
	}
	broker.CheckDrainRoom(r.Node, func(err error) {
		if err != nil {
			done(err)
			return
		}
		broker.Drain(command, done)
	})
}

var dismissNodeAPI = api{
	number: protocol.APIDismissNode, ordering: changing,
	needs: access.Needs{Cluster: catalog.OperationAlter}, run: by((*Session).dismissNode),
}

// dismissNode decommissions a broker permanently.
func (s *Session) dismissNode(c call, r *protocol.DismissNodeRequest, _ exchange.CatalogView) {
	s.broker.Dismiss(catalog.Dismiss{Node: r.Node}, s.nodeCompletion(c, r.Node, &protocol.DismissNodeResponse{}))
}

// nodeCompletion returns the completion that responds to a request about a broker.
func (s *Session) nodeCompletion(c call, node id.Node, resp protocol.Message) func(error) {
	return func(err error) {
		if err != nil {
			c.reject(s.clientError(fmt.Sprintf("broker %v", node), err))
			return
		}
		c.reply(resp)
	}
}
