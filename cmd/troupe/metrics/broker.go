package metrics

import (
	"troupe/actors"
	"troupe/actors/admin"
	"troupe/gateway/exchange"
)

// brokerOf returns a node as its gateway sees it.
func brokerOf(node *actors.Node) exchange.Broker {
	return struct {
		*actors.Router
		admin.Requests
	}{node.Router(), admin.New(node.Router())}
}
