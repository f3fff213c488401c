package wal

import (
	"encoding/binary"
	"slices"

	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

// expiryStepMillis is the precision of an expiryTable. It is half the interval at which retention runs.
const expiryStepMillis = 250

// expiryTable says when the batches of a segment expire. It divides them into steps, which expire as a
// whole. A batch begins a step if it is more than expiryStepMillis newer than the first batch of the
// previous one. A step takes about three bytes, as differences from the previous step, or from zero:
//
//	+---------------------+---------------------------+
//	| base offset uvarint | largest timestamp uvarint |
//	+---------------------+---------------------------+
type expiryTable struct {
	closed     []byte       // all steps but the open one; only appended to
	last, open expiryStep   // last is the last step in closed
	began      id.Timestamp // of the first batch of open
	used       bool         // open is set
}

type expiryStep struct {
	base   id.Offset
	newest id.Timestamp
}

// add takes the next batch. It ignores gaps.
func (x *expiryTable) add(s format.Span) {
	switch {
	case s.Newest < anyOffsets:
	case x.used && (s.Newest <= x.began || uint64(s.Newest-x.began) <= expiryStepMillis):
		x.open.newest = max(x.open.newest, s.Newest)
	default:
		x.closed = x.appendOpen(x.closed)
		x.last, x.open, x.began, x.used = x.open, expiryStep{s.Base, s.Newest}, s.Newest, true
	}
}

func (x *expiryTable) appendOpen(dst []byte) []byte {
	if !x.used {
		return dst
	}
	dst = binary.AppendUvarint(dst, uint64(x.open.base-x.last.base))
	return binary.AppendUvarint(dst, uint64(x.open.newest-x.last.newest))
}

func (x *expiryTable) encode() []byte { return x.appendOpen(slices.Clip(x.closed)) }

// find returns the first step with a timestamp of at least t.
func (x *expiryTable) find(t id.Timestamp) (s expiryStep, ok bool) {
	for b := x.closed; len(b) > 0; {
		offsets, n := binary.Uvarint(b)
		millis, m := binary.Uvarint(b[max(n, 0):])
		if n <= 0 || m <= 0 {
			return s, false
		}
		s, b = expiryStep{s.base + id.Offset(offsets), s.newest + id.Timestamp(millis)}, b[n+m:]
		if s.newest >= t {
			return s, true
		}
	}
	return x.open, x.used && x.open.newest >= t
}

// FindExpiry implements partitions.SummaryStore.
func (s summaryStore) FindExpiry(
	t id.Timestamp, from, until id.Offset, maxBytes int64,
) (id.Offset, id.Timestamp, bool, error) {
	return s.log.findTime(t, from, until, &scanBudget{bytes: maxBytes}, s.expiryInSegment)
}

// expiryInSegment is timeInSegment for FindExpiry. It reads the segment only if that has no table, or if
// the step begins below from, because its newest batch may then be deleted already.
func (s summaryStore) expiryInSegment(i int, t id.Timestamp, from id.Offset) (format.Span, bool, error) {
	v, _ := s.log.viewAt(i)
	if step, ok := s.expiryOf(v).find(t); ok && step.base >= from {
		return format.Span{Base: step.base, Next: step.base + 1, Newest: step.newest}, true, nil
	}
	return s.log.timeInSegment(i, t, from)
}

// loadedExpiry is a table that was read from a summary.
type loadedExpiry struct {
	segment indexRecord
	table   expiryTable
}

// expiryOf returns the table of a segment, which is empty if it is not available.
func (s summaryStore) expiryOf(v view) *expiryTable {
	if v.index != nil && !v.index.damaged {
		return &v.index.expiry
	}
	x := s.expiry.Load()
	if x == nil || x.segment != summaryKey(v) {
		r, _ := s.read(v, false)
		x = &loadedExpiry{r.segment, expiryTable{closed: r.expiry}}
		s.expiry.Store(x)
	}
	return &x.table
}
