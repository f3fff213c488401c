package exchange

// The body of an HTTP request waits for memory as a frame does, and takes its turn to exceed the budget. With its
// parsed records it can be many times as large as on the wire, so two more rules keep it from starving other ports:
//
//   - All bodies share one account, which may use half of the budget.
//   - What the one overdrawn body holds beyond that half is not taken from other clients.
//
// A body is served by native requests, which need memory too. They never wait for it: see Nested.

// BodyLimit returns how much memory the bodies of HTTP requests may use, apart from one.
func (b *Budget) BodyLimit() int { return b.limit / 2 }

// Limit returns the size of the budget.
func (b *Budget) Limit() int { return b.limit }

// Body returns an empty hold for the body of an HTTP request. It grows with AwaitBody.
func (b *Budget) Body() *Hold { return b.bodies.Hold() }

// AwaitBody reserves n more bytes for a body, and reports whether it succeeded.
func (h *Hold) AwaitBody(n int, block Block) bool {
	b := h.account.budget
	w := &waiter{hold: h, more: n, granted: make(chan struct{})}
	b.mu.Lock()
	b.waiting = append(b.waiting, w)
	b.grant()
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
	b.drop(w)
	b.grant()
	return false
}

// Nested returns an empty hold for a request that serves h's body, and has a small response. Try does not fail for
// it, because the memory that is missing might be h's own, or that of bodies that wait for h.
func (h *Hold) Nested() *Hold { return &Hold{account: h.account.budget.anonymous, nested: true} }

// inShare reports whether a waiter may have memory as soon as the budget has some. The caller holds the lock.
func (b *Budget) inShare(w *waiter) bool {
	return w.hold.account != b.bodies || b.bodies.held == 0 || b.bodies.held+w.more <= b.BodyLimit()
}

// bodyExcess returns what the bodies hold beyond their share. The caller holds the lock.
func (b *Budget) bodyExcess() int { return max(b.bodies.held-b.BodyLimit(), 0) }
