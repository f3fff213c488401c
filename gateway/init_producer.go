package gateway

import (
	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Whoever may write to any topic gets an id: every producer asks for one.
var initProducerAPI = api{
	number: protocol.APIInitProducer, ordering: afterChanges,
	run:   by((*Session).initProducer),
	needs: access.Needs{Cluster: catalog.OperationIdempotentWrite, OrSomeTopic: catalog.OperationWrite},
}

// initProducer hands out a producer id.
func (s *Session) initProducer(c call, _ *protocol.InitProducerRequest, _ exchange.CatalogView) {
	s.broker.InitProducer(func(p id.Producer, epoch int16, err error) {
		if err != nil {
			c.refuse(s.refusal("cannot allocate a producer ID", err))
			return
		}
		c.reply(&protocol.InitProducerResponse{Producer: p, Epoch: epoch})
	})
}
