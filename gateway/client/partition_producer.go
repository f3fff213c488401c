package client

import (
	"errors"
	"sync"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

var (
	// errEnded means that the partitionProducer's topic was deleted.
	errEnded = errors.New("the topic was deleted")
	// errStickyAdvanced means that a record without a key did not fit into the open batch, and must
	// go to the next partition. A new batch here would linger with this one record, because later
	// records go there too.
	errStickyAdvanced = errors.New("the client has switched to the next partition for records without a key")
)

// partitionProducer sends the records of one partition. Produce fills its batches under mu. The
// first record starts a goroutine, which owns all other state and sends the batches in order.
type partitionProducer struct {
	client  *Client
	topic   string
	topicID id.TopicID
	number  int32
	tx      *Tx           // nil outside transactions
	wake    chan struct{} // capacity 1: something under mu has changed

	mu      sync.Mutex
	current *topic           // the newest metadata of the topic
	open    *producerBatch   // the batch that Produce fills, or nil
	full    []*producerBatch // closed batches that the goroutine has yet to take, in order
	newest  *producerBatch   // the last batch that is not finished
	results []sendResult     // results that the goroutine has yet to take
	started bool
	ended   bool
	cause   *protocol.Error // why the producer ended; nil if the client was closed

	inflight inflight // only the goroutine uses it
}

func newPartitionProducer(c *Client, t *topic, number int32) *partitionProducer {
	p := &partitionProducer{client: c, topic: t.name, topicID: t.id, number: number, current: t, wake: make(chan struct{}, 1)}
	p.inflight.producer = p
	return p
}

// append adds a record to the open batch. trace is the traceparent of the Produce call. The error
// is errEnded, errStickyAdvanced or ErrClosed.
func (p *partitionProducer) append(t *topic, r *Record, callback func(*Record, error), size int, trace string) error {
	stamp := timestamp(r.Timestamp)
	limit := t.size.atMost(p.client.settings.batchBytes)
	p.mu.Lock()
	if err := p.mayAppend(); err != nil {
		p.mu.Unlock()
		return err
	}
	wake := false
	if p.open != nil && p.open.builder.Size()+size > limit {
		p.closeOpen(t)
		if r.hasNoAffinity() {
			p.mu.Unlock()
			p.signal()
			return errStickyAdvanced
		}
		wake = true
	}
	b := p.open
	if b == nil {
		b = p.client.batches.Get().(*producerBatch)
		b.created = time.Now()
		p.open, p.newest, p.current = b, b, t
		wake = true
	}
	b.builder.Append(stamp, r.Key, r.Value, r.Headers)
	b.promises = append(b.promises, promise{r, callback})
	b.charged += int64(size)
	if trace != "" && b.trace == "" {
		b.trace = trace
	}
	if b.builder.Size() >= limit {
		p.closeOpen(t)
		wake = true
	}
	p.mu.Unlock()
	if wake {
		p.signal()
	}
	return nil
}

func (p *partitionProducer) mayAppend() error {
	switch {
	case p.ended && p.cause == nil:
		return ErrClosed
	case p.ended:
		return errEnded
	case p.started:
		return nil
	}
	if !p.client.run(p.run) {
		p.ended = true
		return ErrClosed
	}
	p.started = true
	return nil
}

func (p *partitionProducer) closeOpen(t *topic) {
	p.full = append(p.full, p.takeOpen())
	t.advanceSticky(p.number)
}

// takeOpen closes the open batch and returns it.
func (p *partitionProducer) takeOpen() *producerBatch {
	b := p.open
	p.open = nil
	p.client.budget.close(b.charged)
	return b
}

// signal wakes the goroutine.
func (p *partitionProducer) signal() { wakeUp(p.wake) }

// flush makes the open batch due at once. It returns a channel that is closed when all records so
// far have been delivered or have failed, or nil if there are none.
func (p *partitionProducer) flush() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.newest == nil {
		return nil
	}
	if p.open != nil {
		p.open.flushing = true
	}
	if p.newest.finished == nil {
		p.newest.finished = make(chan struct{})
	}
	p.signal()
	return p.newest.finished
}

// end fails all current and future records.
func (p *partitionProducer) end(why *protocol.Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.ended {
		p.ended, p.cause = true, why
		p.signal()
	}
}

// take returns the next batch that is due. If there is none, later is when the open batch will be
// due, or zero if there is no open batch.
func (p *partitionProducer) take(now time.Time) (b *producerBatch, later time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.full) > 0 {
		b = p.full[0]
		p.full[0] = nil
		p.full = p.full[1:]
		return b, time.Time{}
	}
	if p.open == nil {
		return nil, time.Time{}
	}
	due := p.open.created.Add(p.client.settings.linger)
	if due.After(now) && !p.open.flushing && !p.client.budget.needsFlush() {
		return nil, due
	}
	b = p.takeOpen()
	p.current.advanceSticky(p.number)
	return b, time.Time{}
}

// takeAll returns all batches, due or not. It is called when the producer ends.
func (p *partitionProducer) takeAll() []*producerBatch {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := p.full
	if p.open != nil {
		all = append(all, p.takeOpen())
	}
	p.full = nil
	return all
}

// addResult passes a result from a connection to the goroutine. It must not block.
func (p *partitionProducer) addResult(a sendResult) {
	p.mu.Lock()
	p.results = append(p.results, a)
	p.mu.Unlock()
	p.signal()
}

// takeResults returns the results that have arrived since the last call.
func (p *partitionProducer) takeResults() []sendResult {
	p.mu.Lock()
	defer p.mu.Unlock()
	results := p.results
	p.results = nil
	return results
}

// waitingSince returns the creation time of the oldest batch that take has not returned, or zero if
// there is none.
func (p *partitionProducer) waitingSince() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case len(p.full) > 0:
		return p.full[0].created
	case p.open != nil:
		return p.open.created
	}
	return time.Time{}
}

// state returns the partition's leader, and whether and why the producer has ended.
func (p *partitionProducer) state() (leader string, ended bool, why *protocol.Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if gone := p.current.cause.Load(); gone != nil && p.tx != nil && !p.ended {
		p.ended, p.cause = true, gone // a topic ends only its own producers
	}
	return p.current.leader(p.number), p.ended, p.cause
}

// topicNow returns the newest metadata of the topic.
func (p *partitionProducer) topicNow() *topic {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.current
}

// finish runs a batch's callbacks and releases its memory. base is the offset of its first record,
// or NoOffset.
func (p *partitionProducer) finish(b *producerBatch, base id.Offset, err error) {
	b.runCallbacks(p.number, base, err)
	p.client.budget.release(b.charged, b.charged)
	p.mu.Lock()
	if p.newest == b {
		p.newest = nil
	}
	finished := b.finished
	p.mu.Unlock()
	if finished != nil {
		close(finished)
	}
	if b.isPending() {
		return // a connection may still be writing its bytes
	}
	p.discard(b)
}

// run is the producer's goroutine. It returns when the topic is deleted or the client is closed.
func (p *partitionProducer) run() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		next, ended := p.inflight.advance(time.Now())
		if ended {
			return
		}
		if next.IsZero() {
			timer.Stop()
		} else {
			timer.Reset(time.Until(next))
		}
		select {
		case <-p.wake:
		case <-timer.C:
		case <-p.client.closing.Done():
			p.end(nil)
		}
	}
}
