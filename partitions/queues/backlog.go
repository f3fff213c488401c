package queues

import (
	"time"

	"troupe/partitions/id"
)

// Bounds of a lookahead. Beyond them, a backlog is counted by its offsets.
const (
	// A lookahead is extended while it is below both of these, to at most twice as much.
	lookaheadRecords = 10_000
	lookaheadSpans   = 512
	// lookaheadReads bounds the reads from disk for one value of State.Next.
	lookaheadReads = 16
	// lookaheadDelay is how long a queue must be without requests before it reads the disk only to
	// count. Busy workers would otherwise cause the whole backlog to be read twice.
	lookaheadDelay = time.Second
)

// lookahead locates the first records from State.Next on in a partition with transactions, so that
// markers and aborted records count neither as waiting nor as lost. Only a leader has one. It affects
// no delivery.
type lookahead struct {
	// Span is the examined offsets. records has those that have a record, and count is their number.
	Span
	records []Span
	count   int

	reading *Read // at most one runs at a time
	reads   int   // since First last moved
	retryAt time.Duration
}

// moveTo forgets the offsets below next, or everything if next is outside the examined ones.
func (a *lookahead) moveTo(next id.Offset) {
	if next == a.First {
		return
	}
	if next < a.First || next >= a.Next {
		a.Next, a.records, a.count = next, nil, 0
	}
	passed := 0
	for ; passed < len(a.records) && a.records[passed].First < next; passed++ {
		s := &a.records[passed]
		if s.Next > next {
			a.count, s.First = a.count-int(next-s.First), next
			break
		}
		a.count -= s.Len()
	}
	a.First, a.records, a.reads = next, a.records[passed:], 0
}

// reaches reports whether the lookahead has reached a multiple of one of its bounds.
func (a *lookahead) reaches(times int) bool {
	return a.count >= times*lookaheadRecords || len(a.records) >= times*lookaheadSpans
}

// add examines the chunks that continue the examined offsets.
func (a *lookahead) add(chunks []chunk) {
	for i := range chunks {
		c := &chunks[i]
		if c.First > a.Next || c.Next <= a.Next {
			continue
		}
		for s, present := range c.split(Span{a.Next, c.Next}) {
			if a.reaches(2) {
				return
			}
			a.Next = s.Next
			if present {
				a.records, a.count = appendSpan(a.records, s), a.count+s.Len()
			}
		}
	}
}

// lookAhead extends the lookahead from memory, or starts a Read for it.
func (q *queue) lookAhead() {
	l, a := q.leader, &q.ahead
	if !l.view.Transactional {
		return
	}
	a.moveTo(q.Next)
	for a.reading == nil && !a.reaches(1) && a.Next >= l.view.LogStart && a.Next < min(q.end(), q.recordsEnd()) {
		rest := Span{a.Next, q.end()}
		if batches, ok := l.host.Cached(rest.First, rest.Next, smallReadBytes, q.config.ReadCommitted); ok {
			chunks, err := appendChunks(nil, rest, batches)
			a.add(chunks)
			if err != nil || a.Next == rest.First {
				return
			}
			continue
		}
		if now := l.view.Now; a.reads < lookaheadReads && now >= a.retryAt && now-q.used >= lookaheadDelay {
			a.reads++
			a.reading = &Read{
				ReadCommitted: q.config.ReadCommitted, Until: rest.Next, queue: q.Queue, spans: []Span{rest},
				maxBytes: largeReadBytes,
			}
			l.readInTurn(a.reading)
		}
		return
	}
}

// readDone takes the outcome of the lookahead's Read.
func (a *lookahead) readDone(err error, now time.Duration) {
	if err == nil {
		a.add(a.reading.chunks)
	} else {
		a.retryAt = now + idleTime
	}
	a.reading = nil
}

// recordsEnd returns the offset from which on the log is known to have no record for the queue.
func (q *queue) recordsEnd() id.Offset {
	v := &q.leader.view
	if v.Transactional && q.config != nil && q.config.ReadCommitted {
		return v.CommittedEnd
	}
	return v.HighWatermark
}

// backlog counts the records from Next to below an offset. It is exact as far as the lookahead
// reaches, and from there on counts every offset.
func (q *queue) backlog(until id.Offset) (n int64) {
	from := q.Next
	if a := &q.ahead; a.First <= from && from < a.Next {
		for _, s := range a.records {
			n += int64(max(0, min(s.Next, until)-max(s.First, from)))
		}
		from = a.Next
	}
	if from < until {
		n += q.leader.view.count(from, until)
	}
	return n
}

// lostBacklog counts the records from Next on that were deleted from the log. Those of an open
// transaction are included, because it may still commit.
func (q *queue) lostBacklog() int64 {
	v := &q.leader.view
	if v.OpenTransactions {
		return q.backlog(v.LogStart)
	}
	return q.backlog(min(v.LogStart, q.recordsEnd()))
}
