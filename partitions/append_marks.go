package partitions

import (
	"time"

	"troupe/partitions/id"
)

// marksPerSpan is how many marks appendMarks keeps within one span. A record is reported as old
// enough up to 2/marksPerSpan of the span late.
const marksPerSpan = 64

// appendMarks keeps upper bounds on when recent records were appended. It uses the monotonic clock,
// so it knows nothing about the time before its first mark: a new leader treats all records as
// newly appended.
type appendMarks struct {
	marks []appendMark // both fields ascend
	old   id.Offset    // the records below this were appended more than a span ago
}

// appendMark records that every record below next had been appended by the given time.
type appendMark struct {
	at   time.Duration
	next id.Offset
}

// advance notes the end of the log, and returns the offset below which every record was appended
// at least span ago.
func (m *appendMarks) advance(now time.Duration, next id.Offset, span time.Duration) id.Offset {
	switch n := len(m.marks); {
	case next <= m.old || n > 0 && next <= m.marks[n-1].next:
	case n >= 2 && now-m.marks[n-2].at < span/marksPerSpan:
		m.marks[n-1] = appendMark{at: now, next: next}
	default:
		m.marks = append(m.marks, appendMark{at: now, next: next})
	}
	for len(m.marks) > 0 && now-m.marks[0].at >= span {
		m.old, m.marks = m.marks[0].next, m.marks[1:]
	}
	return m.old
}
