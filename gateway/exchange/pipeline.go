package exchange

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/id"
)

// The pause before a rejected batch is retried doubles from minRetryPause to maxRetryPause.
const (
	minRetryPause = 2 * time.Millisecond
	maxRetryPause = 100 * time.Millisecond
)

// Append is a batch for a Pipeline.
type Append struct {
	Partition id.Partition
	Produce   partitions.Produce
	// Deadline is the monotonic time until which the batch is retried while its partition is busy.
	Deadline time.Duration
	// LeaderWait is how long it is retried while the partition has no leader, within Deadline.
	LeaderWait time.Duration
	// Detached keeps the batch retried after Close, for a client that does not wait for responses.
	Detached bool
	// Fence makes all later batches for the partition fail if this one fails with a Retriable
	// error. The caller then closes the connection, because a retry by the client looks the same as
	// a later batch.
	Fence bool
	// Undeletable extends Fence to partitions.ErrUnknownTopic, because the topic may be back for the next
	// batch.
	Undeletable bool
	// Guard, if set, restricts where the batch is forwarded. A batch that it rejects with
	// ErrRedirect fails without a retry.
	Guard Guard
	// Prepare, if set, is called when all earlier batches for the partition are finished. It must not
	// block, and passes the bytes that replace Produce.Batch to its argument, on any goroutine. An
	// error counts as the partition's: after ErrThrottled, Prepare is called again.
	Prepare func(prepared func([]byte, error))
	// Done is called once with the outcome, on any goroutine. It must not block.
	Done func(partitions.ProduceAnswer)
}

// Pipeline appends the batches of one connection, in order for each partition and with many in
// flight. A batch that meets a busy partition is kept and retried. Its request stays outstanding
// meanwhile, so the connection's limits bound the pipeline and stop the reading of its socket.
//
// Each batch in flight is linked to the one before it (partitions.Link), so the leader rejects
// everything behind a rejected batch. The pipeline waits for those rejections and starts again from
// the first. A batch whose outcome is unknown is never retried.
type Pipeline struct {
	broker interface {
		CatalogReader
		Clock
		PartitionLogs
		Routing
	}

	mu       sync.Mutex
	stream   uint64 // assigned with the first batch
	attempts uint64 // the last Link.Number
	closed   bool
	lanes    map[id.Partition]*lane // partitions that have unfinished batches or are fenced
	spare    *lane                  // the last lane that was removed from lanes, for reuse; or nil
}

// lane holds the unfinished batches for one partition.
//
// Invariants: queue[:sent] were sent since the last restart, and inFlight of them have no response.
// Nothing is sent while rejected or paused is set. Only the goroutine that set running sends.
type lane struct {
	partition id.Partition
	queue     []*queuedBatch
	short     [1]*queuedBatch // the memory of queue until it grows
	sent      int
	inFlight  int
	// window bounds inFlight. It is 1 after a rejection and grows with each success, so that a busy
	// partition is not sent the whole queue with every retry.
	window   int
	rejected bool // a batch in queue[:sent] has an error
	paused   bool // a timer or a Prepare will resume the lane
	running  bool
	pause    time.Duration // the last pause, or 0 after a success
	// leaderless is set while attempts find no leader, and leaderlessSince is when the first did.
	leaderless      bool
	leaderlessSince time.Duration
	fenced          error // the error of all further batches, or nil
}

// queuedBatch is a batch in a lane. Its Produce.Link is that of the last attempt.
type queuedBatch struct {
	Append
	resp     partitions.ProduceAnswer // of the last attempt, if it failed
	appended bool
}

// NewPipeline returns an empty pipeline.
func NewPipeline(broker Broker) *Pipeline {
	return &Pipeline{broker: broker}
}

