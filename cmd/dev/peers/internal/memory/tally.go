package memory

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"troupe/gateway/tools/task"
)

// retryPause is the wait after a retriable error. It equals the usual Retry-After.
const retryPause = time.Second

var (
	// errRetriable marks an error that an overloaded broker may cause.
	errRetriable = errors.New("retriable")
	// errEmpty is a response without records. It is neither progress nor a refusal.
	errEmpty = errors.New("no records")
)

func retriable(err error) error { return fmt.Errorf("%w: %w", errRetriable, err) }

// A step is one request of a client. It returns nil only if records were written or received.
type step func(ctx context.Context) error

// A connector returns the step of client n. What it opens must be closed when ctx ends, or by the step.
type connector func(ctx context.Context, b *broker, n int) (step, error)

// tally counts the outcomes of one load's requests.
type tally struct {
	load    string
	decided chan struct{} // closed at the first success or failure
	decide  func()

	mu            sync.Mutex
	done, retried int
	lastRetried   error
	failure       error // the first error that is not retriable
	starved       bool  // it had no success while all loads ran
}

func newTally(load string) *tally {
	decided := make(chan struct{})
	return &tally{load: load, decided: decided, decide: sync.OnceFunc(func() { close(decided) })}
}

// run repeats the step of client n until it fails for good or ctx ends.
func (t *tally) run(ctx context.Context, b *broker, connect connector, n int) {
	next, err := connect(ctx, b, n)
	if err != nil {
		t.count(err)
		return
	}
	for {
		err := next(ctx)
		if ctx.Err() != nil || !t.count(err) {
			return
		}
		if errors.Is(err, errRetriable) && task.Sleep(ctx, retryPause) != nil {
			return
		}
	}
}

// count records an outcome, and reports whether the client may continue.
func (t *tally) count(err error) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case err == nil:
		t.done++
		t.decide()
	case errors.Is(err, errEmpty):
	case errors.Is(err, errRetriable):
		t.retried, t.lastRetried = t.retried+1, err
	default:
		if t.failure == nil {
			t.failure = err
		}
		t.decide()
		return false
	}
	return true
}

func (t *tally) markStarved() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.starved = t.done == 0
}

// problem returns why the load fails the check, or nil. Its clients must have ended.
func (t *tally) problem() error {
	switch {
	case t.failure != nil:
		return fmt.Errorf("%s: %w", t.load, t.failure)
	case t.done == 0 && t.retried > 0:
		return fmt.Errorf("%s made no progress; the last of %d errors was %w", t.load, t.retried, t.lastRetried)
	case t.done == 0:
		return fmt.Errorf("%s made no progress", t.load)
	}
	return nil
}
