package exchange

import (
	"math/bits"
	"slices"
)

// Frames, HTTP bodies and fetches of large batches wait for memory in lanes. Large ones are bulk, and have a lane for
// each client, port and doubling of their size.
// Lanes take turns, so a crowd of one kind of request does not starve another kind.
//
// Bulk is read in steps and waits with what it has, so it would fill any budget. Therefore:
//
//   - All bulk may use half of the budget, and bulk that waits for room in that half holds up no other request.
//   - One request at a time is overdrawn: it gets whatever it needs to finish. What bulk then holds beyond its
//     half is not taken from other requests.

// laneKey identifies a lane. The small frames of a client have only an account.
type laneKey struct {
	account *Account
	port    any
	class   int // the bits in the size of a request
}

// memoryLane has waiters that are served in order: first those that hold memory, and then by arrival.
type memoryLane struct {
	key     laneKey
	waiters []*waiter // never empty
}

// BulkLimit returns how much memory bulk may use, apart from the overdrawn request.
func (b *Budget) BulkLimit() int { return b.limit / 2 }

// Expect marks an empty hold as bulk: it is for a request of n bytes, which arrives at a port. Any comparable
// value may stand for that. The client must have sent a part of the request before the hold waits, because it may
// then be overdrawn at once.
func (h *Hold) Expect(port any, n int) { h.bulk = &laneKey{h.account, port, bits.Len(uint(n))} }

// leave ends the wait in a lane, and reports whether the waiter has its memory.
func (w *waiter) leave() bool {
	b := w.hold.account.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if w.isGranted() {
		return true
	}
	b.drop(w)
	b.grant()
	return false
}

// The caller of the following methods holds the lock.

func (h *Hold) laneKey() laneKey {
	if h.bulk != nil {
		return *h.bulk
	}
	return laneKey{account: h.account}
}

// laneOf returns the index of the lane in which h waits, or -1 if that is empty.
func (b *Budget) laneOf(h *Hold) int {
	key := h.laneKey()
	return slices.IndexFunc(b.lanes, func(l *memoryLane) bool { return l.key == key })
}

// inShare reports whether h may have n more bytes as soon as the budget has them.
func (b *Budget) inShare(h *Hold, n int) bool {
	if h.fetches && !b.fitsRecords(h, n) {
		return false
	}
	return h.bulk == nil || b.bulk+n <= b.BulkLimit() || h.account != b.bodies && b.holdsLittle(h, n)
}

// bulkExcess returns what bulk holds beyond its share.
func (b *Budget) bulkExcess() int { return max(b.bulk-b.BulkLimit(), 0) }

// enqueue returns a waiter for n bytes, which may have them already.
func (b *Budget) enqueue(h *Hold, n int) *waiter {
	w := &waiter{hold: h, more: n, granted: make(chan struct{})}
	if b.overdrawn == h {
		h.add(n)
		close(w.granted)
		return w
	}
	i := b.laneOf(h)
	if i < 0 {
		i, b.lanes = len(b.lanes), append(b.lanes, &memoryLane{key: h.laneKey()})
	}
	l, at := b.lanes[i], 0
	for at < len(l.waiters) && (h.bytes == 0 || l.waiters[at].hold.bytes > 0) {
		at++
	}
	l.waiters = slices.Insert(l.waiters, at, w)
	b.waiting++
	b.grant()
	return w
}

// hasWaiterBefore reports whether a frame or body waits for the memory that h wants, and has priority.
func (b *Budget) hasWaiterBefore(h *Hold) bool {
	for _, l := range b.lanes {
		if w := l.waiters[0]; l.key.account.held <= h.account.held && b.inShare(w.hold, w.more) {
			return true
		}
	}
	return false
}

// next returns the first waiter within its share, of the client that holds the least, or nil.
func (b *Budget) next() (first *waiter) {
	for _, l := range b.lanes {
		if w := l.waiters[0]; (first == nil || l.key.account.held < first.hold.account.held) && b.inShare(w.hold, w.more) {
			first = w
		}
	}
	return first
}

// grantLanes gives memory to waiters in priority order. When it runs out, the next lane may overdraw.
func (b *Budget) grantLanes() {
	for w := b.next(); w != nil && (b.fits(w.more) || b.fitsSpare(w.hold, w.more)); w = b.next() {
		b.give(w)
	}
	if w := b.nextOverdraft(); w != nil {
		b.overdrawn = w.hold
		key := w.hold.laneKey()
		b.overdrafts = slices.DeleteFunc(b.overdrafts, func(k laneKey) bool { return k == key })
		b.overdrafts = append(b.overdrafts[max(len(b.overdrafts)+1-maxOverdrafts, 0):], key)
		b.give(w)
		b.grantLanes() // for those behind it
	}
}

// maxOverdrafts bounds Budget.overdrafts.
const maxOverdrafts = 64

// nextOverdraft returns the waiter that may overdraw now, or nil. It is from the lane whose last overdraft is the
// oldest. A lane's place in the order would not do: it loses that with each small step, and when its waiters time out.
func (b *Budget) nextOverdraft() (next *waiter) {
	if b.overdrawn != nil {
		return nil
	}
	oldest := maxOverdrafts
	for _, l := range b.lanes {
		if w, i := l.waiters[0], slices.Index(b.overdrafts, l.key); i < oldest && (w.hold.bytes > 0 || w.hold.bulk != nil) {
			next, oldest = w, i
		}
	}
	return next
}

// give reserves a waiter's memory, wakes it, and ends its lane's turn.
func (b *Budget) give(w *waiter) {
	i := b.laneOf(w.hold)
	l := b.lanes[i]
	b.lanes = append(slices.Delete(b.lanes, i, i+1), l)
	b.drop(w)
	w.hold.add(w.more)
	close(w.granted)
	if w.wake != nil {
		w.wake()
	}
}

// drop removes a waiter from its lane.
func (b *Budget) drop(w *waiter) {
	i := b.laneOf(w.hold)
	l := b.lanes[i]
	if l.waiters = deleteFirst(l.waiters, w); len(l.waiters) == 0 {
		b.lanes = slices.Delete(b.lanes, i, i+1)
	}
	b.waiting--
}
