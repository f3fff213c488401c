package exchange

// A response holds its records until the client has read them, which takes long on a slow link. Two
// rules keep slow consumers from starving other clients, and each other:
//
//   - Records may use three quarters of the budget, or seven eighths for a client that holds little.
//     The rest is left for requests and for other responses.
//   - Once half of the three quarters is used, a new response gets only a fraction of what is left.
//     With n slow consumers, each response so tends to 1/(n+responseShare) of the three quarters.
const (
	responseShare = 16
	// minResponseBytes is the lowest limit that a response gets.
	minResponseBytes = 64 << 10
	// minRecordsReserve is what a smaller response reserves while it is read: its first batch is
	// returned whole, and this is about Kafka's default limit for a batch.
	minRecordsReserve = 1 << 20
)

func (b *Budget) recordsLimit() int { return b.limit - b.limit/4 }

// fitsRecords reports whether a hold may take n more bytes for records. The caller holds the lock.
func (b *Budget) fitsRecords(h *Hold, n int) bool {
	limit := b.recordsLimit()
	if b.holdsLittle(h, n) {
		limit += b.limit / spareShare
	}
	return b.records+max(b.responses-b.spare, 0)+n <= limit
}

// admitRecords is called once before a request reads up to maxBytes of records, for which the hold
// has reserved some bytes. It returns how much the request may read, and how much of the
// reservation it keeps, which is 0 if memory is exhausted. Whatever the hold takes later also
// counts as records.
func (h *Hold) admitRecords(maxBytes, reserved int) (allowed, kept int) {
	b := h.account.budget
	b.mu.Lock()
	allowed, kept, h.crowded = maxBytes, reserved, b.waiting > 0
	if free := b.recordsLimit() - b.records; free < max(b.recordsLimit()/2, maxBytes, reserved) {
		allowed = min(maxBytes, max(free/responseShare, minResponseBytes))
		kept = min(reserved, max(allowed, minRecordsReserve))
	}
	if h.fetches { // AwaitRecords has admitted it, with little
		b.mu.Unlock()
		return min(allowed, reserved), reserved
	}
	h.add(-reserved)
	h.fetches = true
	short := kept > 0 && !b.fitsRecords(h, kept)
	if short {
		kept = 0
	}
	h.add(kept)
	if kept < reserved {
		b.grant()
	}
	b.mu.Unlock()
	if short {
		b.Short()
	}
	return allowed, kept
}
