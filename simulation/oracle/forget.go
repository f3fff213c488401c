package oracle

import (
	"math"
	"slices"
	"time"

	"troupe/partitions/id"
)

// Totals counts a history's operations.
type Totals struct {
	Sends, Acknowledged, Unknown, Records, Polls int
}

func (t *Totals) add(s *Send) {
	t.Sends++
	t.Records += len(s.Values)
	switch s.Outcome {
	case OutcomeAcknowledged:
		t.Acknowledged++
	case OutcomeUnknown:
		t.Unknown++
	}
}

// Totals counts all operations, including the forgotten ones.
func (h *History) Totals() Totals {
	t := h.forgotten
	t.Polls += len(h.Polls)
	for _, s := range h.Sends {
		t.add(s)
	}
	return t
}

// StartsAt returns each partition's highest log start offset that a trim had returned by a time.
func (h *History) StartsAt(at time.Duration) map[id.Partition]id.Offset {
	starts := map[id.Partition]id.Offset{}
	for _, t := range h.Trims {
		if t.Completed <= at {
			starts[t.Partition] = max(starts[t.Partition], t.LogStart)
		}
	}
	return starts
}

// Forget shortens a history that has just passed Judge. No client may read a record below its
// partition's horizon again, and the horizon of a deleted partition is math.MaxInt64. No message is
// delayed by more than maxDelay.
//
// Later operations are checked as strictly as before: the operations with the highest offsets stay,
// and a forgotten value that appears again counts as invented.
func (h *History) Forget(horizons map[id.Partition]id.Offset, now, maxDelay time.Duration) {
	f := forgetting{History: h, horizons: horizons, old: now - maxDelay, maxDelay: maxDelay}
	h.Tables = nil
	f.reads()
	f.sends()
	f.commits()
}

// forgetting is one call of Forget.
type forgetting struct {
	*History
	horizons      map[id.Partition]id.Offset
	old, maxDelay time.Duration
}

func (f *forgetting) deleted(p id.Partition) bool { return f.horizons[p] == math.MaxInt64 }

// series identifies operations whose offsets bind the same later operations.
type series struct {
	partition     id.Partition
	client        int
	weak, ignored bool
}

// dropOld drops the old operations, except for those with the highest start and end of each series.
func dropOld[T any](f *forgetting, all []*T, describe func(*T) (s series, start, end id.Offset, old bool)) []*T {
	type highest struct {
		start, end     id.Offset
		byStart, byEnd *T
	}
	kept := map[series]highest{}
	for _, op := range all {
		if s, start, end, old := describe(op); old {
			k := kept[s]
			if start >= k.start {
				k.start, k.byStart = start, op
			}
			if end >= k.end {
				k.end, k.byEnd = end, op
			}
			kept[s] = k
		}
	}
	return slices.DeleteFunc(all, func(op *T) bool {
		s, _, _, old := describe(op)
		return f.deleted(s.partition) || old && kept[s].byStart != op && kept[s].byEnd != op
	})
}

func (f *forgetting) reads() {
	// A poll that has passed the checks is needed only as the evidence that a record was read.
	seen := map[Seen]bool{}
	for _, p := range f.Polls {
		needed, horizon := false, f.horizons[p.Partition]
		for _, r := range p.Records {
			if r.Offset >= horizon && !seen[r] {
				needed, seen[r] = true, true
			}
		}
		if !needed {
			p.Records, p.Next = nil, 0
		} else if p.Offset < horizon {
			p.Records = slices.DeleteFunc(p.Records, func(r Seen) bool { return r.Offset < horizon })
			p.Offset = p.Records[0].Offset
		}
	}
	polls := len(f.Polls)
	f.Polls = dropOld(f, f.Polls, func(p *Poll) (series, id.Offset, id.Offset, bool) {
		s := series{p.Partition, p.Client, p.Weak, p.Damaged || p.Anonymous}
		return s, p.LogStart, p.HighWatermark, p.Completed < f.old && len(p.Records) == 0
	})
	f.forgotten.Polls += polls - len(f.Polls)
	f.Lists = dropOld(f, f.Lists, func(l *List) (series, id.Offset, id.Offset, bool) {
		old := l.Completed < f.old && l.Latest <= f.horizons[l.Partition]
		return series{l.Partition, l.Client, l.Weak, l.Proposed}, l.Earliest, l.Latest, old
	})
	f.Searches = dropOld(f, f.Searches, func(s *Search) (series, id.Offset, id.Offset, bool) {
		old := s.Completed < f.old && s.HighWatermark <= f.horizons[s.Partition]
		return series{s.Partition, s.Client, s.Weak, false}, 0, s.HighWatermark, old
	})
	f.Trims = dropOld(f, f.Trims, func(t *Trim) (series, id.Offset, id.Offset, bool) {
		return series{partition: t.Partition}, t.LogStart, t.Before, t.Invoked < f.old
	})
}

// sends drops the sends of which no copy can be at or above the horizon.
func (f *forgetting) sends() {
	// Whatever reached a partition before this time is below its horizon.
	passed := map[id.Partition]time.Duration{}
	for _, s := range f.Sends {
		if s.Outcome == OutcomeAcknowledged && !s.Quiet && s.Base >= 0 && s.Base < f.horizons[s.Partition] {
			passed[s.Partition] = max(passed[s.Partition], s.Invoked)
		}
	}
	arrived := func(p id.Partition, sent time.Duration) bool { return f.deleted(p) || sent+f.maxDelay < passed[p] }
	// A send in a burst may never complete, but it is not retried either.
	ended := map[*Send]bool{}
	f.Bursts = slices.DeleteFunc(f.Bursts, func(b *Burst) bool {
		over := len(b.Sends) > 0 && arrived(b.Partition, b.Sends[len(b.Sends)-1].Invoked)
		for _, s := range b.Sends {
			ended[s] = over
		}
		return over
	})
	f.Sends = slices.DeleteFunc(f.Sends, func(s *Send) bool {
		drop, pipelined := ended[s]
		switch {
		case pipelined:
		case s.Completed == 0:
		case s.Outcome == OutcomeFailed:
			drop = s.Completed < f.old
		default:
			drop = arrived(s.Partition, s.Completed)
		}
		if drop {
			f.forgotten.add(s)
		}
		return drop
	})
}

// commits drops what an old, acknowledged commit has superseded.
func (f *forgetting) commits() {
	floors := map[shared]*GroupCommit{}
	for _, c := range f.Commits {
		if c.Completed < f.old {
			floors[shared{c.Group, c.Partition}] = c
		}
	}
	f.Commits = slices.DeleteFunc(f.Commits, func(c *GroupCommit) bool {
		floor := floors[shared{c.Group, c.Partition}]
		return floor != nil && c.Invoked < floor.Invoked && c.Offset <= floor.Offset
	})
	f.Offsets = slices.DeleteFunc(f.Offsets, func(o *GroupOffset) bool {
		floor := floors[shared{o.Group, o.Partition}]
		return floor != nil && o.Offset <= floor.Offset
	})
}
