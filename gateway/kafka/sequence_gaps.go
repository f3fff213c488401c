package kafka

import (
	"errors"
	"fmt"
	"sync"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// sequenceGaps remembers the idempotent batches of a connection that got a retriable error. The client
// may have sent the next batch already, which is then out of order through no fault of its own. It gets
// a retriable error too: on OUT_OF_ORDER_SEQUENCE_NUMBER, librdkafka raises its epoch and resends its
// unacknowledged batches of all partitions, including those that are stored.
//
// One failure explains one such error, so a client that never fills the gap gets it at its next attempt.
// It is safe for concurrent use.
type sequenceGaps struct {
	mu sync.Mutex
	// behind has the start of the batch after each failed one. Only failures change it.
	behind map[sequencePosition]bool
}

// maxSequenceGaps bounds sequenceGaps.behind. At the limit, the connection is closed, and until then any
// batch may be behind a failed one.
const maxSequenceGaps = 1024

var (
	errBehindFailure = fmt.Errorf("an earlier batch on this connection failed: %w", partitions.ErrNotReady)
	errManyFailures  = errors.New("kafka: too many batches on this connection have failed")
)

// sequencePosition is a place in a producer's sequence for a partition.
type sequencePosition struct {
	partition id.Partition
	producer  id.Producer
	epoch     int16
	sequence  int32
}

// sequenceRange is the part of a sequence that a batch covers. It is zero without idempotence.
type sequenceRange struct {
	first sequencePosition
	next  int32
}

func sequenceRangeOf(p id.Partition, h batch.Header) sequenceRange {
	if !h.Idempotent() {
		return sequenceRange{}
	}
	return sequenceRange{sequencePosition{p, h.Producer, h.Epoch, h.FirstSequence}, batch.NextSequence(h.LastSequence(), 1)}
}

// record notes that a batch has failed. It returns whether the limit is reached, and the client's error.
func (g *sequenceGaps) record(r sequenceRange, err error) (full bool, _ error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	full = len(g.behind) >= maxSequenceGaps
	if errors.Is(err, partitions.ErrOutOfOrderSequence) && (full || g.behind[r.first]) {
		err = errBehindFailure
	}
	if !full && exchange.Retriable(err) {
		if g.behind == nil {
			g.behind = map[sequencePosition]bool{}
		}
		next := r.first
		next.sequence = r.next
		delete(g.behind, r.first)
		g.behind[next] = true
	}
	return full, err
}

// batchFailed returns the error that the client gets for a batch that has failed with err.
func (s *Session) batchFailed(r sequenceRange, err error) error {
	if r == (sequenceRange{}) {
		return err
	}
	full, err := s.gaps.record(r, err)
	if full {
		s.end(errManyFailures)
	}
	return err
}
