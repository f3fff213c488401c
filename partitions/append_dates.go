package partitions

import (
	"encoding/binary"

	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
)

// AppendDate says that every record below Next was appended at or before Time.
type AppendDate struct {
	Next id.Offset
	Time id.Timestamp
}

// AppendDates ascend in both fields. The slice is shared with checkpoints and never modified.
type AppendDates []AppendDate

// Last returns the newest date, or zero.
func (d AppendDates) Last() AppendDate {
	if len(d) == 0 {
		return AppendDate{}
	}
	return d[len(d)-1]
}

// Redated returns the dates after an EntryRedate.
func (d AppendDates) Redated(at id.Timestamp) AppendDates {
	if len(d) == 0 {
		return nil
	}
	return AppendDates{{d.Last().Next, at}}
}

// Before returns an offset below which every record was appended before a time, and the dates that are
// not that old.
func (d AppendDates) Before(t id.Timestamp) (next id.Offset, rest AppendDates) {
	for len(d) > 0 && d[0].Time < t {
		next, d = d[0].Next, d[1:]
	}
	return next, d
}

// The checkpoint section, little endian:
//
//	+-----------+--------------------------------+
//	| count u32 | count × { next i64, time i64 } |
//	+-----------+--------------------------------+
func encodeDates(c *Checkpoint, dst []byte) []byte {
	if len(c.Dates) == 0 {
		return dst
	}
	le := binary.LittleEndian
	dst = le.AppendUint32(dst, uint32(len(c.Dates)))
	for _, d := range c.Dates {
		dst = le.AppendUint64(le.AppendUint64(dst, uint64(d.Next)), uint64(d.Time))
	}
	return dst
}

func decodeDates(c *Checkpoint, d *fixed.Decoder) {
	for range d.Count(16) {
		date := AppendDate{id.Offset(d.U64()), id.Timestamp(d.U64())}
		d.Short = d.Short || date.Next <= AppendDates(c.Dates).Last().Next
		c.Dates = append(c.Dates, date)
	}
	d.Short = d.Short || len(c.Dates) == 0
}
