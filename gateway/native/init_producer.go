package native

import (
	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A client that may write to any topic gets an ID, because every producer requests one.
var initProducerAPI = api{
	number: protocol.APIInitProducer, ordering: afterChanges,
	run:   by((*Session).initProducer),
	needs: access.Needs{Cluster: catalog.OperationIdempotentWrite, OrSomeTopic: catalog.OperationWrite},
}

// initProducer allocates a producer ID.
func (s *Session) initProducer(c call, _ *protocol.InitProducerRequest, _ exchange.CatalogView) {
	s.broker.InitProducer(func(p id.Producer, epoch int16, err error) {
		if err != nil {
			c.reject(s.clientError("cannot allocate a producer ID", err))
			return
		}
		c.reply(&protocol.InitProducerResponse{Producer: p, Epoch: epoch})
	})
}
