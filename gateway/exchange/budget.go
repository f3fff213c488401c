package exchange

import (
	"sync"

	"troupe/partitions"
)

// Budget bounds the memory of the requests of all connections together: frames from their first byte on, and the responses.
//
// A frame waits for room, and its socket is not read meanwhile. A response does not wait, but is refused (THROTTLED). Room goes first to the client
// that holds the least, over all its connections, and within a client to the frame that asked first. So clients get equal shares when the budget is
// short. A client that holds next to nothing gets room even if others have taken everything: enough for a login, a heartbeat or a small request.
//
// A frame takes room step by step, as its bytes come, so announcing a large frame takes nothing from others. But frames that hold a part and wait for
// more could wait for one another for ever. Therefore one frame at a time may exceed the budget and finish. Requests whose batches grow by recompression
// could wait in the same way, and have a reserve for that: see tryReserve. The most that is ever held is limit, spare, the reserve and one frame.
//
// Fetched records may use only a part of the limit: see budget_records.go.
type Budget struct {
	limit int
	spare int    // room beyond limit for clients that hold little
	Short func() // called without the lock when something found no room

	nobody *Account // for holds without an account

	mu        sync.Mutex
	used      int
	reserved  int                 // the part of used that tryReserve has given beyond limit
	records   int                 // the part of used that is for fetched records
	accounts  map[string]*Account // that connections have open
	overdrawn *Hold               // of the frame that may exceed limit; nil: none
	waiting   []*waiter           // frames in the order in which they came
}

// Account is the part of a budget that one client holds, over all its connections.
type Account struct {
	budget *Budget
	name   string
	// budget.mu guards the rest.
	open int // connections that use it
	held int // by all holds of the account
}

// Hold is the part of a budget that one request holds.
type Hold struct {
	account *Account
	frame   *[]byte            // from Frame, until RecycleFrame; only the request's current owner uses it
	leases  []partitions.Lease // of the batches that a fetch has read, until RecycleBatches
	// budget.mu guards the rest.
	bytes    int
	reserved int  // its part of budget.reserved
	records  int  // its part of budget.records
	fetches  bool // set by admitRecords: bytes that are taken or returned since then are for records
}

// waiter is a frame that waits for room.
type waiter struct {
	hold    *Hold
	more    int
	granted chan struct{} // closed when the frame gets its room; budget.mu is held then
}

// Shares of the limit.
const (
	spareShare  = 8  // an eighth more, for clients that hold little
	littleShare = 32 // a client with less than a 32nd holds little; by default that is a whole frame
)

// NewBudget returns a budget of so many bytes.
func NewBudget(limit int) *Budget {
	b := &Budget{limit: limit, spare: limit / spareShare, Short: func() {}, accounts: map[string]*Account{}}
	b.nobody = &Account{budget: b}
	return b
}

// Hold returns an empty hold without an account.
func (b *Budget) Hold() *Hold { return b.nobody.Hold() }

// Account opens a client's account. Connections with the same name share it.
func (b *Budget) Account(name string) *Account {
	b.mu.Lock()
	defer b.mu.Unlock()
	a := b.accounts[name]
	if a == nil {
		a = &Account{budget: b, name: name}
		b.accounts[name] = a
	}
	a.open++
	return a
}

// Close ends a connection's use of the account. Its holds stay valid.
func (a *Account) Close() {
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	a.open--
	if a.open == 0 {
		delete(b.accounts, a.name)
	}
}

// Name returns the name that the account was opened by.
func (a *Account) Name() string { return a.name }

// Hold returns an empty hold.
func (a *Account) Hold() *Hold { return &Hold{account: a} }

// Used returns how many bytes are held.
func (b *Budget) Used() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// Waiting returns how many frames wait for room.
func (b *Budget) Waiting() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.waiting)
}

