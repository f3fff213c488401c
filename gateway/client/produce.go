package client

import (
	"context"
	"fmt"
	"sync"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Produce adds a record to a batch and returns without waiting for delivery. If the buffer is full,
// it blocks until there is space or ctx is done. If Produce returns an error, the record was not
// accepted and callback is not called.
//
// Otherwise callback, which may be nil, is called exactly once: with a nil error when the record is
// acknowledged (see [WithAcks]), or with the reason for the failure. The callbacks of a partition
// run in order, one at a time, so a callback that blocks stalls its partition. To produce from a
// callback, use [Client.TryProduce].
func (c *Client) Produce(ctx context.Context, r *Record, callback func(*Record, error)) error {
	_, err := c.produce(ctx, nil, r, callback, true)
	return err
}

// TryProduce is like [Client.Produce] but returns [ErrBufferFull] instead of blocking when the
// buffer is full. The first call for a topic may still block to fetch the topic's metadata.
func (c *Client) TryProduce(ctx context.Context, r *Record, callback func(*Record, error)) error {
	_, err := c.produce(ctx, nil, r, callback, false)
	return err
}

// produce buffers a record. tx is nil outside transactions.
func (c *Client) produce(ctx context.Context, tx *Tx, r *Record, callback func(*Record, error),
	block bool) (*partitionProducer, error) {
	if invalid := c.validateRecord(r); invalid != nil {
		return nil, wrapError("produce to "+r.Topic, invalid)
	}
	size := batch.RecordBound(r.Key, r.Value, r.Headers)
	if block {
		if err := c.budget.take(ctx, c.closing, int64(size), c.wakeProducers); err != nil {
			return nil, fmt.Errorf("produce to %s: buffer of %d bytes is full: %w", r.Topic, c.settings.bufferBytes, err)
		}
	} else if !c.budget.try(int64(size)) {
		return nil, fmt.Errorf("produce to %s: buffer limit of %d bytes reached: %w", r.Topic, c.settings.bufferBytes,
			ErrBufferFull)
	}
	p, err := c.place(ctx, tx, r, callback, size)
	if err != nil {
		c.budget.release(int64(size), 0)
	}
	return p, err
}

// place adds a record to its partition's batch. If the partitionProducer has ended, its topic was
// deleted, and place looks the name up again.
func (c *Client) place(ctx context.Context, tx *Tx, r *Record, callback func(*Record, error),
	size int) (*partitionProducer, error) {
	trace := c.settings.traceOf(ctx)
	for {
		t, err := c.topics.get(ctx, r.Topic)
		if err != nil {
			return nil, err
		}
		number, err := t.route(r, c.settings.partitioner)
		if err != nil {
			return nil, err
		}
		p := t.producers[number]
		if tx != nil {
			if p, err = tx.producer(t, number); err != nil {
				return nil, err
			}
		}
		if err = p.append(t, r, callback, size, trace); err != errEnded && err != errStickyAdvanced {
			return p, err
		}
	}
}

// route chooses a record's partition. partitioner is the user's, or nil.
func (t *topic) route(r *Record, partitioner func([]byte, int32) int32) (int32, error) {
	n, number := int32(len(t.producers)), r.Partition
	switch {
	case r.pinned, n == 0:
	case r.Key != nil && partitioner != nil:
		number = partitioner(r.Key, n)
	case r.Key != nil:
		number = t.placement().Partitioner.Partition(r.Key, n) // as in Java, unless the topic is indexed
	default:
		number = t.sticky.Load() % n
	}
	if number < 0 || number >= n {
		return 0, wrapError("produce to "+t.name, protocol.NewError(protocol.CodeUnknownTopic,
			"partition %d of topic %s does not exist (the partition count is %d)", number, t.name, n))
	}
	return number, nil
}

// advanceSticky directs records without a key to the next partition. from is the partition whose
// batch was closed. It does nothing if those records already go to another partition.
func (t *topic) advanceSticky(from int32) {
	t.sticky.CompareAndSwap(from, (from+1)%int32(len(t.producers)))
}

// wakeProducers wakes all producers, so that they send their open batches if the buffer is nearly
// full.
func (c *Client) wakeProducers() {
	c.topics.eachProducer((*partitionProducer).signal)
	c.transactions.eachProducer((*partitionProducer).signal)
}

// ProduceSync sends records without lingering and waits until each has been delivered or has
// failed. It returns the error of the first record that failed. Each record's Offset is set to its
// offset, or to [NoOffset] if it failed. An invalid record does not cause the others to fail.
//
// If ctx is done first, ProduceSync returns [ErrOutcomeUnknown]. The records are then still in
// flight and must not be modified.
func (c *Client) ProduceSync(ctx context.Context, records ...*Record) error {
	var (
		mu     sync.Mutex
		failed error
		left   = len(records)
		done   = make(chan struct{})
	)
	settle := func(n int, err error) {
		mu.Lock()
		defer mu.Unlock()
		if failed == nil {
			failed = err
		}
		left -= n
		if left == 0 {
			close(done)
		}
	}
	if left == 0 {
		return nil
	}
	touched := make(map[*partitionProducer]struct{}, 1)
	for i, r := range records {
		if invalid := c.validateRecord(r); invalid != nil {
			r.Offset = NoOffset
			settle(1, wrapError("produce to "+r.Topic, invalid))
			continue
		}
		p, err := c.produce(ctx, nil, r, func(_ *Record, err error) { settle(1, err) }, true)
		if err != nil {
			for _, left := range records[i:] {
				left.Offset = NoOffset
			}
			settle(len(records)-i, err)
			break
		}
		touched[p] = struct{}{}
	}
	for p := range touched {
		p.flush()
	}
	select {
	case <-done:
		return failed
	case <-ctx.Done():
		select {
		case <-done: // both happened at once, and the outcome is known
			return failed
		default:
			return unknownOutcome("produce", ctx.Err())
		}
	}
}

// Flush sends all buffered records and waits until each has been delivered or has failed. It
// returns an error only if ctx is done first; delivery errors are passed to the records' callbacks.
func (c *Client) Flush(ctx context.Context) error {
	var settled []<-chan struct{}
	c.topics.eachProducer(func(p *partitionProducer) {
		if done := p.flush(); done != nil {
			settled = append(settled, done)
		}
	})
	for _, done := range settled {
		select {
		case <-done:
		case <-ctx.Done():
			return fmt.Errorf("flush: %w", ctx.Err())
		}
	}
	return nil
}

func timestamp(t time.Time) id.Timestamp {
	if t.IsZero() {
		t = time.Now()
	}
	return id.Timestamp(t.UnixMilli())
}
