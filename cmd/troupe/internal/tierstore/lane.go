package tierstore

import (
	"context"
	"sync/atomic"
	"time"
)

// laneWidth is how many calls of one kind run at a time.
const laneWidth = 8

// lane limits concurrent calls.
//
// While the store hangs, a queue of thousands of partitions would take hours to time out. So a call
// that has waited for longer than maxWait takes the error of the previous call, if that failed.
type lane struct {
	slots   chan struct{}
	maxWait time.Duration
	failure atomic.Pointer[error] // of the call that ended last; nil if it succeeded
}

func newLane(maxWait time.Duration) *lane {
	return &lane{slots: make(chan struct{}, laneWidth), maxWait: maxWait}
}

func (l *lane) run(ctx context.Context, call func() error) error {
	queued := time.Now()
	select {
	case l.slots <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-l.slots }()
	if failure := l.failure.Load(); failure != nil && time.Since(queued) > l.maxWait {
		return *failure
	}
	err := call()
	if err != nil {
		l.failure.Store(&err)
	} else {
		l.failure.Store(nil)
	}
	return err
}
