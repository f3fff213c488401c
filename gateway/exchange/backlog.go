package exchange

import (
	"fmt"
	"sync"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// Backlog holds back requests of a conversation that name something that this broker's catalog does not have, or that its client has no right to.
// They wait until the catalog is known to be as new as the cluster's was when they came. Later requests wait behind them, so that nothing overtakes
// them. It also holds back a request until the earlier ones that its Ordering names have finished.
// Mostly the backlog is empty.
//
// Invariants: while it is occupied, one goroutine at a time carries out the waiting requests in order, in proceed. If there is none, the first
// request in the queue waits for a refresh of the catalog, or blocked is set. Only the goroutine that takes requests makes it occupied.
type Backlog struct {
	broker CatalogReader
	run    func(func()) // runs work that would hold up a completion of the broker

	mu       sync.Mutex
	occupied bool
	closed   bool // requests no longer wait for the catalog
	queue    []waiting
	asked    int // number of the last refresh
	awaited  int // number of the refresh that the first request waits for; 0: none
	covered  int // how many requests came before that refresh was asked for

	unfinished unfinished
	blocked    bool // the first request waits for unfinished ones
}

// NewBacklog returns an empty backlog.
func NewBacklog(broker Broker, run func(func())) *Backlog { return &Backlog{broker: broker, run: run} }

// Waiting is a request that may have to wait.
type Waiting struct {
	Ordering Ordering
	// Knows tells whether a state of the catalog has all that the request names, and the rights for it.
	Knows func(*catalog.State) bool
	// CarryOut carries the request out. doubt is the reason why state may be older than the request; nil if it is not, or has all that the request
	// names.
	CarryOut func(state *catalog.State, doubt error)
}

// waiting is a request in the queue.
type waiting struct {
	Waiting
	sure  bool  // a refresh has come since, so the request need not wait
	doubt error // the error of that refresh
}

// TryBegin reports whether a request may be carried out at once. If not, the caller must Add it.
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

// Finish lets the requests go on that wait for one with this Ordering.Is.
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

// Add makes a request wait, if it must. It may be carried out before Add returns.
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

// proceed carries out requests until the first one has to wait, or none is left.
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
		if !w.sure && !w.Knows(state) {
			if number, asks := b.await(); asks {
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
		w.CarryOut(state, w.doubt)
	}
}

// errLeft is the doubt of requests that still wait when the conversation ends.
var errLeft = fmt.Errorf("%w: the connection closed while waiting for a metadata refresh", partitions.ErrNotReady)

// await makes the queue wait for another refresh. asks says that the caller must ask the broker for it. After Close nothing waits. The caller holds
// mu.
func (b *Backlog) await() (number int, asks bool) {
	b.covered = len(b.queue)
	if b.closed {
		b.settle(errLeft)
		return 0, false
	}
	b.asked++
	b.awaited = b.asked
	return b.awaited, true
}

// settle gives the requests that a refresh covers its outcome. The caller holds mu.
func (b *Backlog) settle(err error) {
	for i := range b.queue[:b.covered] {
		if w := &b.queue[i]; !w.sure {
			w.sure, w.doubt = true, err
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

// Close ends all waits for the catalog. The requests are carried out with the catalog as it is known, and later ones do not wait. It may be called at any time, more
// than once.
func (b *Backlog) Close() {
	b.mu.Lock()
	b.closed = true
	awaited := b.awaited
	b.mu.Unlock()
	b.refreshed(awaited, errLeft)
}
