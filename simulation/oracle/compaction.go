package oracle

import (
	"maps"
	"slices"
	"sort"
	"time"

	"troupe/partitions/id"
)

// Record is a committed record of a KeyedLog.
type Record struct {
	Offset             id.Offset
	Value              Value
	Key                string
	Keyless, Tombstone bool
	// Removed is when compaction first removed the record, correctly, from a replica, or Never.
	Removed time.Duration
}

// OffsetRange is the offsets from First to below Next.
type OffsetRange struct{ First, Next id.Offset }

// KeyedLog is the committed history of a partition whose records have keys. Clients cannot observe
// all of it, because compaction may remove a record before any client reads it.
type KeyedLog struct {
	Records []Record      // in offset order
	Gaps    []OffsetRange // offsets that a recovery skipped
	// Unknown is set if the history cannot be known, because the only replica may have lost its end.
	Unknown bool
}

// Range returns the records from offset first to below next.
func (l *KeyedLog) Range(first, next id.Offset) []Record {
	index := func(offset id.Offset) int {
		return sort.Search(len(l.Records), func(i int) bool { return l.Records[i].Offset >= offset })
	}
	return l.Records[index(first):index(max(first, next))]
}

// InGaps returns how many of the offsets from first to below next a recovery skipped.
func (l *KeyedLog) InGaps(first, next id.Offset) (n id.Offset) {
	for _, gap := range l.Gaps {
		n += max(0, min(next, gap.Next)-max(first, gap.First))
	}
	return n
}

// removed reports whether a reader may find no record from first to below next at the given time.
// A nil log is that of a partition without keys, which never loses a record to compaction.
func (l *KeyedLog) removed(first, next id.Offset, at time.Duration) bool {
	if l == nil || next < first {
		return false
	}
	records := l.Range(first, next)
	return l.Unknown || id.Offset(len(records))+l.InGaps(first, next) == next-first &&
		!slices.ContainsFunc(records, func(r Record) bool { return r.Removed > at })
}

// TableRead is one reader's pass over a partition, from the log start offset to the current end,
// that took less than delete.retention.ms.
type TableRead struct {
	Partition         id.Partition
	Started, Finished time.Duration
	End               id.Offset
	Values            []Value // in the order in which they were read
}

// keyedLogs records the committed history, so that the other checks also cover records that were
// compacted before any client read them.
func (o *Oracle) keyedLogs() *Violation {
	for _, p := range slices.SortedFunc(maps.Keys(o.history.Logs), id.Partition.Compare) {
		if log := o.history.Logs[p]; !log.Unknown {
			for _, r := range log.Records {
				if v := o.hold(place{p, r.Offset}, r.Value, "committed", 0); v != nil {
					return v
				}
			}
		}
	}
	return nil
}

// addCompacted adds the values that compaction has removed to seen.
func (o *Oracle) addCompacted(seen map[Value]bool) {
	for _, log := range o.history.Logs {
		for _, r := range log.Records {
			if r.Removed != Never {
				seen[r.Value] = true
			}
		}
	}
	for _, s := range o.history.Sends {
		if log := o.history.Logs[s.Partition]; log != nil && log.Unknown {
			for _, v := range s.Values {
				seen[v] = true
			}
		}
	}
}

// tables compares the table that each reader built with the table of the committed history.
func (o *Oracle) tables() *Violation {
	bound := o.bound()
	for _, read := range o.history.Tables {
		if log := o.history.Logs[read.Partition]; log != nil && !log.Unknown {
			if v := read.check(log, bound[read.Partition]); v != nil {
				return v
			}
		}
	}
	return nil
}

// check ignores keys whose newest record is below start, since retention may have deleted it.
func (t *TableRead) check(log *KeyedLog, start id.Offset) *Violation {
	wasRead := make(map[Value]bool, len(t.Values))
	for _, v := range t.Values {
		wasRead[v] = true
	}
	history := log.Range(0, t.End)
	newest, table := map[string]Record{}, map[string]Record{}
	for _, r := range history {
		if r.Keyless || r.Offset < start && !wasRead[r.Value] {
			continue
		}
		newest[r.Key] = r
		if wasRead[r.Value] {
			table[r.Key] = r
		}
	}
	for _, key := range slices.Sorted(maps.Keys(newest)) {
		want := newest[key]
		got, found := table[key]
		switch {
		case want.Offset < start:
		case want.Tombstone && found && !got.Tombstone:
			return NewViolation("key-resurrected",
				"a reader of %v (from %s to %s, up to offset %d) read key %q at offset %d, but missed that key's "+
					"tombstone at offset %d",
				t.Partition, Moment(t.Started), Moment(t.Finished), t.End, key, got.Offset, want.Offset)
		case !want.Tombstone && (!found || got.Value != want.Value):
			return NewViolation("key-missing",
				"a reader of %v (from %s to %s, up to offset %d) missed the newest value of key %q, at offset %d",
				t.Partition, Moment(t.Started), Moment(t.Finished), t.End, key, want.Offset)
		}
	}
	return nil
}
