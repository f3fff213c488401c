package exchange

// SmallBodyBytes is the size up to which an HTTP request is not charged to the budget, so that clients with large
// ones cannot stop the others.
const SmallBodyBytes = 32 << 10

// BodyMemory is what an HTTP request holds for its body, and for what is made of it. One goroutine uses it.
type BodyMemory struct {
	budget *Budget
	port   string
	size   int   // from Expect
	hold   *Hold // nil while the body is small
	bytes  int   // in hold
}

// BodyMemory returns the memory of a new request at a port. Shrink(0) must follow.
func (b *Budget) BodyMemory(port string) BodyMemory { return BodyMemory{budget: b, port: port} }

// Expect tells the size of the body, if that is known, so that it waits with others of its size.
func (m *BodyMemory) Expect(n int) { m.size = n }

// Bytes returns how much is charged.
func (m *BodyMemory) Bytes() int { return m.bytes }

// Hold returns the hold, or nil if nothing is charged.
func (m *BodyMemory) Hold() *Hold { return m.hold }

// Reserve raises the memory to at least n bytes, and reports whether it succeeded. It calls block if it has to wait.
func (m *BodyMemory) Reserve(n int, block Block) bool {
	if n <= max(SmallBodyBytes, m.bytes) {
		return true
	}
	hold := m.hold
	if hold == nil {
		hold = m.budget.Body(m.port, max(m.size, n))
	}
	if !hold.AwaitBody(n-m.bytes, block) {
		return false
	}
	m.budget.MakeRoom(n - m.bytes)
	m.hold, m.bytes = hold, n
	return true
}

// Shrink lowers the memory to at most n bytes.
func (m *BodyMemory) Shrink(n int) {
	switch {
	case m.hold == nil || n >= m.bytes:
	case n <= SmallBodyBytes:
		m.hold.Release()
		m.hold, m.bytes = nil, 0
	default:
		m.hold.GiveBack(m.bytes - n)
		m.bytes = n
	}
}
