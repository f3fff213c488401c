package exchange

import (
	"sync"

	"troupe/partitions"
)

// Budget bounds the memory that the requests of all connections use, on every port: frames and HTTP
// bodies from their first byte on, and responses.
//
// A frame waits for memory, and its socket is not read meanwhile. A native request without memory
// for its response fails with THROTTLED; a Kafka request waits: see budget_turns.go. Memory goes
// first to the client that holds the least over all its connections, and within a client to its
// lanes in turn. So clients get equal shares when memory is short. A client that holds almost
// nothing gets memory even if others have taken all of it: enough for a login, a heartbeat or a
// small request.
//
// A frame reserves memory in steps as its bytes arrive, so announcing a large frame takes nothing
// from others. But partly read frames could then deadlock, each waiting for more. Therefore one
// frame at a time may exceed the budget and finish. Requests whose batches grow by recompression
// could deadlock in the same way, and have a reserve for that: see tryReserve. The total never
// exceeds limit plus spare, the reserve, the eighth that responses can always use, and one
// frame, body or large batch. TryResponse may add an eighth to each frame.
//
// Fetched records may use only a part of the limit, and so may large requests: see
// budget_records.go and budget_lanes.go.
type Budget struct {
	limit int
	spare int    // bytes beyond limit for clients that hold little
	Short func() // called without the lock when a reservation fails
	// AwaitHeap is called by MakeRoom, and may block until the heap has room for n bytes. It may be nil.
	AwaitHeap func(n int)

	anonymous *Account // for holds without an account
	bodies    *Account // for the bodies of all HTTP requests

	mu         sync.Mutex
	used       int
	reserved   int                 // the part of used that tryReserve has given beyond limit
	records    int                 // the part of used that is for fetched records
	responses  int                 // the part of used that counts against the responses' share
	accounts   map[string]*Account // those that some connection has open
	overdrawn  *Hold               // of the frame that may exceed limit, or nil
	overdrafts []laneKey           // the lanes that have overdrawn, the latest last
	bulk       int                 // the part of used that is for large frames, bodies and batches
	lanes      []*memoryLane       // in the order of their turns
	waiting    int                 // the waiters in lanes

	requestTurns, responseTurns, recordTurns turnQueue
}

// Account is the part of a budget that one client holds, over all its connections.
type Account struct {
	budget *Budget
	name   string
	// budget.mu guards the rest.
	open      int // connections that use it
	held      int // by all holds of the account
	responses int // its part of budget.responses
}

// Hold is the part of a budget that one request holds.
type Hold struct {
	account *Account
	frame   *[]byte            // from Frame, until RecycleFrame; only the request's current owner uses it
	leases  []partitions.Lease // of the batches that a fetch has read, until RecycleBatches
	bulk    *laneKey           // see Expect; nil for other holds
	crowded bool               // bulk or frames were waiting at admitRecords
	nested  bool               // see Nested
	// budget.mu guards the rest.
	bytes     int
	reserved  int  // its part of budget.reserved
	records   int  // its part of budget.records
	responses int  // its part of budget.responses
	fetches   bool // once set, bytes that are taken or returned are for records
}

// waiter is a frame or a request that waits for memory.
type waiter struct {
	hold    *Hold
	more    int
	granted chan struct{} // closed, under budget.mu, when it gets its memory
	wake    func()        // if set, it is then called too, under budget.mu
}

func (w *waiter) isGranted() bool {
	select {
	case <-w.granted:
		return true
	default:
		return false
	}
}

// Shares of the limit.
const (
	spareShare       = 8    // an eighth more, for clients that hold little
	smallClientShare = 32   // a client with less than a 32nd holds little; by default that is a whole frame
	tinyRequestShare = 2048 // while large requests hold memory, such a small one may use half of that eighth
)

// NewBudget returns a budget of limit bytes.
func NewBudget(limit int) *Budget {
	b := &Budget{limit: limit, spare: limit / spareShare, Short: func() {}, accounts: map[string]*Account{}}
	b.anonymous, b.bodies = &Account{budget: b}, &Account{budget: b}
	b.requestTurns = newTurnQueue(b.takeRequest)
	b.responseTurns, b.recordTurns = newTurnQueue(b.takeResponse), newTurnQueue(b.takeRecords)
	return b
}

