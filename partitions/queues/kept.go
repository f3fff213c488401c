package queues

import (
	"fmt"
	"math"
	"slices"

	"troupe/partitions/id"
)

// A queue without a dead-letter topic keeps its exhausted records in State.Kept. For deliveries they are
// finished: they hold back neither their key nor the start offset, and do not count toward MaxUnfinished.
// They leave by a redrive, a discard, a dead letter, a reset to before them, or their deletion from the log.
//
// A rejected record is not kept. Its worker has chosen that outcome, and workers that reject records
// routinely would fill the state.

const (
	// MaxListedKept bounds the records of one OpListKept.
	MaxListedKept = 1000
	// maxRestoredKept bounds the ranges that resets can add. It is above what a queue can collect by itself.
	maxRestoredKept = 2 * MaxStateBytes / rangeBytes
)

// keptView returns a State whose Ranges are the kept ones, and whose sums start at 0.
func (s *State) keptView() *State { return &State{Ranges: s.Kept} }

// keptBytes returns what the kept records count toward MaxStateBytes.
func (s *State) keptBytes() int { return len(s.Kept)*rangeBytes + s.keptReasonBytes }

// overwriteKept is overwrite for the kept records.
func (s *State) overwriteKept(changes []Range) {
	if len(changes) == 0 {
		return
	}
	view := s.keptView()
	view.overwrite(changes)
	s.Kept, s.keptRecords, s.keptReasonBytes = view.Ranges, s.keptRecords+view.records[Dead], s.keptReasonBytes+view.reasonBytes
}

// applyKept applies an update's changes, and removes the records that it makes unfinished again.
func (s *State) applyKept(u *Update) {
	if s.overwriteKept(u.Kept); len(s.Kept) == 0 {
		return
	}
	var revived []Range
	for i := range u.Ranges {
		if r := &u.Ranges[i]; r.Phase != Finished {
			revived = s.appendKeptRemovals(revived, r.Span)
		}
	}
	s.overwriteKept(revived)
}

// appendKeptRemovals appends the changes that remove the kept records in a span.
func (s *State) appendKeptRemovals(changes []Range, span Span) []Range {
	for i := s.keptView().search(span.First); i < len(s.Kept) && max(s.Kept[i].First, span.First) < min(s.Kept[i].Next, span.Next); i++ {
		changes = appendRange(changes, Range{Span: s.Kept[i].within(span).Span})
	}
	return changes
}

// keptAmong returns the changes that remove the kept records in ascending spans.
func (s *State) keptAmong(spans ...Span) (removals []Range) {
	for _, span := range spans {
		removals = s.appendKeptRemovals(removals, span)
	}
	return removals
}

// keep adds to an update that the records of a Dead range are kept.
func (q *queue) keep(r Range, u *Update) {
	r.Until = q.leader.view.Time - q.leader.view.Ahead
	u.set(Range{Span: r.Span})
	u.Kept = appendRange(u.Kept, r)
}

// keptFull reports whether kept records alone fill the state of the partition's queues.
func (l *Leader) keptFull() bool {
	bytes := 0
	for _, q := range l.queues {
		bytes += q.keptBytes()
	}
	return bytes >= MaxStateBytes
}

// listKept carries out an OpListKept.
func (q *queue) listKept(c *call) {
	left := id.Offset(min(max(c.MaxRecords, 1), MaxListedKept))
	for _, span := range c.Spans {
		for r := range q.keptView().cover(span) {
			if r.Phase == Finished {
				continue
			}
			r.Next = r.First + min(r.Next-r.First, left)
			c.resp.Kept = append(c.resp.Kept, r)
			if left -= r.Next - r.First; left == 0 {
				return
			}
		}
	}
}

// discardKept carries out an OpDiscardKept.
func (q *queue) discardKept(c *call) error {
	u := q.update()
	u.Kept = q.keptAmong(c.Spans...)
	if err := q.commitRanges(&u, c); err != nil {
		return err
	}
	for _, r := range u.Kept {
		c.resp.Redriven = append(c.resp.Redriven, r.Span)
	}
	return nil
}

// trimKept forgets the kept records that were deleted from the log.
func (q *queue) trimKept() error {
	logStart := q.leader.view.LogStart
	if len(q.Kept) == 0 || q.Kept[0].First >= logStart {
		return nil
	}
	u := q.update()
	u.Kept = q.keptAmong(Span{0, logStart})
	u.Totals.Trimmed = recordsIn(u.Kept)
	return q.commit(&u, nil)
}

// resetKept adds to the update of an OpReset the changes that restore the request's kept records. It adds
// only differences, because a standby resets its queues again and again.
func (q *queue) resetKept(c *call, u *Update) error {
	v := &q.leader.view
	var wanted State
	for _, s := range clip(c.Kept, Span{v.LogStart, u.Next}) {
		wanted.Ranges = appendRange(wanted.Ranges, Range{Span: s, Phase: Dead, Cause: Exhausted})
	}
	added := 0
	for want := range wanted.cover(Span{0, u.Next}) {
		for have := range q.keptView().cover(want.Span) {
			if want.Phase == Dead && have.Phase == Finished {
				added++
			} else if want.Phase == have.Phase || !v.Mirror {
				continue
			}
			u.Kept = appendRange(u.Kept, want.within(have.Span))
		}
	}
	if n := len(q.Kept) + added; added > 0 && n > maxRestoredKept {
		return fmt.Errorf("%d ranges of kept records exceed the limit of %d per partition: %w", n, maxRestoredKept, ErrLimit)
	}
	return nil
}

// describeKept adds the kept records to a status.
func (q *queue) describeKept(s *Status, detail bool) {
	s.Kept = q.keptRecords
	for i := 0; detail && i < len(q.Kept); i++ {
		s.KeptSpans = appendSpan(s.KeptSpans, q.Kept[i].Span)
	}
}

// checkKept returns an error if the kept records violate their invariants.
func (s *State) checkKept() error {
	if slices.ContainsFunc(s.Kept, func(r Range) bool { return r.Phase != Dead }) {
		return fmt.Errorf("queue %d keeps a record that is not dead", s.Queue)
	}
	return (&State{Queue: s.Queue, Next: s.Next, Ranges: s.Kept}).checkOrder()
}

// keptSums returns what keptRecords and keptReasonBytes must be.
func (s *State) keptSums() (records int64, reasonBytes int) {
	var sums State
	sums.count(s.Kept, 1)
	return sums.records[Dead], sums.reasonBytes
}

// cutKept forgets the kept records from an offset on.
func (s *State) cutKept(next id.Offset) { s.overwriteKept(s.keptAmong(Span{next, math.MaxInt64})) }
