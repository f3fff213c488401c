package client

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math"
	"slices"
	"sync"
	"time"

	"troupe/gateway/protocol"
)

// A WorkOption configures [Queue.Work].
type WorkOption func(*workSettings)

type workSettings struct {
	results      func(WorkResult)
	retries      func(error)
	limit        int64
	untilDrained bool
}

// A WorkResult reports what became of one delivery in [Queue.Work].
type WorkResult struct {
	// Ack is the acknowledgement, with its Delivery. Its Type is never AckRenew.
	Ack
	// HandlerErr is the handler's result, or ErrNotAttempted if Work did not start the handler.
	HandlerErr error
	// Err is nil if the cluster confirmed the acknowledgement. See Queue.Acknowledge for the errors.
	Err error
	// Exhausted reports whether a confirmed AckRelease ended the record's last allowed delivery. The
	// record is then not retried: it becomes a dead letter, or the queue keeps it if it has no
	// dead-letter topic. See Client.RedriveQueue.
	Exhausted bool
}

// WorkResults sets a function that is called once for every delivery, when its acknowledgement has
// been confirmed or has failed. Calls are not concurrent, and all precede the return of Work. While
// the function blocks, Work takes no more records, but it still renews locks.
//
// Without this option, Work writes the stack of a panicking handler to the standard logger.
func WorkResults(f func(WorkResult)) WorkOption { return func(s *workSettings) { s.results = f } }

// WorkRetries sets a function that is called with the error each time Work fails to acquire records
// and will retry. Use it to log the cause of a delay. It must not block.
func WorkRetries(f func(error)) WorkOption { return func(s *workSettings) { s.retries = f } }

// WorkLimit makes Work return after n deliveries, whatever their results. It takes no more than
// that. n must be positive.
func WorkLimit(n int64) WorkOption { return func(s *workSettings) { s.limit = n } }

// WorkUntilDrained makes Work return once the queue has no unfinished records. That includes waiting
// for delayed records and for those that other workers hold, but not for dead letters that cannot be
// written. A queue that reads committed records waits for an open transaction only if committed
// records follow it. If the handle names no topics, and the user may not describe all of the queue's, Work
// returns NOT_AUTHORIZED once the others are drained.
func WorkUntilDrained() WorkOption { return func(s *workSettings) { s.untilDrained = true } }

// Work calls the handler for the queue's records, in up to parallel goroutines, until ctx is done.
// It takes only as many records as it can start, renews their locks while their handlers run, and
// acknowledges each one according to its handler's result. A handler that panics releases its
// record with a [*PanicError], and Work continues.
//
// A record whose locks keep expiring may be crashing the process. Work runs its last deliveries
// alone, so that it does not use up those of other records.
//
// Work retries through lost connections and leader changes. Locks belong to the partition rather
// than to a connection or broker, so a restart of a broker repeats no record, unless the partition
// is unavailable for so long that a lock expires.
//
// When ctx is done, Work stops taking records, returns any that it has not started without counting
// their delivery, and lets running handlers finish. It then waits for the remaining
// acknowledgements, which it retries for up to the request timeout, and returns nil. It stops in the
// same way, but returns the error, if the queue was deleted or permission was denied. [Client.Close]
// cancels the handlers' contexts and makes Work return [ErrClosed].
func (q *Queue) Work(ctx context.Context, parallel int, handler Handler, options ...WorkOption) error {
	w := &worker{queue: q, handler: handler, parallel: parallel, changed: make(chan struct{}, 1)}
	w.limit = math.MaxInt64
	for _, option := range options {
		option(&w.workSettings)
	}
	switch {
	case parallel < 1:
		return fmt.Errorf("parallel must be greater than 0, got %d: %w", parallel, ErrOption)
	case w.limit < 1:
		return fmt.Errorf("WorkLimit must be greater than 0, got %d: %w", w.limit, ErrOption)
	case handler == nil:
		return fmt.Errorf("handler must not be nil: %w", ErrOption)
	}
	var cancel context.CancelCauseFunc
	w.ctx, cancel = context.WithCancelCause(context.WithoutCancel(ctx))
	defer cancel(nil)
	defer context.AfterFunc(q.client.closing, func() { cancel(ErrClosed) })()

	err := w.take(ctx)
	w.handlers.Wait()
	defer time.AfterFunc(q.client.settings.requestTimeout, func() { cancel(context.DeadlineExceeded) }).Stop()
	w.deliveries.Wait()
	return err
}

