package actors

import (
	"errors"
	"sync"

	"troupe/partitions"
)

// requestQueue is a bounded queue of requests beside an actor's mailbox. A mailbox is unbounded,
// and drops its messages when the actor stops. This queue rejects requests when it is full, and
// returns the remaining ones when it closes, so no request is lost.
//
// Any goroutine may push. Only the actor may pop.
type requestQueue[T any] struct {
	limit int
	// wake notifies the actor that a request is waiting. It is called at most once between two
	// pops.
	wake func()

	mu     sync.Mutex
	queue  []T
	woken  bool  // wake has been called since the last pop
	unread int   // calls of countUnread since then that found it so
	closed error // the error for new requests; nil while the queue is open
}

// wake notifies an actor of a request in its queue.
type wake struct{ unlogged }

// push queues a request. If it returns an error, the caller must complete the request. The error is
// partitions.ErrThrottled if the queue is full, or the one passed to close.
func (d *requestQueue[T]) push(request T) error { return d.add(request, d.limit, true) }

// pushAlways queues a request even if the queue is full. It is for requests that finish or cancel
// one that was already admitted.
func (d *requestQueue[T]) pushAlways(request T) error { return d.add(request, int(^uint(0)>>1), true) }

var errFull = errors.Join(partitions.ErrThrottled, errors.New("the partition's request queue is full"))

// add queues a request unless limit are queued. Without wake, the request waits until the actor
// pops for another reason.
func (d *requestQueue[T]) add(request T, limit int, wake bool) error {
	d.mu.Lock()
	if d.closed != nil {
		d.mu.Unlock()
		return d.closed
	}
	if len(d.queue) >= limit {
		d.mu.Unlock()
		return errFull
	}
	d.queue = append(d.queue, request)
	first := wake && !d.woken
	d.woken = d.woken || wake
	d.mu.Unlock()
	if first {
		d.wake()
	}
	return nil
}

// pop appends up to limit requests to into, in order of arrival. If more are left, it calls wake
// again.
func (d *requestQueue[T]) pop(into []T, limit int) []T {
	d.mu.Lock()
	n := min(limit, len(d.queue))
	into = append(into, d.queue[:n]...)
	rest := copy(d.queue, d.queue[n:])
	clear(d.queue[rest:])
	d.queue = d.queue[:rest]
	d.woken, d.unread = rest > 0, 0
	d.mu.Unlock()
	if rest > 0 {
		d.wake()
	}
	return into
}

// countUnread returns how many calls in a row, including this one, have found requests waiting without
// a pop in between.
func (d *requestQueue[T]) countUnread() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.woken {
		d.unread++
	}
	return d.unread
}

// close makes the queue reject requests with err, and returns those that are still queued. A second
// call does nothing.
func (d *requestQueue[T]) close(err error) []T {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed != nil {
		return nil
	}
	waiting := d.queue
	d.queue, d.closed = nil, err
	return waiting
}
