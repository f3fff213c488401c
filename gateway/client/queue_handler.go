package client

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"
)

// A Handler processes one record for [Queue.Work]. Its result becomes the acknowledgement:
//
//   - nil accepts the record.
//   - An error from [Reject] gives the record up.
//   - An error from [RetryAfter] releases the record with the given delay.
//   - [ErrNotAttempted] returns the record without counting the delivery.
//   - Any other error releases the record, which is retried after the queue's back-off.
//
// These errors may be wrapped. The error's text becomes the reason in a dead letter.
//
// If the record's lock is lost, ctx is canceled and [context.Cause] returns an error that wraps
// [ErrLockLost]. Another worker may have the record by then. Stopping Work does not cancel ctx.
type Handler func(ctx context.Context, d *Delivery) error

// ErrNotAttempted is returned by a [Handler] that did not start to process its record, for example
// because the program is shutting down. The record is available again at once, and the delivery
// does not count towards the queue's delivery limit.
var ErrNotAttempted = errors.New("client: record not attempted")

// RetryAfter returns an error with which a [Handler] releases its record for another delivery after
// the given delay, instead of the queue's back-off. The delay is limited to between 1 millisecond
// and 12 hours. The delivery counts towards the queue's delivery limit.
func RetryAfter(delay time.Duration) error { return retryError(max(delay, time.Millisecond)) }

// Reject returns an error with which a [Handler] gives its record up without further deliveries.
// If the queue has a dead-letter topic, the record is written there with the reason.
func Reject(reason string) error { return rejectError(reason) }

type retryError time.Duration

func (e retryError) Error() string { return "retry after " + time.Duration(e).String() }

type rejectError string

func (e rejectError) Error() string { return string(e) }

// A PanicError is the result of a [Handler] that panicked or called [runtime.Goexit].
type PanicError struct {
	Value any    // passed to panic; nil after runtime.Goexit
	Stack []byte // of the handler's goroutine
}

// Error returns the panic's value as text.
func (e *PanicError) Error() string {
	if e.Value == nil {
		return "handler called runtime.Goexit"
	}
	return fmt.Sprintf("handler panicked: %v", e.Value)
}

// call runs the handler and passes its result to done, even if the handler does not return.
func (h Handler) call(ctx context.Context, d *Delivery, done func(error)) {
	var err error
	returned := false
	defer func() {
		if !returned {
			err = &PanicError{Value: recover(), Stack: debug.Stack()}
		}
		done(err)
	}()
	err = h(ctx, d)
	returned = true
}

// ackFor returns the acknowledgement for a handler's result.
func ackFor(d *Delivery, result error) Ack {
	if result == nil {
		return Ack{Delivery: d, Type: AckAccept}
	}
	if errors.Is(result, ErrNotAttempted) {
		return Ack{Delivery: d, Type: AckReturn}
	}
	if _, ok := errors.AsType[rejectError](result); ok {
		return Ack{Delivery: d, Type: AckReject, Reason: result.Error()}
	}
	delay, _ := errors.AsType[retryError](result)
	return Ack{Delivery: d, Type: AckRelease, Delay: time.Duration(delay), Reason: result.Error()}
}
