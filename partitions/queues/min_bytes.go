package queues

// withholds reports whether a waiting call gets no records yet, because they have fewer than its MinBytes.
//
// Records are withheld for at most the length of one wait in total. A request for several partitions
// may end its wait here early and begin another, which would otherwise starve this partition.
func (q *queue) withholds(c *call) bool {
	now := q.leader.view.Now
	if c.MinBytes <= 1 || now >= c.Until || q.withholding && now-q.withheldAt >= c.Until-c.arrived {
		return false
	}
	want := min(int(c.MaxRecords), q.freeLocks())
	if err := q.admit(want, readSize(c)); err != nil && err != errReading {
		return false
	}
	if n := q.deliverable(); n == 0 || n >= want {
		return false
	}
	bytes, last := 0, Span{}
	for r := range q.candidates() {
		for offset := max(r.First, last.Next); offset < r.Next; offset = last.Next {
			chunk := q.chunkAt(offset)
			if chunk == nil { // the size is unknown without a read
				return false
			}
			bytes, last = bytes+len(chunk.batch), chunk.Span
			if bytes >= int(c.MinBytes) {
				return false
			}
		}
	}
	if !q.withholding {
		q.withholding, q.withheldAt = true, now
	}
	return true
}
