package client

import (
	"errors"
	"sync/atomic"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
)

// batchSize is a topic's batch size limit, learned from BATCH_TOO_LARGE errors. The exceeded limit
// may be on compressed bytes, uncompressed bytes, records or headers. The error only shows that
// batches must be smaller, so all partitions of the topic try half the size next.
type batchSize struct {
	limit      atomic.Int64 // uncompressed bytes; 0 if no batch was rejected
	rejectedAt atomic.Int64 // Unix seconds of the last rejection
}

// sizeLimitTTL is how long a learned limit applies. The topic's limit can be raised, and some
// records compress better than others.
const sizeLimitTTL = 10 * time.Minute

// atMost returns the size at which to close a batch: the configured size or the learned limit,
// whichever is lower.
func (s *batchSize) atMost(configured int) int {
	if learned := s.limit.Load(); learned > 0 && learned < int64(configured) {
		return int(learned)
	}
	return configured
}

// learn records that a batch of the given size was too large.
func (s *batchSize) learn(size int, now time.Time) {
	s.rejectedAt.Store(now.Unix())
	for half := max(int64(size)/2, 1); ; {
		known := s.limit.Load()
		if known > 0 && known <= half || s.limit.CompareAndSwap(known, half) {
			return
		}
	}
}

// forget drops the learned limit if the last rejection is older than sizeLimitTTL.
func (s *batchSize) forget(now time.Time) {
	if now.Sub(time.Unix(s.rejectedAt.Load(), 0)) > sizeLimitTTL {
		s.limit.Store(0)
	}
}

func (f *inflight) learnSize(b *producerBatch) {
	f.producer.topicNow().size.learn(b.builder.Size(), time.Now())
}

func (f *inflight) maxBatchBytes() int {
	return f.producer.topicNow().size.atMost(f.producer.client.settings.batchBytes)
}

// isTooLarge reports whether b exceeds the topic's batch size and can be split. No connection may
// be writing b.
func (f *inflight) isTooLarge(b *producerBatch) bool {
	return len(b.promises) > 1 && b.builder.Size() > f.maxBatchBytes()
}

func (f *inflight) split(b *producerBatch) []*producerBatch {
	return f.producer.split(b, f.maxBatchBytes())
}

// splitAll splits the first batch in flight, which was rejected for its size, and any oversized
// batches behind it. All batches in flight have results. The parts are sent without a backoff.
func (f *inflight) splitAll() {
	f.learnSize(f.sent[0])
	all := append(f.sent[1:], f.retry...)
	f.retry, f.sent = f.split(f.sent[0]), nil
	for _, b := range all {
		if f.isTooLarge(b) && !b.maybeAppended && !b.isDelivered() {
			f.retry = append(f.retry, f.split(b)...)
		} else {
			f.retry = append(f.retry, b)
		}
	}
}

// split divides b into batches of at most limit bytes, or of a single record. No connection may be
// writing b. The parts inherit its sequence numbers, if it has any, and callers that wait for b
// wait for the last part.
func (p *partitionProducer) split(b *producerBatch, limit int) []*producerBatch {
	var parts []*producerBatch
	var part *producerBatch
	next := 0
	for r := range b.builder.Records() {
		size := batch.RecordBound(r.Key, r.Value, r.Headers)
		if part == nil || part.builder.Size()+size > limit {
			part = p.part(b)
			part.numbered, part.maybeAppended = b.numbered, b.maybeAppended
			part.first = batch.NextSequence(b.first, int32(next))
			parts = append(parts, part)
		}
		part.take(r, b.promises[next])
		next++
	}
	p.replace(b, part)
	return parts
}

// isolateRejected divides the first batch in flight if some of its records were rejected for their
// timestamps or missing keys. Those records come first and fail alone; the others follow and are
// resent. The batch stays whole if all of its records were rejected, or if an earlier attempt may
// have been appended.
func (f *inflight) isolateRejected(err error) {
	head := f.sent[0]
	var brokerErr *protocol.Error
	if !errors.As(err, &brokerErr) || brokerErr.Details.LatestTime == 0 && !brokerErr.Details.MissingKey || head.maybeAppended {
		return
	}
	details, rejected, others, next := brokerErr.Details, f.producer.part(head), f.producer.part(head), 0
	for r := range head.builder.Records() {
		dst := others
		late := details.LatestTime != 0 && (r.Timestamp > details.LatestTime || next == int(details.Record))
		if late || details.MissingKey && r.Key == nil {
			dst = rejected
		}
		dst.take(r, head.promises[next])
		next++
	}
	if len(rejected.promises) == 0 || len(others.promises) == 0 {
		f.producer.discard(rejected)
		f.producer.discard(others)
		return
	}
	f.producer.replace(head, others)
	f.sent = append([]*producerBatch{rejected, others}, f.sent[1:]...)
}

// part returns an empty batch that is to take some of b's records.
func (p *partitionProducer) part(b *producerBatch) *producerBatch {
	part := p.client.batches.Get().(*producerBatch)
	part.created, part.failures, part.trace = b.created, b.failures, b.trace
	return part
}

// take adds a record from another batch.
func (b *producerBatch) take(r *batch.Record, p promise) {
	b.builder.Append(r.Timestamp, r.Key, r.Value, r.Headers)
	b.promises = append(b.promises, p)
	b.charged += int64(batch.RecordBound(r.Key, r.Value, r.Headers))
}

// replace discards b after its records have moved to other batches. Callers that wait for b then
// wait for last.
func (p *partitionProducer) replace(b, last *producerBatch) {
	p.mu.Lock()
	if p.newest == b {
		p.newest = last
	}
	last.finished = b.finished
	p.mu.Unlock()
	p.discard(b)
}

// discard returns a batch to the pool.
func (p *partitionProducer) discard(b *producerBatch) {
	b.reset()
	p.client.batches.Put(b)
}
