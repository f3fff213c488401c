package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// renewalsPerLock is how often a lock is renewed within its duration. It leaves two thirds of the
// duration for retries.
const renewalsPerLock = 3

// A renewer renews the lock of one delivery while its handler runs, and cancels the handler's
// context when the lock is lost.
type renewer struct {
	queue    *Queue
	delivery *Delivery
	ctx      context.Context // the handler's
	cancel   context.CancelCauseFunc

	mu    sync.Mutex
	timer *time.Timer
	// waiting is set while a renewal is outstanding, and permanently once one has failed. The timer
	// then runs until the lock expires, and otherwise until the next renewal.
	waiting bool
}

func (q *Queue) startRenewer(parent context.Context, d *Delivery) *renewer {
	r := &renewer{queue: q, delivery: d}
	r.ctx, r.cancel = context.WithCancelCause(parent)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.timer = time.AfterFunc(q.leaseOf(d).duration/renewalsPerLock, r.tick)
	return r
}

// stop ends the renewals and cancels the handler's context.
func (r *renewer) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cancel(nil)
	r.timer.Stop()
}

func (r *renewer) tick() {
	if r.due() {
		r.queue.submit(&pendingAck{Ack: Ack{Delivery: r.delivery, Type: AckRenew}, ctx: r.ctx, done: r.renewed})
	}
}

// due reports whether a renewal must be sent. It cancels the handler if the lock has expired.
func (r *renewer) due() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return false
	}
	left := time.Until(r.queue.leaseOf(r.delivery).latest)
	if left <= 0 {
		r.cancel(fmt.Errorf("%w: the lock expired before it could be renewed", ErrLockLost))
		return false
	}
	r.timer.Reset(left)
	due := !r.waiting
	r.waiting = true
	return due
}

// renewed handles the final result of a renewal. Errors other than a lost lock leave the handler
// running until the lock expires: the queue may not allow renewals, for example.
func (r *renewer) renewed(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.ctx.Err() != nil:
	case err == nil:
		r.waiting = false
		r.timer.Reset(r.queue.leaseOf(r.delivery).duration / renewalsPerLock)
	case errors.Is(err, ErrLockLost):
		r.cancel(err)
	}
}
