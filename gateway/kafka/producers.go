package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var initProducerIDAPI = api{
	key: 22, name: "InitProducerId", minVersion: 0, maxVersion: 5, flexible: 2,
	shape: []field{text, fixed(4), fixed(10).From(3)},
	needs: access.Needs{Cluster: catalog.OperationIdempotentWrite, OrSomeTopic: catalog.OperationWrite, Transaction: catalog.OperationWrite},
	// A transactional producer needs only the ACL for its transactional id.
	allowed: func(_ *call, seen exchange.CatalogView, r kmsg.Request) bool {
		if name := r.(*kmsg.InitProducerIDRequest).TransactionalID; name != nil {
			return allowedTransaction(seen, *name)
		}
		return meetsNeeds(seen)
	},
	ordering: exclusive,
	serve:    by((*Session).initProducerID),
}

// initProducerID allocates a new producer ID, even for a producer that already has one. A producer
// with a transactional id gets its ID from its coordinator.
func (s *Session) initProducerID(c *call, r *kmsg.InitProducerIDRequest) {
	resp := r.ResponseKind().(*kmsg.InitProducerIDResponse)
	resp.ProducerID, resp.ProducerEpoch = -1, -1
	if r.TransactionalID != nil && *r.TransactionalID == "" || (r.ProducerID == -1) != (r.ProducerEpoch == -1) {
		resp.ErrorCode = c.code(errInvalidRequest)
		c.reply(resp)
		return
	}
	denied := c.check()
	if r.TransactionalID != nil {
		denied = c.checkTransaction(*r.TransactionalID)
	}
	if denied != nil {
		resp.ErrorCode = c.code(denied)
		c.reply(resp)
		return
	}
	if r.TransactionalID != nil {
		s.initTransactional(c, r, resp)
		return
	}
	s.cfg.Broker.InitProducer(func(p id.Producer, epoch int16, err error) {
		if err != nil {
			resp.ErrorCode = c.producerCode(err)
		} else {
			resp.ProducerID, resp.ProducerEpoch = int64(p), epoch
		}
		c.reply(resp)
	})
}
