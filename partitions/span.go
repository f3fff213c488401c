package partitions

import (
	"fmt"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Span is the range of offsets that an entry uses: from First to below Next. It is empty only for a
// gap that replaces a lost entry without records.
type Span struct {
	First, Next id.Offset
}

// Span returns the offsets of a batch or a gap. ok is false for the other types, which use none.
// The error unwraps to ErrDamaged if the payload is invalid or the type is unknown.
func (e *Entry) Span() (s Span, ok bool, err error) {
	switch e.Type {
	case EntryEmpty, EntryConfiguration, EntryLogStart, EntryCompaction, EntryBegin, EntryQueue, EntryExpiry,
		EntryTier, EntryRedate, EntryRename, EntryReuse, EntryDate:
		return Span{}, false, nil
	case EntryBatch:
		var h batch.Header
		h, err = batch.ParseHeader(e.Payload)
		s = Span{h.BaseOffset, h.NextOffset()}
	case EntryGap:
		var g Gap
		g, err = ParseGap(e.Payload)
		s = Span(g)
	default:
		err = fmt.Errorf("unknown type %d", e.Type)
	}
	if err != nil {
		return Span{}, false, fmt.Errorf("entry %d: %v: %w", e.Index, err, ErrDamaged)
	}
	return s, true, nil
}

// Advance returns the log's next offset after the entry, given the one before it. The error unwraps
// to ErrDamaged if the entry cannot follow.
func (e *Entry) Advance(next id.Offset) (id.Offset, error) {
	s, ok, err := e.Span()
	switch {
	case !ok:
		return next, err
	case s.First != next:
		return next, fmt.Errorf("entry %d starts at offset %d, but the log's next offset is %d: %w",
			e.Index, s.First, next, ErrDamaged)
	}
	return s.Next, nil
}