// Try takes n more bytes if there is room, and no frame of a client that holds as little waits for it.
func (h *Hold) Try(n int) bool {
	b := h.account.budget
	b.mu.Lock()
	there := (b.fits(n) && !b.awaited(h.account) || b.spares(h, n)) && (!h.fetches || b.fitsRecords(h, n))
	if there {
		h.add(n)
	}
	b.mu.Unlock()
	if !there {
		b.Short()
	}
	return there
}

// tryReserve is Try with a fallback to the budget's reserve, which is as large as spare, or one
// batch. It is only for a batch that waits for no other: then the reserve is always returned.
func (h *Hold) tryReserve(n int) bool {
	if h.Try(n) {
		return true
	}
	b := h.account.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.reserved > 0 && b.reserved+n > b.spare {
		return false
	}
	b.reserved += n
	h.reserved += n
	h.add(n)
	return true
}

// Wait waits for its turn and takes n more bytes. It returns false if gone is closed first.
func (h *Hold) Wait(n int, gone <-chan struct{}) bool {
	b := h.account.budget
	b.mu.Lock()
	w := &waiter{hold: h, more: n, granted: make(chan struct{})}
	b.waiting = append(b.waiting, w)
	b.grant()
	b.mu.Unlock()
	select {
	case <-w.granted:
		return true
	case <-gone:
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	select {
	case <-w.granted: // both happened; Release returns the bytes
	default:
		b.drop(w)
		b.grant()
	}
	return false
}

// GiveBack returns n bytes.
func (h *Hold) GiveBack(n int) {
	b := h.account.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	h.add(-n)
	b.grant()
}

// Release returns all bytes. Further calls do nothing.
func (h *Hold) Release() {
	b := h.account.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	h.add(-h.bytes)
	b.reserved -= h.reserved
	h.reserved = 0
	if b.overdrawn == h {
		b.overdrawn = nil
	}
	b.grant()
}

// The caller of the following methods holds the lock.

// add changes the bytes of a hold.
func (h *Hold) add(n int) {
	h.bytes += n
	h.account.held += n
	h.account.budget.used += n
	if h.fetches {
		n = max(n, -h.records) // Release also returns the frame
		h.records += n
		h.account.budget.records += n
	}
}

func (b *Budget) fits(n int) bool { return b.used+n <= b.limit }

// spares tells whether a client that holds little may take n bytes beyond the limit.
func (b *Budget) spares(h *Hold, n int) bool {
	return h.account.held+n <= b.limit/littleShare && b.used+n <= b.limit+b.spare
}

// awaited tells whether a frame waits whose client comes before this one.
func (b *Budget) awaited(a *Account) bool {
	for _, w := range b.waiting {
		if w.hold.account.held <= a.held {
			return true
		}
	}
	return false
}

// next returns the frame whose turn it is, among those that may be given room: the first one of the client that holds the least. nil: none.
func (b *Budget) next(may func(*waiter) bool) *waiter {
	var first *waiter
	for _, w := range b.waiting {
		if (first == nil || w.hold.account.held < first.hold.account.held) && may(w) {
			first = w
		}
	}
	return first
}

// grant gives room to frames in turn. If there is none left and no frame exceeds the budget, it lets the first that has begun do so.
func (b *Budget) grant() {
	for w := b.next(anyWaiter); w != nil && (b.fits(w.more) || b.spares(w.hold, w.more)); w = b.next(anyWaiter) {
		b.give(w)
	}
	begun := b.next(func(w *waiter) bool { return b.overdrawn == w.hold || b.overdrawn == nil && w.hold.bytes > 0 })
	if begun != nil {
		b.overdrawn = begun.hold
		b.give(begun)
	}
}

func anyWaiter(*waiter) bool { return true }

// give gives a waiting frame its room.
func (b *Budget) give(w *waiter) {
	b.drop(w)
	w.hold.add(w.more)
	close(w.granted)
}

// drop removes a frame from the queue.
func (b *Budget) drop(w *waiter) {
	for i := range b.waiting {
		if b.waiting[i] == w {
			b.waiting = append(b.waiting[:i], b.waiting[i+1:]...)
			return
		}
	}
}
