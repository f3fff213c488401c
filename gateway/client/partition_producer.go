package client

import (
	"errors"
	"sync"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

var (
	// errEnded says that the topic of the partitionProducer was deleted.
	errEnded = errors.New("the topic was deleted")
	// errMovedOn says that a record without a key did not fit into the open batch, and belongs into the next partition's. A new batch here would
	// linger with this one record while the others go there.
	errMovedOn = errors.New("the client has switched to the next partition for records without a key")
)

// partitionProducer sends the records of one partition. Produce fills its batches under mu. The first record starts a goroutine, which owns
// everything else and sends the batches in order.
type partitionProducer struct {
	client  *Client
	topic   string
	topicID id.TopicID
	number  int32
	tx      *Tx           // nil outside transactions
	wake    chan struct{} // capacity 1: something under mu has changed

	mu      sync.Mutex
	current *topic           // the newest description of the topic
	open    *producerBatch   // that Produce fills; nil: none
	full    []*producerBatch // closed batches that the goroutine has yet to take, in order
	newest  *producerBatch   // the last batch that is not finished
	answers []answer         // that the goroutine has yet to take
	started bool
	ended   bool
	why     *protocol.Error // the reason of the end; nil: the client was closed

	inflight inflight // only the goroutine uses it
}

func newPartitionProducer(c *Client, t *topic, number int32) *partitionProducer {
	p := &partitionProducer{client: c, topic: t.name, topicID: t.id, number: number, current: t, wake: make(chan struct{}, 1)}
	p.inflight.producer = p
	return p
}

// append puts a record into the open batch. trace is the traceparent of the Produce call. It returns errEnded, errMovedOn or ErrClosed.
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
		if r.goesAnywhere() {
			p.mu.Unlock()
			p.nudge()
			return errMovedOn
		}
		wake = true
	}
	b := p.open
	if b == nil {
		b = p.client.batches.Get().(*producerBatch)
		b.born = time.Now()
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
		p.nudge()
	}
	return nil
}

func (p *partitionProducer) mayAppend() error {
	switch {
	case p.ended && p.why == nil:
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
	t.moveOn(p.number)
}

// takeOpen closes the open batch.
func (p *partitionProducer) takeOpen() *producerBatch {
	b := p.open
	p.open = nil
	p.client.budget.close(b.charged)
	return b
}

// nudge wakes the goroutine.
func (p *partitionProducer) nudge() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// hurry sends what lingers now. The returned channel is closed when all records so far are delivered or have failed. It is nil if there are none.
func (p *partitionProducer) hurry() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.newest == nil {
		return nil
	}
	if p.open != nil {
		p.open.hurried = true
	}
	if p.newest.finished == nil {
		p.newest.finished = make(chan struct{})
	}
	p.nudge()
	return p.newest.finished
}

// end makes all records fail, present and later ones.
func (p *partitionProducer) end(why *protocol.Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.ended {
		p.ended, p.why = true, why
		p.nudge()
	}
}

// take returns the next batch that is due. If there is none, later is when the open batch is due; zero: there is no open batch.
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
	due := p.open.born.Add(p.client.settings.linger)
	if due.After(now) && !p.open.hurried && !p.client.budget.short() {
		return nil, due
	}
	b = p.takeOpen()
	p.current.moveOn(p.number)
	return b, time.Time{}
}

// takeAll returns all batches, due or not. It is called at the end.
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

// answered takes an answer from a connection. It must not block.
func (p *partitionProducer) answered(a answer) {
	p.mu.Lock()
	p.answers = append(p.answers, a)
	p.mu.Unlock()
	p.nudge()
}

// takeAnswers returns the answers that have arrived since the last call.
func (p *partitionProducer) takeAnswers() []answer {
	p.mu.Lock()
	defer p.mu.Unlock()
	answers := p.answers
	p.answers = nil
	return answers
}

// waitingSince returns when the oldest batch began that take has not returned; zero: there is none.
func (p *partitionProducer) waitingSince() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case len(p.full) > 0:
		return p.full[0].born
	case p.open != nil:
		return p.open.born
	}
	return time.Time{}
}

// state returns the partition's leader, and whether and why the producer has ended.
func (p *partitionProducer) state() (leader string, ended bool, why *protocol.Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if gone := p.current.why.Load(); gone != nil && p.tx != nil && !p.ended {
		p.ended, p.why = true, gone // a topic ends only its own producers
	}
	return p.current.leader(p.number), p.ended, p.why
}

// topicNow returns the newest description of the topic.
func (p *partitionProducer) topicNow() *topic {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.current
}

// finish keeps a batch's promises and gives its memory back. base is the offset of its first record, or NoOffset.
func (p *partitionProducer) finish(b *producerBatch, base id.Offset, err error) {
	b.keep(p.number, base, err)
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
	if b.isOut() {
		return // a connection may still write its bytes
	}
	p.discard(b)
}

// run is the producer's goroutine. It ends with the topic or the client.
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
