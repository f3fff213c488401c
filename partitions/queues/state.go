package queues

import (
	"iter"
	"slices"
	"sort"
	"time"

	"troupe/partitions/id"
)

// Phase is the delivery state of a record. The values are stored, and never change.
type Phase uint8

// The phases.
const (
	Finished  Phase = 0 // only in an Update
	Available Phase = 1
	Locked    Phase = 2
	Delayed   Phase = 3
	Dead      Phase = 4
)

// String returns the phase's name.
func (p Phase) String() string {
	return [...]string{"finished", "available", "locked", "delayed", "dead"}[p]
}

// Range is a span of records in the same state. Fields that do not apply to its Phase are zero.
type Range struct {
	Span
	Phase Phase
	Cause Cause // if Dead
	Count int16 // deliveries so far

	// Millis is the duration of a lock or delay, and Until its end in entry time. They are read only
	// by the next leader. In State.Kept, Until is when the records died, or 0 if they were restored.
	Millis int32
	Until  id.Timestamp

	Lock   Lock   // if Locked
	Holder Holder // if Locked
	Reason string // if Dead
	// Key is the hash of the records' key (see storedKey), if they were locked with Config.KeyOrder
	// and Config.StoreKeys. It outlasts the records, which retention or compaction may remove.
	Key uint64

	// deadline is Until on the monotonic clock. It is set only in a Leader's copy.
	deadline time.Duration
}

// within returns the part of r in a span that overlaps it.
func (r Range) within(s Span) Range {
	r.First, r.Next = max(r.First, s.First), min(r.Next, s.Next)
	return r
}

// continuedBy reports whether next can be merged into r.
func (r Range) continuedBy(next Range) bool {
	adjacent := r.Next == next.First
	r.Span = next.Span
	return adjacent && r == next
}

// appendRange appends a range, or merges it into the last one.
func appendRange(ranges []Range, r Range) []Range {
	if n := len(ranges); n > 0 && ranges[n-1].continuedBy(r) {
		ranges[n-1].Next = r.Next
		return ranges
	}
	return append(ranges, r)
}

// appendSpan appends a span, or merges it into the last one.
func appendSpan(spans []Span, s Span) []Span {
	if n := len(spans); n > 0 && spans[n-1].Next == s.First {
		spans[n-1].Next = s.Next
		return spans
	}
	return append(spans, s)
}

// State is the delivery state of one queue in one partition.
type State struct {
	Queue ID
	Next  id.Offset
	// LastLock is the highest lock number so far.
	LastLock Lock
	Totals   Totals
	// Ranges are ascending, disjoint and below Next. None is empty, Finished, or continued by the next
	// one, so equal states have equal ranges.
	Ranges []Range
	// Zones are ascending, disjoint and below Next. Their waiting records are not in Ranges.
	Zones []Zone

	records     [Dead + 1]int64 // in Ranges, by phase
	reasonBytes int             // in Ranges

	// Kept has the exhausted records that no dead-letter topic takes; see kept.go. Its ranges are Dead, and
	// ordered as Ranges are.
	Kept            []Range
	keptRecords     int64
	keptReasonBytes int
}

// rangeBytes is what a range counts toward MaxStateBytes, apart from its reason. It is about the
// encoded size of a locked one.
const rangeBytes = 48

func (s *State) size() int {
	return len(s.Ranges)*rangeBytes + s.reasonBytes + len(s.Zones)*zoneBytes + s.keptBytes()
}

func (s *State) unfinished() int64 {
	return s.records[Available] + s.records[Locked] + s.records[Delayed] + s.records[Dead]
}

// start returns the lowest offset that is neither finished nor waiting in a zone.
func (s *State) start() id.Offset {
	if len(s.Ranges) > 0 {
		return s.Ranges[0].First
	}
	return s.Next
}

// search returns the index of the first range that ends above an offset.
func (s *State) search(offset id.Offset) int {
	return sort.Search(len(s.Ranges), func(i int) bool { return s.Ranges[i].Next > offset })
}

// at returns the state of one record below Next.
func (s *State) at(offset id.Offset) Range {
	one := Span{offset, offset + 1}
	if i := s.search(offset); i < len(s.Ranges) && s.Ranges[i].First <= offset {
		return s.Ranges[i].within(one)
	}
	return Range{Span: one}
}

