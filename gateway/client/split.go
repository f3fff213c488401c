package client

import (
	"errors"
	"sync/atomic"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
)

// batchSize is the size from which a topic has refused batches, or a broker. What is too large may be the bytes as they are,
// compressed or not, the records or their headers: a refusal says only that less is needed, and half the size is tried next,
// for all partitions of the topic.
type batchSize struct {
	most    atomic.Int64 // bytes before compression; 0: none was refused
	refused atomic.Int64 // when, in Unix seconds
}

// refusalAge is how long a refusal counts: a limit can be raised, and some records compress better than others.
const refusalAge = 10 * time.Minute

// atMost returns the size at which to close a batch: the client's own, or less.
func (s *batchSize) atMost(own int) int {
	if learned := s.most.Load(); learned > 0 && learned < int64(own) {
		return int(learned)
	}
	return own
}

// learn takes that a batch of so many bytes was too large.
func (s *batchSize) learn(size int, now time.Time) {
	s.refused.Store(now.Unix())
	for half := max(int64(size)/2, 1); ; {
		known := s.most.Load()
		if known > 0 && known <= half || s.most.CompareAndSwap(known, half) {
			return
		}
	}
}

// forget has the client's own size tried again when the last refusal is old.
func (s *batchSize) forget(now time.Time) {
	if now.Sub(time.Unix(s.refused.Load(), 0)) > refusalAge {
		s.most.Store(0)
	}
}

func (f *inflight) learnSize(b *producerBatch) {
	f.producer.topicNow().size.learn(b.builder.Size(), time.Now())
}

func (f *inflight) mostBytes() int {
	return f.producer.topicNow().size.atMost(f.producer.client.settings.batchBytes)
}

// isTooLarge tells whether a batch that no connection writes is larger than the topic is known to take, and can be split.
func (f *inflight) isTooLarge(b *producerBatch) bool {
	return len(b.promises) > 1 && b.builder.Size() > f.mostBytes()
}

func (f *inflight) split(b *producerBatch) []*producerBatch {
	return f.producer.split(b, f.mostBytes())
}

// splitAll splits the head of what is in flight, which was refused for its size, and what is as large behind it. All is
// answered. Nothing pauses: the parts may go at once.
func (f *inflight) splitAll() {
	f.learnSize(f.sent[0])
	all := append(f.sent[1:], f.again...)
	f.again, f.sent = f.split(f.sent[0]), nil
	for _, b := range all {
		if f.isTooLarge(b) && !b.maybe && !b.isDelivered() {
			f.again = append(f.again, f.split(b)...)
		} else {
			f.again = append(f.again, b)
		}
	}
}

// split makes batches of at most so many bytes, or of one record, of one that no connection writes any more. They have its
// sequence numbers, if it has some, and whoever waits for it waits for the last of them.
func (p *partitionProducer) split(b *producerBatch, most int) []*producerBatch {
	var parts []*producerBatch
	var part *producerBatch
	next := 0
	for r := range b.builder.Records() {
		size := batch.RecordBound(r.Key, r.Value, r.Headers)
		if part == nil || part.builder.Size()+size > most {
			part = p.part(b)
			part.numbered, part.maybe = b.numbered, b.maybe
			part.first = batch.NextSequence(b.first, int32(next))
			parts = append(parts, part)
		}
		part.take(r, b.promises[next])
		next++
	}
	p.replace(b, part)
	return parts
}

// setApart divides the head of what is in flight where some of its records were refused for their times or keys: these come first, to fail alone, and
// the others behind them, to be sent again. The head stays whole where all of them were, or where an earlier send of it may have been appended.
func (f *inflight) setApart(err error) {
	head := f.sent[0]
	var refusal *protocol.Error
	if !errors.As(err, &refusal) || refusal.Details.LatestTime == 0 && !refusal.Details.MissingKey || head.maybe {
		return
	}
	why, refused, others, next := refusal.Details, f.producer.part(head), f.producer.part(head), 0
	for r := range head.builder.Records() {
		into := others
		late := why.LatestTime != 0 && (r.Timestamp > why.LatestTime || next == int(why.Record))
		if late || why.MissingKey && r.Key == nil {
			into = refused
		}
		into.take(r, head.promises[next])
		next++
	}
	if len(refused.promises) == 0 || len(others.promises) == 0 {
		f.producer.discard(refused)
		f.producer.discard(others)
		return
	}
	f.producer.replace(head, others)
	f.sent = append([]*producerBatch{refused, others}, f.sent[1:]...)
}

// part begins a batch that is to have some of another's records.
func (p *partitionProducer) part(b *producerBatch) *producerBatch {
	part := p.client.batches.Get().(*producerBatch)
	part.born, part.failures, part.trace = b.born, b.failures, b.trace
	return part
}

// take adds a record of another batch.
func (b *producerBatch) take(r *batch.Record, owed promise) {
	b.builder.Append(r.Timestamp, r.Key, r.Value, r.Headers)
	b.promises = append(b.promises, owed)
	b.charged += int64(batch.RecordBound(r.Key, r.Value, r.Headers))
}

// replace ends a batch whose records others have taken. Whoever waits for it waits for the last of them.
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
