package exchange

import (
	"fmt"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// This file has the parts of a redriveStep that leave some letters pending by choice.

// maxPendingRanges bounds the ranges into which redrives of chosen letters can split the pending
// letters of a partition. It leaves room below queues.MaxUnfinished for maxKeptLetters and one step.
const maxPendingRanges = 8000

// selective reports whether the step may pass letters without deciding them.
func (s *redriveStep) selective() bool { return s.Chosen || s.List != nil }

// ranges returns the ranges of the cursor that this step may cover. They are in one partition.
func (s *redriveStep) ranges() []protocol.RedriveRange {
	n := 1
	for s.selective() && n < len(s.Cursor) && s.Cursor[n].ComparePartition(s.Cursor[0]) == 0 {
		n++
	}
	return s.Cursor[:n]
}

// chosenSpans returns the offsets of ranges.
func (s *redriveStep) chosenSpans() (spans []queues.Span) {
	for _, r := range s.ranges() {
		spans = append(spans, queues.Span{First: r.Next, Next: r.End})
	}
	return spans
}

// pendingAfter returns the internal queue's unfinished spans after this step, if it keeps the letters
// for which keep is true.
func (s *redriveStep) pendingAfter(keep func(*letter) bool) []queues.Span {
	offsets := slices.Clone(s.passed)
	for i := range s.letters {
		if keep(&s.letters[i]) {
			offsets = append(offsets, s.letters[i].at)
		}
	}
	slices.Sort(offsets)
	var kept []queues.Span
	for _, offset := range offsets {
		kept = appendOffset(kept, offset)
	}
	before := s.status.Unfinished
	if s.status.Next < s.read.First { // these offsets were not read, so any of them may be a letter
		before = append(slices.Clip(before), queues.Span{First: s.status.Next, Next: s.read.First})
	}
	return replaceSpans(before, s.read, kept)
}

// checkPending returns an error if the internal queue could not record a redrive of the chosen
// letters. Nothing may be redriven then, because a later redrive would repeat it.
func (s *redriveStep) checkPending() error {
	after := s.pendingAfter(func(*letter) bool { return false })
	if len(after) > maxPendingRanges && len(after) > len(s.status.Unfinished) {
		return fmt.Errorf("redrives of chosen dead letters have split the remaining ones into the max of %d ranges; "+
			"redrive or discard the older ones first: %w", maxPendingRanges, queues.ErrLimit)
	}
	return nil
}

// discard finishes the letters without a redrive. It needs the same permissions as one.
func (s *redriveStep) discard() {
	state := s.queues.broker.Catalog()
	for i := range s.letters {
		l := &s.letters[i]
		l.outcome = outcomeDiscarded
		if s.Allowed != nil && state.Topic(l.Topic) != nil {
			l.err = s.Allowed(catalog.OperationRead, l.Topic)
		}
	}
}

// advanceCursor removes the offsets below next from the ranges of this step, and completes it.
func (s *redriveStep) advanceCursor(next id.Offset) {
	for range s.ranges() {
		if r := &s.Cursor[0]; next < r.End {
			r.Next = max(r.Next, next)
			break
		}
		s.Cursor = s.Cursor[1:]
	}
	s.Done = len(s.Cursor) == 0
	s.done(nil)
}
