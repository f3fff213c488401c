package gateway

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

// drainNode proposes that a broker be emptied, or filled again.
func (s *Session) drainNode(c call, r *protocol.DrainNodeRequest, _ exchange.CatalogView) {
	s.broker.Drain(catalog.Drain{Node: r.Node, On: r.On}, s.concludeNode(c, r.Node, &protocol.DrainNodeResponse{}))
}

var dismissNodeAPI = api{
	number: protocol.APIDismissNode, ordering: changing,
	needs: access.Needs{Cluster: catalog.OperationAlter}, run: by((*Session).dismissNode),
}

// dismissNode proposes that a broker leave for ever.
func (s *Session) dismissNode(c call, r *protocol.DismissNodeRequest, _ exchange.CatalogView) {
	s.broker.Dismiss(catalog.Dismiss{Node: r.Node}, s.concludeNode(c, r.Node, &protocol.DismissNodeResponse{}))
}

// concludeNode answers a request about a broker.
func (s *Session) concludeNode(c call, node id.Node, answer protocol.Message) func(error) {
	return func(err error) {
		if err != nil {
			c.refuse(s.refusal(fmt.Sprintf("broker %v", node), err))
			return
		}
		c.reply(answer)
	}
}
