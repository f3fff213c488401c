package client

import (
	"context"
	"sync"
	"sync/atomic"
)

// budget bounds the bytes of records that are not delivered yet. As long as there is room, taking some is one atomic step.
type budget struct {
	limit   int64
	used    atomic.Int64 // at most limit, or one record
	closed  atomic.Int64 // the part of used in closed batches, which are being sent
	waiting atomic.Int64 // bytes that callers of take wait for

	mu    sync.Mutex
	freed chan struct{} // closed and replaced when bytes were released while a caller waited
}

func newBudget(limit int64) *budget { return &budget{limit: limit, freed: make(chan struct{})} }

func (b *budget) try(n int64) bool {
	for {
		used := b.used.Load()
		if used > 0 && used+n > b.limit {
			return false
		}
		if b.used.CompareAndSwap(used, used+n) {
			return true
		}
	}
}

// take waits for room. If open batches hold the bytes that it needs, it calls hurry, which sends them.
func (b *budget) take(ctx, closing context.Context, n int64, hurry func()) error {
	if b.try(n) {
		return nil
	}
	b.waiting.Add(n)
	defer b.waiting.Add(-n)
	for {
		b.mu.Lock()
		freed := b.freed
		b.mu.Unlock()
		if b.try(n) {
			return nil
		}
		if b.short() {
			hurry()
		}
		select {
		case <-freed:
		case <-ctx.Done():
			return ctx.Err()
		case <-closing.Done():
			return ErrClosed
		}
	}
}

// close notes that a batch of so many bytes takes no more records.
func (b *budget) close(n int64) { b.closed.Add(n) }

// release returns n bytes. closed is the part of them that close has counted.
func (b *budget) release(n, closed int64) {
	b.used.Add(-n)
	b.closed.Add(-closed) // before waiting callers wake up and look at it
	if b.waiting.Load() > 0 {
		b.mu.Lock()
		close(b.freed)
		b.freed = make(chan struct{})
		b.mu.Unlock()
	}
}

// short tells whether open batches should be sent early to make room: they hold half of the budget, or more than callers can do without. Otherwise
// closed batches make the room, and sending open ones early would only give the broker as much work for fewer records.
func (b *budget) short() bool {
	waiting, closed := b.waiting.Load(), b.closed.Load() // closed before used: together they never tell of more open bytes than there were
	return waiting > 0 && b.used.Load()-closed+max(waiting, b.limit/2) > b.limit
}