// cover yields consecutive ranges that cover a span, including Finished ones. The state must not
// change meanwhile.
func (s *State) cover(span Span) iter.Seq[Range] {
	return func(yield func(Range) bool) {
		for i := s.search(span.First); span.First < span.Next; {
			r := Range{Span: span}
			switch {
			case i == len(s.Ranges):
			case s.Ranges[i].First > span.First:
				r.Next = min(r.Next, s.Ranges[i].First)
			default:
				r = s.Ranges[i].within(span)
				i++
			}
			span.First = r.Next
			if !yield(r) {
				return
			}
		}
	}
}

func (s *State) apply(u *Update) {
	if u.Zones != nil {
		s.prepareZones(u.Zones, u.Next)
	}
	s.moveNext(u.Next)
	s.overwrite(u.Ranges)
	s.applyKept(u)
	if u.Zones != nil {
		for _, c := range u.Zones.Changes {
			s.changeZone(c)
		}
	}
	s.LastLock = max(s.LastLock, u.Lock)
	s.Totals.add(&u.Totals)
}

// moveNext makes the offsets up to next available, or forgets those from next on.
func (s *State) moveNext(next id.Offset) {
	switch {
	case next > s.Next:
		s.overwrite([]Range{{Span: Span{s.Next, next}, Phase: Available}})
	case next < s.Next:
		s.overwrite([]Range{{Span: Span{next, s.Next}}})
		s.cutZones(next)
		s.cutKept(next)
	}
	s.Next = next
}

// mergeDistance is the max number of unchanged ranges that overwrite copies between two changes.
const mergeDistance = 64

// overwrite replaces the state of the offsets in changes, which are ascending and disjoint.
func (s *State) overwrite(changes []Range) {
	for len(changes) > 0 {
		n, at := 1, s.search(changes[0].Next)
		for ; n < len(changes); n++ {
			if far := at + mergeDistance; far < len(s.Ranges) && s.Ranges[far].Next <= changes[n].First {
				break
			}
			at = s.search(changes[n].Next)
		}
		s.merge(changes[:n])
		changes = changes[n:]
	}
	if cap(s.Ranges) > 64 && len(s.Ranges) < cap(s.Ranges)/8 {
		s.Ranges = slices.Clone(s.Ranges)
	}
}

// merge rebuilds the ranges that lie between or touch the changes.
func (s *State) merge(changes []Range) {
	first, last := changes[0].First, changes[len(changes)-1].Next
	lo, hi := s.search(first-1), s.search(last)
	if hi < len(s.Ranges) && s.Ranges[hi].First <= last {
		last = s.Ranges[hi].Next
		hi++
	}
	if lo < hi {
		first = min(first, s.Ranges[lo].First)
	}
	var buffer [8]Range
	merged := buffer[:0]
	keep := func(span Span) {
		for r := range s.cover(span) {
			if r.Phase != Finished {
				merged = appendRange(merged, r)
			}
		}
	}
	for _, c := range changes {
		keep(Span{first, c.First})
		first = c.Next
		if c.Phase != Finished {
			merged = appendRange(merged, c)
		}
	}
	keep(Span{first, last})
	s.count(s.Ranges[lo:hi], -1)
	s.count(merged, 1)
	s.Ranges = slices.Replace(s.Ranges, lo, hi, merged...)
}

// count adds ranges to the derived sums, or subtracts them.
func (s *State) count(ranges []Range, sign int) {
	for i := range ranges {
		r := &ranges[i]
		s.records[r.Phase] += int64(sign) * int64(r.Next-r.First)
		s.reasonBytes += sign * len(r.Reason)
	}
}

// fields lists the totals in the order of their encoding.
func (t *Totals) fields() [9]*int64 {
	return [...]*int64{
		&t.Delivered, &t.Accepted, &t.Released, &t.Expired, &t.Rejected, &t.Exhausted, &t.DeadLettered, &t.Trimmed,
		&t.Redriven,
	}
}

func (t *Totals) add(other *Totals) {
	added := other.fields()
	for i, field := range t.fields() {
		*field += *added[i]
	}
}