// Append queues a batch behind the earlier ones for its partition. It does not block.
func (p *Pipeline) Append(a Append) {
	p.mu.Lock()
	if p.lanes == nil {
		p.lanes, p.stream = map[id.Partition]*lane{}, p.broker.NewStream()
	}
	l := p.lanes[a.Partition]
	if l == nil {
		l, p.spare = p.spare, nil
		if l == nil {
			l = new(lane)
		}
		*l = lane{partition: a.Partition, window: math.MaxInt32}
		l.queue = l.short[:0]
		p.lanes[a.Partition] = l
	}
	if err := l.fenced; err != nil {
		p.mu.Unlock()
		a.Done(rejection(err))
		return
	}
	l.queue = append(l.queue, &queuedBatch{Append: a})
	if len(l.queue) > 1 {
		l.short[0] = nil // the queue has moved
	}
	p.advanceAndUnlock(l)
}

// Close ends the retries of batches that are not Detached. It may be called more than once.
func (p *Pipeline) Close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
}

// advanceAndUnlock does all that is due in a lane. The caller holds mu. It is released around
// calls of the broker and of completions, which may call back.
func (p *Pipeline) advanceAndUnlock(l *lane) {
	if l.running {
		p.mu.Unlock()
		return
	}
	l.running = true
	for send, step := p.next(l); send != nil || step != nil; send, step = p.next(l) {
		p.mu.Unlock()
		if send != nil {
			p.send(l, send)
		} else {
			step()
		}
		p.mu.Lock()
	}
	l.running = false
	if len(l.queue) == 0 && l.fenced == nil {
		delete(p.lanes, l.partition)
		p.spare, l.short[0] = l, nil // no attempt, timer or Prepare refers to an empty lane
	}
	p.mu.Unlock()
}

// send makes one attempt to append a batch. The caller does not hold mu.
func (p *Pipeline) send(l *lane, b *queuedBatch) {
	done := func(a partitions.ProduceAnswer) { p.onResponse(l, b, a) }
	if b.Guard != nil {
		p.broker.ProduceGuarded(b.Partition, b.Produce, b.Guard, done)
		return
	}
	p.broker.Produce(b.Partition, b.Produce, done)
}

// next returns a batch to send or another step to run, both without mu. It returns neither if the
// lane has to wait.
func (p *Pipeline) next(l *lane) (send *queuedBatch, step func()) {
	for l.sent > 0 && l.queue[0].appended {
		l.queue[0] = nil
		l.queue, l.sent = l.queue[1:], l.sent-1
	}
	switch {
	case l.rejected && l.inFlight == 0:
		return nil, p.restart(l)
	case l.rejected || l.paused || l.sent == len(l.queue) || l.inFlight >= l.window:
		return nil, nil
	}
	b := l.queue[l.sent]
	if b.Prepare != nil {
		if l.sent > 0 {
			return nil, nil
		}
		l.paused = true
		return nil, func() { b.Prepare(func(batch []byte, err error) { p.prepared(l, b, batch, err) }) }
	}
	p.attempts++
	b.Produce.Link = partitions.Link{Stream: partitions.StreamID{Number: p.stream}, Number: p.attempts}
	if l.sent > 0 {
		b.Produce.Link.After = l.queue[l.sent-1].Produce.Link.Number
	}
	b.resp.Err = nil
	l.sent++
	l.inFlight++
	return b, nil
}

// prepared records the outcome of a Prepare.
func (p *Pipeline) prepared(l *lane, b *queuedBatch, batch []byte, err error) {
	p.mu.Lock()
	l.paused = false
	if err == nil {
		b.Produce.Batch, b.Prepare = batch, nil
	} else {
		b.resp, l.rejected = rejection(err), true
	}
	p.advanceAndUnlock(l)
}

// onResponse records the outcome of an attempt.
func (p *Pipeline) onResponse(l *lane, b *queuedBatch, a partitions.ProduceAnswer) {
	if a.Err == nil {
		b.Done(a)
	}
	p.mu.Lock()
	l.inFlight--
	if a.Err == nil {
		b.appended = true
		l.window, l.pause, l.leaderless = min(l.window, math.MaxInt32-1)+1, 0, false
	} else {
		b.resp, l.rejected = a, true
	}
	p.advanceAndUnlock(l)
}

