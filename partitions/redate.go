package partitions

import (
	"encoding/binary"

	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
)

// Redating is the part of the applied state that an EntryRedate changes. It is zero if there was none.
type Redating struct {
	Index id.Index     // of the last EntryRedate
	Time  id.Timestamp // of that entry
	// Peaks are the entry times that the partition went back from. They ascend, and are above Time. The
	// slice is shared with checkpoints and never modified.
	Peaks []id.Timestamp
}

// The checkpoint section of a Redating, little endian:
//
//	+-----------+----------+-----------+------------------+
//	| index u64 | time i64 | count u32 | count × peak i64 |
//	+-----------+----------+-----------+------------------+
func encodeRedating(c *Checkpoint, dst []byte) []byte {
	d, le := &c.Redating, binary.LittleEndian
	if d.Index == 0 {
		return dst
	}
	dst = le.AppendUint64(le.AppendUint64(dst, uint64(d.Index)), uint64(d.Time))
	dst = le.AppendUint32(dst, uint32(len(d.Peaks)))
	for _, peak := range d.Peaks {
		dst = le.AppendUint64(dst, uint64(peak))
	}
	return dst
}

func decodeRedating(c *Checkpoint, d *fixed.Decoder) {
	c.Redating = Redating{Index: id.Index(d.U64()), Time: id.Timestamp(d.U64())}
	previous := c.Redating.Time
	for range d.Count(8) {
		peak := id.Timestamp(d.U64())
		d.Short = d.Short || peak <= previous
		c.Redating.Peaks, previous = append(c.Redating.Peaks, peak), peak
	}
	d.Short = d.Short || c.Redating.Index == 0
}