// A worker is one call of Work. One goroutine acquires records. Each delivery then has a goroutine
// that runs the handler, waits for the acknowledgement's result and reports it.
type worker struct {
	workSettings
	queue    *Queue
	handler  Handler
	parallel int
	// ctx is the parent of the handlers' contexts, and bounds the retries of acknowledgements. It
	// outlives the context of Work.
	ctx context.Context

	handlers, deliveries sync.WaitGroup
	changed              chan struct{} // capacity 1: busy or unreported has decreased
	reporting            sync.Mutex    // held to call results

	mu         sync.Mutex
	busy       int // running handlers, and results that wait for the results function
	unreported int // deliveries whose result has not been reported
}

// take acquires records and starts their handlers, until there is a reason to stop.
func (w *worker) take(ctx context.Context) error {
	closing := w.queue.client.closing
	for failures, empty := 0, 0; w.limit > 0; {
		free, idle := w.awaitCapacity(ctx)
		if free == 0 {
			break
		}
		maxWait := w.queue.maxWait()
		if w.untilDrained {
			maxWait = min(maxWait, backoff(empty, nil))
		}
		sent := time.Now()
		deliveries, err := w.acquire(ctx, int(min(int64(free), w.limit)), maxWait)
		w.startAll(ctx, deliveries)
		empty++
		if len(deliveries) > 0 || !idle {
			empty = 0
		}
		if err == nil && w.untilDrained && empty > 0 {
			var drained bool
			drained, err = w.queue.drained(ctx)
			if drained {
				break
			}
		}
		switch {
		case err == nil:
			failures = 0
		case ctx.Err() != nil || closing.Err() != nil:
		case !mayRecover(err):
			return err
		default:
			if w.retries != nil {
				w.retries(err)
			}
			// A request that has waited needs no pause, which would delay the healthy partitions.
			if time.Since(sent) < maxWait {
				_ = wait(ctx, closing, backoff(failures, err)) // awaitCapacity checks both contexts
			}
			failures++
		}
	}
	if closing.Err() != nil {
		return ErrClosed
	}
	return nil
}

// drained reports whether the queue has no unfinished records in the handle's topics, apart from
// scheduled ones that are not due.
func (q *Queue) drained(ctx context.Context) (bool, error) {
	described, err := q.client.DescribeQueue(ctx, q.name)
	if err != nil {
		return false, err
	}
	for i := range described.Partitions {
		switch p := &described.Partitions[i]; {
		case len(q.topics) > 0 && !slices.Contains(q.topics, p.Topic), slices.Contains(described.Unreadable, p.Topic):
		case p.Err != nil:
			action := fmt.Sprintf("describe queue %s in %s/%d", q.name, p.Topic, p.Partition)
			return false, partitionError{wrapError(action, p.Err)}
		case !p.Started, p.Waiting+p.Locked+p.Delayed > 0, p.Dead > 0 && p.Problem == "":
			return false, nil
		}
	}
	if (described.Incomplete || len(described.Unreadable) > 0) && len(q.topics) == 0 {
		return false, wrapError("drain queue "+q.name, protocol.NewError(protocol.CodeNotAuthorized,
			"the queue also reads topics that you may not read; get that permission, or name the topics to work on"))
	}
	return true, nil
}

// acquireGrace is how long after its wait an Acquire request may still complete when Work stops.
const acquireGrace = 2 * time.Second

