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
	shape: []field{text, fixed(4), fixed(10).from(3)},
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

// initProducerID hands out a producer id: a new one each time, also to a producer that has had one.
// A producer with a transactional id gets its own from its coordinator.
func (s *Session) initProducerID(c *call, r *kmsg.InitProducerIDRequest) {
	answer := r.ResponseKind().(*kmsg.InitProducerIDResponse)
	answer.ProducerID, answer.ProducerEpoch = -1, -1
	if r.TransactionalID != nil && *r.TransactionalID == "" || (r.ProducerID == -1) != (r.ProducerEpoch == -1) {
		answer.ErrorCode = c.code(errInvalidRequest)
		c.reply(answer)
		return
	}
	denied := c.check()
	if r.TransactionalID != nil {
		denied = c.checkTransaction(*r.TransactionalID)
	}
	if denied != nil {
		answer.ErrorCode = c.code(denied)
		c.reply(answer)
		return
	}
	if r.TransactionalID != nil {
		s.initTransactional(c, r, answer)
		return
	}
	s.terms.Broker.InitProducer(func(p id.Producer, epoch int16, err error) {
		if err != nil {
			answer.ErrorCode = c.producerCode(err)
		} else {
			answer.ProducerID, answer.ProducerEpoch = int64(p), epoch
		}
		c.reply(answer)
	})
}
