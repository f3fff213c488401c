package client

import (
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// producerBatch is an undelivered batch. It is filled under the lock of its partitionProducer, and
// then owned by that producer's goroutine until it is finished.
type producerBatch struct {
	builder  *batch.Builder
	promises []promise // one for each record, in order
	charged  int64     // bytes to release to the budget
	created  time.Time // when the first record was added; linger and delivery timeout count from here
	flushing bool      // a caller is waiting for it, so it does not linger
	finished chan struct{}
	trace    string // traceparent of the first record that has one, or empty

	// The remaining fields track sending.
	bytes     []byte // encoded under inflight's identity; nil if not yet built
	numbered  bool   // first is set
	first     int32  // sequence number of the first record, under inflight's identity
	attempt   uint64 // number of the last attempt, unique in the partition; 0 if never sent
	lastCall  *call  // request of the last attempt
	failures  int    // attempts that ended without delivery
	alone     bool   // no earlier batch was in flight at the last attempt
	completed bool   // the last attempt has a result
	result    sendResult
	// maybeAppended is set once an attempt has ended with an unknown outcome. From then on the
	// batch is either delivered or fails with an unknown outcome. Only renew clears the flag, when
	// an earlier batch's failure proves that this one cannot have been appended (see inflight).
	maybeAppended bool
}

// promise is a record and the callback that waits for its result.
type promise struct {
	record   *Record
	callback func(*Record, error)
}

func newProducerBatch(codec batch.Codec) *producerBatch {
	return &producerBatch{builder: batch.NewBuilder(codec)}
}

// reset empties the batch, for the pool.
func (b *producerBatch) reset() {
	b.builder.Reset()
	clear(b.promises)
	*b = producerBatch{builder: b.builder, promises: b.promises[:0]}
}

// renew prepares a batch that was definitely not appended for another identity. It does not reuse
// bytes that a connection may still be writing.
func (b *producerBatch) renew() {
	if b.isPending() {
		b.builder = b.builder.Clone()
	}
	b.bytes, b.numbered, b.maybeAppended, b.attempt, b.completed = nil, false, false, 0, false
}

// isDelivered reports whether the broker has acknowledged the batch. Its callbacks may still be
// waiting for an earlier batch.
func (b *producerBatch) isDelivered() bool { return b.completed && b.result.err == nil }

// isPending reports whether the last attempt has no result yet.
func (b *producerBatch) isPending() bool { return b.attempt > 0 && !b.completed }

// runCallbacks sets each record's partition and offset, and calls its callback with err.
func (b *producerBatch) runCallbacks(partition int32, base id.Offset, err error) {
	for i := range b.promises {
		r := b.promises[i].record
		r.Partition, r.Offset = partition, NoOffset
		if err == nil && base >= 0 {
			r.Offset = base + id.Offset(i)
		}
		if callback := b.promises[i].callback; callback != nil {
			callback(r, err)
		}
	}
}
