package exchange

import "slices"

// Kafka has no error that tells a client to repeat a request later, so its requests wait for the
// memory of their responses. They have their own queues and never hold up a frame: clients that
// all list a large cluster at once, or that do not read, cannot stall producers.
//
// Large responses share three quarters of the budget with fetched records, and those of one client
// may use half of it. They can always use an eighth, even beyond the limit, so that nothing starves
// them, and so that waiting requests whose frames fill the budget do not deadlock.

// Block blocks until granted is closed, or until the request should wait no longer.
type Block func(granted <-chan struct{})

// AwaitRequest reserves n bytes for decoding a request, and reports whether it succeeded.
func (h *Hold) AwaitRequest(n int, block Block) bool {
	b := h.account.budget
	switch {
	case h.Try(n):
		return true
	case n > b.spare/2:
		return h.awaitTurn(&b.responseTurns, n, block)
	}
	return h.awaitTurn(&b.requestTurns, n, block)
}

// AwaitResponse reserves n bytes for a response, and reports whether it succeeded.
func (h *Hold) AwaitResponse(n int, block Block) bool {
	if n <= minResponseBytes {
		return h.AwaitRequest(n, block)
	}
	return h.awaitTurn(&h.account.budget.responseTurns, n, block)
}

// AwaitRecords reserves n bytes for the records of a fetch, or fewer if memory is short. It returns
// how many, which is 0 if it got none.
func (h *Hold) AwaitRecords(n int, block Block) int {
	b, minBytes := h.account.budget, min(n, minRecordsReserve)
	b.mu.Lock()
	plenty := b.admits(h, n) && b.fitsRecords(h, minBytes)
	if plenty {
		h.add(n)
	}
	b.mu.Unlock()
	switch {
	case plenty:
		return n
	case h.awaitTurn(&b.recordTurns, minBytes, block):
		return minBytes
	}
	return 0
}

// awaitTurn waits in q for n bytes. It fails at once if the whole budget is too small.
func (h *Hold) awaitTurn(q *turnQueue, n int, block Block) bool {
	b := h.account.budget
	w := &waiter{hold: h, more: n, granted: make(chan struct{})}
	b.mu.Lock()
	if h.bytes+n > b.limit {
		b.mu.Unlock()
		return false
	}
	if h.responses > 0 && q.take(h, n) == turnTaken { // those in the queue may wait for what it holds
		b.mu.Unlock()
		return true
	}
	q.add(w)
	q.grant()
	b.mu.Unlock()
	if w.isGranted() {
		return true
	}
	b.Short()
	block(w.granted)
	b.mu.Lock()
	defer b.mu.Unlock()
	if w.isGranted() {
		return true
	}
	q.remove(w)
	q.grant()
	return false
}

// turnResult is what happened when a waiter had its turn.
type turnResult uint8

const (
	turnTaken  turnResult = iota // it has its memory
	turnKept                     // it is next, and other clients wait behind it
	turnPassed                   // other clients may go first
)

// takeRequest is the take function of requestTurns. If the budget is full, requests may use half of
// the responses' eighth. The other half lets those requests finish.
func (b *Budget) takeRequest(h *Hold, n int) turnResult {
	switch {
	case b.fits(n), b.fitsSpare(h, n):
	case b.responses+n <= b.spare/2, h.responses > 0 && b.responses+n <= b.spare:
		h.addResponse(n)
	case b.holdsLittle(h, n):
		return turnKept
	default:
		return turnPassed
	}
	h.add(n)
	return turnTaken
}

// takeResponse is the take function of responseTurns.
func (b *Budget) takeResponse(h *Hold, n int) turnResult {
	if own := h.account.responses; own > h.responses && own+n > b.limit/2 {
		return turnPassed
	}
	inShare := b.responses == h.responses || b.responses+b.records+n <= b.recordsLimit()
	switch {
	case inShare && b.admits(h, n), b.responses+n <= b.spare:
	case n > b.spare: // it may never fit
		return turnPassed
	default:
		return turnKept
	}
	h.add(n)
	h.addResponse(n)
	return turnTaken
}

// addResponse changes how many of a hold's bytes count against the responses' share.
func (h *Hold) addResponse(n int) {
	h.responses += n
	h.account.responses += n
	h.account.budget.responses += n
}

// takeRecords is the take function of recordTurns.
func (b *Budget) takeRecords(h *Hold, n int) turnResult {
	switch {
	case b.admits(h, n) && b.fitsRecords(h, n):
		h.fetches = true
		h.add(n)
		return turnTaken
	case b.holdsLittle(h, n):
		return turnKept
	}
	return turnPassed
}

// turnQueue lets clients take turns, and serves the waiters of one client in order of arrival.
// Budget.mu guards it.
type turnQueue struct {
	take     func(h *Hold, n int) turnResult
	accounts []*Account             // the keys of waiters, in the order of their turns
	waiters  map[*Account][]*waiter // no list is empty
	count    int                    // of all waiters
}

func newTurnQueue(take func(*Hold, int) turnResult) turnQueue {
	return turnQueue{take: take, waiters: map[*Account][]*waiter{}}
}

func (q *turnQueue) add(w *waiter) {
	a := w.hold.account
	if len(q.waiters[a]) == 0 {
		q.accounts = append(q.accounts, a)
	}
	q.waiters[a] = append(q.waiters[a], w)
	q.count++
}

func (q *turnQueue) remove(w *waiter) {
	a := w.hold.account
	q.waiters[a] = deleteFirst(q.waiters[a], w)
	q.count--
	if len(q.waiters[a]) == 0 {
		delete(q.waiters, a)
		q.accounts = deleteFirst(q.accounts, a)
	}
}

// grant wakes the waiters that can have their memory now.
func (q *turnQueue) grant() {
	for i := 0; i < len(q.accounts); {
		a := q.accounts[i]
		w := q.waiters[a][0]
		switch q.take(w.hold, w.more) {
		case turnKept:
			return
		case turnPassed:
			i++
		case turnTaken:
			q.accounts = append(deleteFirst(q.accounts, a), a)
			q.remove(w)
			close(w.granted)
		}
	}
}

// deleteFirst removes the first occurrence of v, which must be in s.
func deleteFirst[T comparable](s []T, v T) []T {
	i := slices.Index(s, v)
	return slices.Delete(s, i, i+1)
}
