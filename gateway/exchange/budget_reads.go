package exchange

// The hold of a fetch becomes bulk when it has to wait for a large batch: see budget_lanes.go and fetch_turn.go.

// enqueueRead makes h bulk, and reserves n more bytes. It returns nil if they were free. Otherwise wake is called,
// under the budget's lock, if the waiter gets them before it leaves.
func (h *Hold) enqueueRead(port any, n int, wake func()) *waiter {
	b := h.account.budget
	b.mu.Lock()
	if h.bulk == nil {
		b.bulk += h.bytes
	}
	h.Expect(port, n)
	w := b.enqueue(h, n)
	w.wake = wake
	granted := w.isGranted()
	b.mu.Unlock()
	if granted {
		return nil
	}
	b.Short()
	return w
}

// endBulk makes h an ordinary hold again, so that the next large request may overdraw.
func (h *Hold) endBulk() {
	b := h.account.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	b.bulk -= h.bytes
	h.bulk = nil
	if b.overdrawn == h {
		b.overdrawn = nil
	}
	b.grant()
}
