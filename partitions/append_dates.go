package partitions

import (
	"encoding/binary"
	"fmt"
	"slices"

	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
)

// Inherited retention counts from the time of a record's append, which compacted and tiered segments do not
// store. So the leader of such a partition proposes an EntryDate about datesPerPeriod times per retention
// period, while records arrive. It has no payload, and dates all records before it.
//
// The checkpoint section, little endian:
//
//	+-----------+--------------------------------+
//	| count u32 | count × { next i64, time i64 } |
//	+-----------+--------------------------------+
const (
	// datesPerPeriod makes such records expire at most 1/64 of the period late.
	datesPerPeriod = 64
	// maxAppendDates bounds Checkpoint.Dates. The oldest one is dropped, which can only delay an expiry.
	maxAppendDates = 2 * datesPerPeriod
)

// AppendDate says that every record below Next was appended at or before Time.
type AppendDate struct {
	Next id.Offset
	Time id.Timestamp
}

// AppendDates ascend in both fields. The slice is shared with checkpoints and never modified.
type AppendDates []AppendDate

// stepDate applies an EntryDate.
func (a *applied) stepDate(e Entry) error {
	if len(e.Payload) != 0 {
		return fmt.Errorf("entry %d dates the records, but has a payload: %w", e.Index, ErrDamaged)
	}
	dates := slices.DeleteFunc(slices.Clone(a.dates), func(d AppendDate) bool { return d.Next <= a.logStart })
	if a.next > dates.Last().Next {
		dates = append(dates, AppendDate{a.next, a.clock})
	}
	a.dates = fixed.NilIfEmpty(dates[max(0, len(dates)-maxAppendDates):])
	return nil
}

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

// datesRecords reports whether the feature level allows an EntryDate.
func (k *retainer) datesRecords() bool {
	return k.options.DatesRecords != nil && k.options.DatesRecords()
}

// dateRecords proposes an EntryDate if one is due.
func (k *retainer) dateRecords(now Moment) {
	a, settings, last := &k.applied, &k.options.Settings, k.applied.dates.Last()
	losesEntries := settings.Tiering.Used || settings.Compaction.Enabled || k.host.segmentsEnd() > a.logStart
	if !losesEntries || a.next <= max(last.Next, a.logStart) || k.dated > a.index || !k.datesRecords() ||
		last.Next > 0 && k.host.Believe(now).Time < after(last.Time, settings.Retention.Millis/datesPerPeriod) {
		return
	}
	if index, err := k.host.proposeEntry(EntryDate, k.host.entryTime(now), nil); err == nil { // or the next call does
		k.dated = index
		k.host.drain()
	}
}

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
