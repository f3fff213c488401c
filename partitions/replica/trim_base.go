package replica

import (
	"bytes"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

// findBase returns the base for a trim that may drop the segments through end. It prefers a state that
// was kept near there to a replay. It returns the old base if the trim should wait for such a state.
func (t *Trim) findBase(log partitions.Log, end id.Index) (*partitions.Checkpoint, error) {
	if store := log.Summaries(); store != nil {
		switch c := t.nearestState(store, end); {
		case c == nil:
		case c.Index <= t.maxIndex && c.NextOffset <= t.limit():
			t.kept, t.short = true, c.Index < end
			return t.baseOf(c), nil
		case t.mayWait && c.Index > end:
			t.awaits = c.NextOffset
			return t.Base, nil
		}
	}
	return t.advance(log, end)
}

// nearestState returns the last state after the base that was kept at or before end, or else the first one
// after end. It looks ahead only past states that were omitted, whose distance is bounded.
func (t *Trim) nearestState(store partitions.SummaryStore, end id.Index) *partitions.Checkpoint {
	for last := end; last > t.Base.Index; {
		if s, _ := store.Load(last); t.matchesLog(s.State) {
			return s.State
		}
		first, _ := store.SegmentAt(last)
		if first > last {
			return nil // a snapshot has replaced the log
		}
		last = first - 1
	}
	for last := end; last != 0; _, last = store.SegmentAt(last + 1) {
		s, ok := store.Load(last)
		if t.matchesLog(s.State) {
			return s.State
		}
		if !ok || s.State != nil {
			break
		}
	}
	return nil
}

// matchesLog reports whether c, which may be nil, has the term of its entry. A log that has lost its end may
// have summaries of entries that a later leader has replaced.
func (t *Trim) matchesLog(c *partitions.Checkpoint) bool {
	if c == nil {
		return false
	}
	term, err := t.terms.term(c.Index)
	return err == nil && term == c.Term
}

// baseOf completes a state to a base, in the formats that the feature level allows.
func (t *Trim) baseOf(state *partitions.Checkpoint) *partitions.Checkpoint {
	c := new(*state)
	c.RequiredEnd, c.Tier, c.Aborted = t.requiredEnd(c), c.Tier.Newer(t.tier), partitions.AbortedRanges{}
	if !t.history {
		c.History = partitions.History{}
	}
	if t.extended {
		c.SetGaps(t.gaps)
	} else {
		c.TracksGaps, c.Gaps, c.ProducerTimes = false, nil, nil
	}
	return c
}

// Check panics with an InvariantError if Prepare has chosen a kept state that differs from the result of
// a replay. Tests and the simulator call it before Run. It does not apply after an accepted loss, which
// leaves the effects of lost entries in the checkpoints.
func (t *Trim) Check(log partitions.Log) {
	if !t.kept || t.prepared == nil {
		return
	}
	kept := *t.prepared
	replayed, err := t.advance(log, kept.Index)
	if err != nil {
		return // the entries are damaged or gone
	}
	// A checkpoint from an earlier feature level leaves these incomplete, in one state or the other.
	replayed.ProducerTimes, replayed.History.Terms = kept.ProducerTimes, kept.History.Terms
	if kept.History.Fingerprint == 0 || replayed.History.Fingerprint == 0 {
		replayed.History = kept.History
	}
	if !bytes.Equal(kept.AppendTo(nil), replayed.AppendTo(nil)) {
		panic(&partitions.InvariantError{
			Invariant: "a kept state must equal the replayed state", Got: fmt.Sprintf("%+v", kept), Want: fmt.Sprintf("%+v", *replayed),
		})
	}
}