// Hold returns an empty hold without an account.
func (b *Budget) Hold() *Hold { return b.anonymous.Hold() }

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

// LargeAllocation is the size up to which MakeRoom does nothing.
const LargeAllocation = 1 << 20

// MakeRoom precedes an allocation of n reserved bytes, by a goroutine that may block. The budget does not count
// garbage, and large buffers can outrun the collector.
func (b *Budget) MakeRoom(n int) {
	if n > LargeAllocation && b.AwaitHeap != nil {
		b.AwaitHeap(n)
	}
}

// CopyBytes returns what a frame of n bytes reserves for the two copies of its batch: Raft's entry, and the bytes that
// are written to the log. Those of ordinary batches are pooled.
func CopyBytes(n int) int {
	if n <= ordinaryBatchBytes {
		return 0
	}
	return 2 * n
}

// Waiting returns how many frames and requests are waiting for memory.
func (b *Budget) Waiting() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.waiting + b.requestTurns.count + b.responseTurns.count + b.recordTurns.count
}

// TryFrame is Try for the bytes of a frame that is being read.
func (h *Hold) TryFrame(n int) bool {
	if h.bulk == nil {
		return h.Try(n)
	}
	b := h.account.budget
	b.mu.Lock()
	ok := b.inShare(h, n) && b.laneOf(h) < 0 && h.admitted(n)
	if ok {
		h.add(n)
	}
	b.mu.Unlock()
	if !ok {
		b.Short()
	}
	return ok
}

// Try reserves n more bytes without waiting, and reports whether it succeeded. Waiting frames of
// clients that hold no more than this one have priority.
func (h *Hold) Try(n int) bool { return h.try(n, false) }

// TryResponse is Try for the response to a frame that was read. One that is small beside the frame is never
// refused: while other frames wait, every large request would be read and then rejected, again and again.
func (h *Hold) TryResponse(n int) bool { return h.try(n, true) }

func (h *Hold) try(n int, response bool) bool {
	b := h.account.budget
	b.mu.Lock()
	ok := response && n <= h.bytes/spareShare || h.admitted(n)
	if ok {
		h.add(n)
	}
	b.mu.Unlock()
	if !ok {
		b.Short()
	}
	return ok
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

// Wait blocks until it has reserved n more bytes. It returns false if cancel is closed first.
func (h *Hold) Wait(n int, cancel <-chan struct{}) bool {
	b := h.account.budget
	b.mu.Lock()
	w := b.enqueue(h, n)
	b.mu.Unlock()
	select {
	case <-w.granted:
		return true
	case <-cancel:
	}
	w.leave() // if it was granted too, Release returns the bytes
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
	h.addResponse(-h.responses)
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
	if h.bulk != nil {
		h.account.budget.bulk += n
	}
	if h.fetches {
		n = max(n, -h.records) // Release also returns the frame
		h.records += n
		h.account.budget.records += n
	}
}

func (b *Budget) fits(n int) bool { return b.used-b.bulkExcess()+n <= b.limit }

// admitted reports whether Try may take n bytes.
func (h *Hold) admitted(n int) bool {
	b := h.account.budget
	return (h.nested || b.admits(h, n)) && (!h.fetches || b.fitsRecords(h, n))
}

// admits reports whether h may take n bytes without overtaking a frame.
func (b *Budget) admits(h *Hold, n int) bool {
	return b.fits(n) && !b.hasWaiterBefore(h) || b.fitsSpare(h, n)
}

// holdsLittle reports whether h's client would hold little with n more bytes.
func (b *Budget) holdsLittle(h *Hold, n int) bool {
	return h.account.held+n <= b.limit/smallClientShare
}

// fitsSpare reports whether h or its client holds so little that it may take n bytes beyond the limit.
func (b *Budget) fitsSpare(h *Hold, n int) bool {
	beyond := b.used - b.bulkExcess() - min(b.responses, b.spare) + n - b.limit
	tiny := h.bulk == nil && h.bytes+n <= b.limit/tinyRequestShare && b.bulk > 0
	return b.holdsLittle(h, n) && beyond <= b.spare || tiny && beyond <= b.spare/2
}

// grant gives memory to those that wait. Requests that were read go before frames, and large responses after them.
func (b *Budget) grant() {
	b.requestTurns.grant()
	b.grantLanes()
	b.responseTurns.grant()
	b.recordTurns.grant()
}
