package kafka

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/transactions"
)

const (
	// stampBytes bounds the memory of each of the two generations in stamps.
	stampBytes = 32 << 10
	// stampOverhead is the memory that one stamp takes beside its transactional id.
	stampOverhead = 64
)

// stamps remembers, for each transactional id on a connection, the number of the transaction in the
// last response. In protocol v1 all transactions of a producer have the same epoch, so a delayed
// EndTxn could end a later transaction. With a stamp it cannot: see transactions.End.
//
// When current is full, it replaces previous. Forgetting an id is safe: it costs its client one retry.
// The zero value is empty.
type stamps struct {
	mu                sync.Mutex
	current, previous map[string]partitions.TransactionNumber
	bytes             int // of current
}

func (s *stamps) set(transactionalID string, number partitions.TransactionNumber) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.current[transactionalID]; !known {
		size := stampOverhead + len(transactionalID)
		if s.current == nil || s.bytes+size > stampBytes {
			s.current, s.previous, s.bytes = map[string]partitions.TransactionNumber{}, s.current, 0
		}
		s.bytes += size
	}
	s.current[transactionalID] = number
}

// get returns the stamp of a transactional id, or 0.
func (s *stamps) get(transactionalID string) partitions.TransactionNumber {
	s.mu.Lock()
	defer s.mu.Unlock()
	if number, known := s.current[transactionalID]; known {
		return number
	}
	return s.previous[transactionalID]
}

// A client that sends one of these versions, or a later one, retries an EndTxn that fails with
// CONCURRENT_TRANSACTIONS.
const (
	retryingAPIVersions = 3
	retryingEndTxn      = 2
)

// noteClientAge infers from the version of an ApiVersions request whether the client retries
// EndTxn.
func noteClientAge(c *call, r kmsg.Request) {
	c.session.retriesEnd = c.session.retriesEnd || r.GetVersion() >= retryingAPIVersions
}

// stampEndTxn gives an EndTxn its stamp at the time it is read. A request that waits in
// the backlog must not get its stamp from a response that the client had not seen when it sent it.
//
// A wrong stamp makes the client retry. kafkajs does not, although it changes its connection
// whenever the coordinator moves. It needs no stamp either: after an EndTxn without a response, it
// cannot begin another transaction in that epoch. It has no name on the wire, so all clients with
// equally old requests go without a stamp, as on Kafka.
func stampEndTxn(c *call, r kmsg.Request) {
	c.stamp = transactions.AnyNumber
	if c.session.retriesEnd || r.GetVersion() >= retryingEndTxn {
		c.stamp = c.session.stamps.get(r.(*kmsg.EndTxnRequest).TransactionalID)
	}
}
