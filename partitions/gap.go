package partitions

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
)

// Gap is a range of offsets whose records were lost, and abandoned by an operator (`troupe log
// repair`, `troupe partition recover`). A gap entry replaces each lost entry in the log. Gaps are
// the only way in which offsets advance without records, and their offsets are never reused.
//
// A restore (replica/restore.go) also records a gap for offsets that its backup has no records for.
//
// A gap that is not empty aborts the partition's open transactions, because it may hide their
// markers.
//
// The payload of an EntryGap, little endian:
//
//	 0       8      16
//	+-------+------+
//	| first | next |
//	+-------+------+
//
// first is the next offset before the entry, and next the one after it. If several consecutive
// entries were lost, the first gap covers all their offsets and the others are empty (first =
// next). So is the gap for an entry that is known to have had no records.
type Gap struct {
	First, Next id.Offset // First ≤ Next
}

const gapBytes = 16

// AppendTo appends the payload of the gap's entry to dst and returns the result.
func (g Gap) AppendTo(dst []byte) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, uint64(g.First))
	return binary.LittleEndian.AppendUint64(dst, uint64(g.Next))
}

// ParseGap decodes the payload of an EntryGap. Errors unwrap to ErrMalformed.
func ParseGap(b []byte) (Gap, error) {
	if len(b) != gapBytes {
		return Gap{}, fmt.Errorf("an entry that marks an offset gap has an invalid size (%d bytes): %w", len(b), ErrMalformed)
	}
	g := Gap{First: id.Offset(binary.LittleEndian.Uint64(b)), Next: id.Offset(binary.LittleEndian.Uint64(b[8:]))}
	if g.First < 0 || g.Next < g.First {
		return Gap{}, fmt.Errorf("invalid gap from offset %d to %d: %w", g.First, g.Next, ErrMalformed)
	}
	return g, nil
}

// SetGaps stores the gaps that lie between the checkpoint's log start and its next offset.
func (c *Checkpoint) SetGaps(all id.Gaps) {
	c.TracksGaps, c.Gaps = true, nil
	for _, g := range all.From(c.LogStart) {
		c.Gaps = c.Gaps.With(id.Gap{First: g.First, Next: min(g.Next, c.NextOffset)})
	}
}

// The checkpoint section of gaps, little endian:
//
//	+-----------+----------------------------------+
//	| count u32 | count × { first i64, next i64 }  |
//	+-----------+----------------------------------+
func encodeGaps(c *Checkpoint, dst []byte) []byte {
	if !c.TracksGaps {
		return dst
	}
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(c.Gaps)))
	for _, g := range c.Gaps {
		dst = Gap(g).AppendTo(dst)
	}
	return dst
}

func decodeGaps(c *Checkpoint, d *fixed.Decoder) {
	for range d.Count(gapBytes) {
		c.Gaps = append(c.Gaps, id.Gap{First: id.Offset(d.U64()), Next: id.Offset(d.U64())})
	}
	c.TracksGaps, d.Short = true, d.Short || !c.Gaps.Valid()
}
