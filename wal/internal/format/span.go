package format

import (
	"math"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Span is the offset range and the largest timestamp of a batch or a gap. Gaps are indexed by
// offset so that the batch before one is not mistaken for the end. They have the lowest possible
// timestamp, so no lookup by time finds them.
type Span struct {
	Base, Next id.Offset
	Newest     id.Timestamp
	Appended   id.Timestamp // 0 for a gap
}

// SpanOf returns the span of a batch or a gap. ok is false if the entry has no offsets.
func SpanOf(e *partitions.Entry) (s Span, ok bool) {
	if e.Type != partitions.EntryGap {
		return BatchSpan(e)
	}
	gap, ok, _ := e.Span()
	return Span{Base: gap.First, Next: gap.Next, Newest: math.MinInt64}, ok && gap.First < gap.Next
}

// BatchSpan returns the span of a batch. ok is false for other entries.
func BatchSpan(e *partitions.Entry) (s Span, ok bool) {
	if e.Type != partitions.EntryBatch {
		return Span{}, false
	}
	h, err := batch.ParseHeader(e.Payload)
	if err != nil {
		return Span{}, false // it was written that way, since the frame's checksum verified
	}
	newest := partitions.RetentionTime(&h, e.AppendTime)
	return Span{Base: h.BaseOffset, Next: h.NextOffset(), Newest: newest, Appended: e.AppendTime}, true
}

// UnknownEnd is the required end of a trimmed log that has lost its base checkpoint and its first
// entries. Any manifest will do, but there must be one.
const UnknownEnd id.Offset = 1
