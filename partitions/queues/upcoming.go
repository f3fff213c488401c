package queues

import (
	"math"
	"slices"
	"sort"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// timedRecord is a record of a scheduled queue.
type timedRecord struct {
	Cursor
	// fields is batch.RawRecord.Fields, or nil if only the record's place is known.
	fields []byte
	// These are from the header of its batch.
	term       int32
	attributes int16
	// borrowed is set while fields points into memory that other records share.
	borrowed bool
}

// timedRecordBytes is the size of a timedRecord.
const timedRecordBytes = 48

func (r *timedRecord) size() int { return timedRecordBytes + len(r.fields) }

// timedRecords collects the records of batches. It copies their fields, because a batch is only
// decompressed for the duration of a scan.
type timedRecords struct {
	records []timedRecord
	block   []byte // for the next fields
	bytes   int
}

// fieldBlockBytes is the unit in which timedRecords allocates.
const fieldBlockBytes = 64 << 10

func (t *timedRecords) add(h *batch.Header, r *batch.RawRecord, withFields bool) {
	record := timedRecord{
		Cursor: Cursor{r.Timestamp, r.Offset}, term: h.Term, attributes: h.Attributes &^ int16(h.Codec()), borrowed: true,
	}
	switch {
	case !withFields:
	case h.Codec() == batch.None:
		record.fields = r.Fields
	default:
		if len(r.Fields) > cap(t.block)-len(t.block) {
			t.block = make([]byte, 0, max(len(r.Fields), min(2*t.bytes, fieldBlockBytes)))
		}
		t.block = append(t.block, r.Fields...)
		record.fields = t.block[len(t.block)-len(r.Fields):]
	}
	t.records, t.bytes = append(t.records, record), t.bytes+record.size()
}

// upcoming holds the first waiting records of a zone. Their order is unrelated to that of the log, so
// each would otherwise cost a read of its batch.
type upcoming struct {
	records []timedRecord // ascending, with fields
	bytes   int           // the sum of their sizes
	// rest is above the records, and at or below all other waiting ones. It is lastCursor if there are none.
	rest Cursor
	// refillBelow is the size to which the records must shrink before more are worth a read.
	refillBelow int
}

func newUpcoming(rest Cursor) upcoming { return upcoming{rest: rest, refillBelow: math.MaxInt} }

// first returns the cursor of the zone.
func (u *upcoming) first() Cursor {
	if len(u.records) > 0 {
		return u.records[0].Cursor
	}
	return u.rest
}

// budget says which records an upcoming keeps.
type budget struct {
	cutoff      id.Timestamp // see schedule.cutoff
	dueBytes    int          // bounds the size up to the last record that is due
	futureBytes int          // and up to any other one
	minRecords  int
}

// add takes waiting records in any order, and modifies the slice.
func (u *upcoming) add(records []timedRecord, b budget) {
	for i := range records {
		if records[i].fields == nil {
			u.rest = minCursor(u.rest, records[i].Cursor)
		}
	}
	records = slices.DeleteFunc(records, func(r timedRecord) bool { return !r.less(u.rest) })
	slices.SortFunc(records, func(a, b timedRecord) int { return a.compare(b.Cursor) })
	from := u.merge(records)
	u.cut(b)
	own(u.records[min(from, len(u.records)):])
	if cap(u.records) > 4*len(u.records) {
		u.records = slices.Clone(u.records)
	}
}

// merge inserts ascending records, and returns the index of the first.
func (u *upcoming) merge(records []timedRecord) int {
	old := len(u.records)
	u.records = append(u.records, records...)
	at := len(u.records)
	for len(records) > 0 {
		at--
		if r := &records[len(records)-1]; old > 0 && r.less(u.records[old-1].Cursor) {
			u.records[at], old = u.records[old-1], old-1
		} else {
			u.records[at], u.bytes, records = *r, u.bytes+r.size(), records[:len(records)-1]
		}
	}
	return at
}

// cut drops the last records until the others are below rest and within the budget.
func (u *upcoming) cut(b budget) {
	full := false
	for n := len(u.records); n > 0; n-- {
		r, limit := &u.records[n-1], b.futureBytes
		if r.Time <= b.cutoff {
			limit = b.dueBytes
		}
		near := r.Time <= later(b.cutoff, cacheHorizon) || n <= distantRecords
		if r.less(u.rest) && (n <= b.minRecords || near && u.bytes <= limit) {
			break
		}
		full = near && r.less(u.rest)
		u.rest, u.bytes = minCursor(u.rest, r.Cursor), u.bytes-r.size()
		*r, u.records = timedRecord{}, u.records[:n-1]
	}
	if full {
		u.refillBelow = u.bytes / 2
	}
}

// ownBlockBytes is the unit in which own allocates. A block stays alive until its last record is taken.
const ownBlockBytes = 4 << 10

// own copies the borrowed fields of records, so that they keep no other memory alive.
func own(records []timedRecord) {
	size := 0
	for i := range records {
		if records[i].borrowed {
			size += len(records[i].fields)
		}
	}
	block := []byte{}
	for i := range records {
		r := &records[i]
		if !r.borrowed {
			continue
		}
		if len(r.fields) > cap(block)-len(block) {
			block = make([]byte, 0, max(len(r.fields), min(size, ownBlockBytes)))
		}
		block, size = append(block, r.fields...), size-len(r.fields)
		r.fields, r.borrowed = block[len(block)-len(r.fields):], false
	}
}

// due returns how many records have a timestamp up to cutoff.
func (u *upcoming) due(cutoff id.Timestamp) int {
	return sort.Search(len(u.records), func(i int) bool { return u.records[i].Time > cutoff })
}

// take removes and returns the first record.
func (u *upcoming) take() timedRecord {
	r := u.records[0]
	u.records[0], u.records, u.bytes = timedRecord{}, u.records[1:], u.bytes-r.size()
	if len(u.records) == 0 {
		u.records = nil
	}
	return r
}