// acquire sends a request that outlives ctx, so that the records that it locks can be returned.
func (w *worker) acquire(ctx context.Context, maxRecords int, maxWait time.Duration) ([]*Delivery, error) {
	request, cancel := context.WithCancel(w.ctx)
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		_ = wait(request, w.ctx, maxWait+acquireGrace)
		cancel()
	})()
	return w.queue.acquireOnce(request, maxRecords, maxWait)
}

// awaitCapacity waits until handlers can be started and returns how many, or 0 if Work must stop.
// idle reports whether all earlier deliveries have been reported.
func (w *worker) awaitCapacity(ctx context.Context) (free int, idle bool) {
	closing := w.queue.client.closing
	for ctx.Err() == nil && closing.Err() == nil {
		w.mu.Lock()
		free, idle = w.parallel-w.busy, w.unreported == 0
		w.mu.Unlock()
		if free > 0 {
			return free, idle
		}
		select {
		case <-w.changed:
		case <-ctx.Done():
		case <-closing.Done():
		}
	}
	return 0, false
}

func (w *worker) add(busy, unreported int) {
	w.mu.Lock()
	w.busy += busy
	w.unreported += unreported
	w.mu.Unlock()
	if busy < 0 || unreported < 0 {
		wakeUp(w.changed)
	}
}

// startAll starts the handlers for the deliveries of one response.
func (w *worker) startAll(ctx context.Context, deliveries []*Delivery) {
	if i := slices.IndexFunc(deliveries, func(d *Delivery) bool { return d.suspect }); i >= 0 {
		w.runAlone(ctx, deliveries[i], slices.Concat(deliveries[:i], deliveries[i+1:]))
		return
	}
	w.limit -= int64(len(deliveries))
	for _, d := range deliveries {
		w.start(d, ctx.Err() == nil)
	}
}

// start runs the handler for a delivery, or returns the record if attempt is false.
func (w *worker) start(d *Delivery, attempt bool) {
	w.add(1, 1)
	w.handlers.Add(1)
	w.deliveries.Go(func() {
		if !attempt || w.arrivedTooLate(d) {
			w.finish(d, ErrNotAttempted)
			return
		}
		renewer := w.queue.startRenewer(w.ctx, d)
		w.handler.call(renewer.ctx, d, func(result error) {
			renewer.stop()
			w.finish(d, result)
		})
	})
}

// arrivedTooLate reports whether a delivery has lost its lock before its handler could start. That
// takes a response slower than the lock's duration, for example after the process was paused.
func (w *worker) arrivedTooLate(d *Delivery) bool {
	if time.Now().Before(w.queue.leaseOf(d).earliest) {
		return false
	}
	ctx, cancel := context.WithTimeout(w.ctx, d.LockDuration)
	defer cancel()
	err := w.queue.Acknowledge(ctx, Ack{Delivery: d, Type: AckRenew})[0]
	return err != nil && !errors.Is(err, CodeInvalidRequest) // the queue may not allow renewals
}

// finish acknowledges a delivery and reports the result. The next record is taken meanwhile.
func (w *worker) finish(d *Delivery, result error) {
	ack, done := ackFor(d, result), make(chan error, 1)
	pending := &pendingAck{Ack: ack, ctx: w.ctx, done: func(err error) { done <- err }}
	w.queue.submit(pending)
	w.handlers.Done()
	w.add(-1, 0)
	if panicked, ok := errors.AsType[*PanicError](result); ok && w.results == nil {
		log.Printf("troupe: queue %q, %s/%d offset %d: %v\n%s", w.queue.name, d.Topic, d.Partition, d.Offset,
			panicked, panicked.Stack)
	}
	err := <-done
	if w.results == nil {
		w.add(0, -1)
		return
	}
	w.add(1, 0)
	defer w.add(-1, -1)
	w.reporting.Lock()
	defer w.reporting.Unlock()
	w.results(WorkResult{Ack: ack, HandlerErr: result, Err: err, Exhausted: err == nil && pending.exhausts})
}