// restart decides what follows a rejection, once every attempt has completed. The first batch of
// the queue is the first that failed. The errors behind it are mere consequences, unless they
// leave the outcome unknown.
func (p *Pipeline) restart(l *lane) func() {
	unknown, unfinished := false, l.queue[:0]
	for _, b := range l.queue {
		if !b.appended {
			unfinished = append(unfinished, b)
			unknown = unknown || classify(b.resp.Err) == failureUnknown
		}
	}
	clear(l.queue[len(unfinished):])
	l.queue, l.sent, l.window, l.rejected = unfinished, 0, 1, false
	first := l.queue[0]
	switch kind := classify(first.resp.Err); {
	case unknown, errors.Is(first.resp.Err, ErrRedirect):
	case first.Undeletable && errors.Is(first.resp.Err, partitions.ErrUnknownTopic):
	case kind == failurePermanent:
		l.queue[0] = nil
		l.queue = l.queue[1:]
		return func() { first.Done(first.resp) }
	case kind == failureBusy && first.Produce.Link.After != 0:
		return func() {} // the link may have been the only obstacle, and the retry has none
	case p.mayWait(l, first, kind):
		l.paused, l.pause = true, min(max(2*l.pause, minRetryPause), maxRetryPause)
		pause := l.pause
		return func() { p.broker.After(pause, func() { p.resume(l) }) }
	}
	return l.failAll()
}

// mayWait reports whether the first batch of a lane is retried after a pause.
func (p *Pipeline) mayWait(l *lane, b *queuedBatch, kind failure) bool {
	now := p.broker.Now().Elapsed
	if now >= b.Deadline || p.closed && !b.Detached {
		return false
	}
	if kind != failureNoLeader {
		l.leaderless = false
		return kind == failureBusy
	}
	if !l.leaderless {
		l.leaderless, l.leaderlessSince = true, now
	}
	return now-l.leaderlessSince < b.LeaderWait
}

func (p *Pipeline) resume(l *lane) {
	p.mu.Lock()
	l.paused = false
	p.advanceAndUnlock(l)
}

// failAll fails the first batch and all behind it, which must not be appended before the client
// has retried the first.
func (l *lane) failAll() func() {
	// The result runs without the lock, while Append may change l.short.
	failed, cause := slices.Clone(l.queue), l.queue[0].resp.Err
	behind := fmt.Errorf("an earlier batch on this connection failed: %w", cause)
	if kind := classify(cause); kind == failureUnknown || kind == failurePermanent {
		behind = fmt.Errorf("an earlier batch on this connection failed: %v: %w", cause, partitions.ErrNotReady)
	}
	for i, b := range failed {
		if i > 0 && classify(b.resp.Err) != failureUnknown {
			b.resp = rejection(behind)
		}
		if b.Fence {
			l.fenced = behind
		}
	}
	l.queue, l.pause, l.leaderless = nil, 0, false
	return func() {
		for _, b := range failed {
			b.Done(b.resp)
		}
	}
}

func rejection(err error) partitions.ProduceAnswer {
	return partitions.ProduceAnswer{Err: err, Base: -1, AppendTime: -1, LogStart: -1, HighWatermark: -1}
}

// failure classifies the error of an attempt.
type failure uint8

const (
	failureNone        failure = iota
	failureBusy                // not appended: a limit was reached
	failureNoLeader            // not appended: no leader could be reached
	failureUnavailable         // not appended: the partition cannot write, for example on a full disk
	failureUnknown             // possibly appended
	failurePermanent           // not appended, and a retry would fail too
)

func classify(err error) failure {
	if err == nil {
		return failureNone
	}
	switch code, _ := CodeOf(err); code {
	case protocol.CodeThrottled, protocol.CodeTransactionBusy:
		return failureBusy
	case protocol.CodeNotLeader, protocol.CodeStaleLeader, protocol.CodeNotReady:
		return failureNoLeader
	case protocol.CodeUnavailable, protocol.CodeDiskFull, protocol.CodeDamaged, protocol.CodeTooManyTransactions:
		return failureUnavailable
	case protocol.CodeOutcomeUnknown, protocol.CodeInternal:
		return failureUnknown
	}
	return failurePermanent
}

// Retriable reports whether clients send a batch again that has failed with err.
func Retriable(err error) bool { return err != nil && classify(err) != failurePermanent }

// NoLeader reports whether a request failed, without effect, because no leader could be reached.
func NoLeader(err error) bool { return classify(err) == failureNoLeader }
