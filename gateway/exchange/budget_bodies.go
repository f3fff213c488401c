package exchange

// The body of an HTTP request waits for memory as a large frame does: see budget_lanes.go. All bodies share one account.
// A body is served by native requests, which need memory too. They never wait for it: see Nested.

// Limit returns the size of the budget.
func (b *Budget) Limit() int { return b.limit }

// Body returns an empty hold for the body of an HTTP request, as Expect describes it. It grows with AwaitBody.
func (b *Budget) Body(port any, n int) *Hold {
	h := b.bodies.Hold()
	h.Expect(port, n)
	return h
}

// AwaitBody reserves n more bytes for a body, and reports whether it succeeded.
func (h *Hold) AwaitBody(n int, block Block) bool {
	b := h.account.budget
	b.mu.Lock()
	w := b.enqueue(h, n)
	b.mu.Unlock()
	if w.isGranted() {
		return true
	}
	b.Short()
	block(w.granted)
	return w.leave()
}

// Nested returns an empty hold for a request that serves h's body, and has a small response. Try does not fail for
// it, because the memory that is missing might be h's own, or that of bodies that wait for h.
func (h *Hold) Nested() *Hold { return &Hold{account: h.account.budget.anonymous, nested: true} }
