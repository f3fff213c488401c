package replica

import (
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/internal/fixed"
)

// Inherited retention counts from the time of a record's append, which compacted and tiered segments do not
// store. So the leader of such a partition proposes an EntryDate about datesPerPeriod times per retention
// period, while records arrive. It has no payload, and dates all records before it.
const (
	// datesPerPeriod makes such records expire at most 1/64 of the period late.
	datesPerPeriod = 64
	// maxAppendDates bounds Checkpoint.Dates. The oldest one is dropped, which can only delay an expiry.
	maxAppendDates = 2 * datesPerPeriod
)

// stepDate applies an EntryDate.
func (a *applied) stepDate(e partitions.Entry) error {
	if len(e.Payload) != 0 {
		return fmt.Errorf("entry %d dates the records, but has a payload: %w", e.Index, partitions.ErrDamaged)
	}
	dates := slices.DeleteFunc(slices.Clone(a.dates), func(d partitions.AppendDate) bool { return d.Next <= a.logStart })
	if a.next > dates.Last().Next {
		dates = append(dates, partitions.AppendDate{Next: a.next, Time: a.clock})
	}
	a.dates = fixed.NilIfEmpty(dates[max(0, len(dates)-maxAppendDates):])
	return nil
}

// datesRecords reports whether the feature level allows an EntryDate.
func (k *retainer) datesRecords() bool {
	return k.options.DatesRecords != nil && k.options.DatesRecords()
}

// dateRecords proposes an EntryDate if one is due.
func (k *retainer) dateRecords(now partitions.Moment) {
	a, settings, last := &k.applied, &k.options.Settings, k.applied.dates.Last()
	losesEntries := settings.Tiering.Used || settings.Compaction.Enabled || k.host.segmentsEnd() > a.logStart
	if !losesEntries || a.next <= max(last.Next, a.logStart) || k.dated > a.index || !k.datesRecords() ||
		last.Next > 0 && k.host.Believe(now).Time < after(last.Time, settings.Retention.Millis/datesPerPeriod) {
		return
	}
	if index, err := k.host.proposeEntry(partitions.EntryDate, k.host.entryTime(now), nil); err == nil { // or the next call does
		k.dated = index
		k.host.drain()
	}
}
