package exchange

import (
	"fmt"
	"sync"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// Backlog delays those requests of a connection that name something missing from this broker's
// catalog, or that the client's ACLs do not allow. They wait until the catalog is at least as new
// as the cluster's was when they arrived. Later requests wait behind them, so that none overtakes
// them. A request also waits until the earlier ones that its Ordering names have finished. Usually
// the backlog is empty.
//
// Invariants: while it is occupied, at most one goroutine executes the waiting requests, in order,
// in proceed. If none does, the first request waits for a catalog refresh, or blocked is set. Only
// the goroutine that reads requests sets occupied.
type Backlog struct {
	broker CatalogReader
	run    func(func()) // runs work that would block a broker completion

	mu          sync.Mutex
	occupied    bool
	closed      bool // requests no longer wait for the catalog
	queue       []waiting
	lastRefresh int // number of the last refresh that was requested
	awaited     int // number of the refresh that the first request waits for, or 0
	covered     int // how many requests were queued when that refresh was requested

	unfinished unfinished
	blocked    bool // the first request waits for unfinished ones
}

// NewBacklog returns an empty backlog.
func NewBacklog(broker Broker, run func(func())) *Backlog { return &Backlog{broker: broker, run: run} }

// Waiting is a request that may have to wait.
type Waiting struct {
	Ordering Ordering
	// Knows reports whether a catalog has everything that the request names, and the ACLs for it.
	Knows func(*catalog.State) bool
	// CarryOut executes the request. staleErr is the error of the refresh that the request waited
	// for, so state may be older than the request. It is nil if the refresh succeeded or none was
	// needed.
	CarryOut func(state *catalog.State, staleErr error)
}

// waiting is a request in the queue.
type waiting struct {
	Waiting
	refreshed bool  // a refresh has ended since the request arrived, so it need not wait
	staleErr  error // the error of that refresh
}

// TryBegin reports whether a request may be executed at once. If not, the caller must Add it.
// Either way, Finish must be called when the request has taken effect.
func (b *Backlog) TryBegin(o Ordering) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.occupied || b.unfinished.has(o.After) {
		return false
	}
	b.unfinished.add(o.Is, 1)
	return true
}

// Finish records that a request with this Ordering.Is has finished, and resumes those waiting for
// it.
func (b *Backlog) Finish(is Effects) {
	if is == 0 {
		return
	}
	b.mu.Lock()
	b.unfinished.add(is, -1)
	due := b.blocked && !b.unfinished.has(b.queue[0].Ordering.After)
	if due {
		b.blocked = false
	}
	b.mu.Unlock()
	if due {
		b.run(b.proceed)
	}
}

// Add queues a request. It may be executed before Add returns.
func (b *Backlog) Add(w Waiting) {
	b.mu.Lock()
	first := !b.occupied
	b.occupied = true
	b.queue = append(b.queue, waiting{Waiting: w})
	b.mu.Unlock()
	if first {
		b.proceed()
	}
}

// proceed executes requests until the first one has to wait, or none is left.
func (b *Backlog) proceed() {
	for {
		b.mu.Lock()
		if len(b.queue) == 0 {
			b.queue = nil
			b.occupied = false
			b.mu.Unlock()
			return
		}
		w, state := b.queue[0], b.broker.Catalog()
		b.blocked = b.unfinished.has(w.Ordering.After)
		if b.blocked {
			b.mu.Unlock()
			return
		}
		if !w.refreshed && !w.Knows(state) {
			if number, send := b.await(); send {
				b.mu.Unlock()
				b.broker.Refresh(func(err error) { b.refreshed(number, err) })
				return
			}
			w = b.queue[0]
		}
		b.queue[0] = waiting{}
		b.queue = b.queue[1:]
		b.unfinished.add(w.Ordering.Is, 1)
		b.mu.Unlock()
		w.CarryOut(state, w.staleErr)
	}
}

// errClosedWhileWaiting is the staleErr of requests that are still waiting when the connection
// closes.
var errClosedWhileWaiting = fmt.Errorf("%w: the connection closed while waiting for a metadata refresh", partitions.ErrNotReady)

// await makes the queue wait for another refresh. If send is true, the caller must request it from
// the broker. After Close nothing waits. The caller holds mu.
func (b *Backlog) await() (number int, send bool) {
	b.covered = len(b.queue)
	if b.closed {
		b.settle(errClosedWhileWaiting)
		return 0, false
	}
	b.lastRefresh++
	b.awaited = b.lastRefresh
	return b.awaited, true
}

// settle records the result of a refresh in the requests that it covers. The caller holds mu.
func (b *Backlog) settle(err error) {
	for i := range b.queue[:b.covered] {
		if w := &b.queue[i]; !w.refreshed {
			w.refreshed, w.staleErr = true, err
		}
	}
	b.awaited, b.covered = 0, 0
}

// refreshed continues after a refresh, unless the queue no longer waits for it.
func (b *Backlog) refreshed(number int, err error) {
	b.mu.Lock()
	due := number != 0 && b.awaited == number
	if due {
		b.settle(err)
	}
	b.mu.Unlock()
	if due {
		b.run(b.proceed)
	}
}

// Close ends all waits for the catalog. Waiting requests are executed with the current catalog, and
// later ones do not wait. It may be called at any time, more than once.
func (b *Backlog) Close() {
	b.mu.Lock()
	b.closed = true
	awaited := b.awaited
	b.mu.Unlock()
	b.refreshed(awaited, errClosedWhileWaiting)
}
