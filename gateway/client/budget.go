package client

import (
	"context"
	"sync"
	"sync/atomic"
)

// budget limits the bytes of undelivered records. While bytes are free, reserving them takes no
// lock.
type budget struct {
	limit   int64
	used    atomic.Int64 // at most limit, unless a single record is larger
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

// take blocks until it has reserved n bytes. If open batches hold the bytes that it needs, it calls
// flush to have them sent.
func (b *budget) take(ctx, closing context.Context, n int64, flush func()) error {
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
		if b.needsFlush() {
			flush()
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

// close records that a batch of n bytes was closed.
func (b *budget) close(n int64) { b.closed.Add(n) }

// release frees n bytes, of which closed were counted by close.
func (b *budget) release(n, closed int64) {
	b.used.Add(-n)
	b.closed.Add(-closed) // before the waiting callers wake up and read it
	if b.waiting.Load() > 0 {
		b.mu.Lock()
		close(b.freed)
		b.freed = make(chan struct{})
		b.mu.Unlock()
	}
}

// needsFlush reports whether open batches should be sent early to free bytes: a caller is waiting,
// and open batches hold more than half of the budget or bytes that the callers need. Otherwise the
// closed batches will free enough, and an early flush would only give the broker the same work for
// fewer records.
func (b *budget) needsFlush() bool {
	waiting, closed := b.waiting.Load(), b.closed.Load() // load closed before used, so that open bytes are never overestimated
	return waiting > 0 && b.used.Load()-closed+max(waiting, b.limit/2) > b.limit
}
