package replica

import (
	"fmt"
	"math"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
)

// A leader with a wrong clock can leave an entry time far in the future, and nothing would age until
// that date. A later leader repairs it with an EntryRedate, which has no payload. The entry's own time
// becomes the entry time, and everything older counts as written at that moment. That is an upper bound
// on the true times, so state expires up to one period late, but never early.
//
// The leader that goes back may itself be the one with the wrong clock, and the correction of that clock
// would then age everything at once. So the partition remembers the time that it went back from, and is
// redated again when a clock reaches it.

const (
	// maxTimeAhead is how far the entry time may be ahead of the leader's clock. Two clocks that count as
	// agreeing can differ by this much.
	maxTimeAhead = id.Timestamp(2 * JumpMost / time.Millisecond)
	// maxPeaks bounds Redating.Peaks. The lowest one is dropped.
	maxPeaks = 8
)

// datedMachine is a StateMachine whose state expires by the timestamps of its commands.
type datedMachine interface {
	// Clock returns the newest of those timestamps.
	Clock() id.Timestamp
	// Redate sets the clock, and every time by which something expires.
	Redate(at id.Timestamp)
}

// redateMachine applies an entry to m, which may be nil, if it is an EntryRedate.
func redateMachine(m partitions.StateMachine, e *partitions.Entry) {
	if dated, ok := m.(datedMachine); ok && e.Type == partitions.EntryRedate {
		dated.Redate(e.AppendTime)
	}
}

// stepRedate applies an EntryRedate.
func (a *applied) stepRedate(e partitions.Entry) error {
	if len(e.Payload) != 0 {
		return fmt.Errorf("entry %d redates the partition, but has a payload: %w", e.Index, partitions.ErrDamaged)
	}
	at := e.AppendTime
	peaks := append(slices.Clone(a.redating.Peaks), a.clock)
	slices.Sort(peaks)
	peaks = slices.DeleteFunc(slices.Compact(peaks), func(t id.Timestamp) bool { return t <= at })
	a.clock, a.redating = at, partitions.Redating{Index: e.Index, Time: at, Peaks: fixed.NilIfEmpty(peaks[max(0, len(peaks)-maxPeaks):])}

	for p := a.producers.order.Front(); p != nil; p = p.Next() {
		p.Value.(*trackedProducer).usedAt = at
	}
	for _, t := range a.transactions.open {
		t.Started = min(t.Started, at) // it is only displayed
	}
	a.dates = a.dates.Redated(at)
	if marks := a.compaction.Marks; len(marks) > 0 {
		a.compaction.Marks = []partitions.SettledMark{{Offset: marks[len(marks)-1].Offset, Time: at}}
	}
	return nil
}

// latestTime returns the highest time that an entry has had.
func (a *applied) latestTime() id.Timestamp {
	if peaks := a.redating.Peaks; len(peaks) > 0 {
		return max(a.clock, peaks[len(peaks)-1])
	}
	return a.clock
}

// redatePoint is the last EntryRedate, for searches of the log.
type redatePoint struct {
	index id.Index
	time  id.Timestamp
}

func redatePointOf(d *partitions.Redating) redatePoint { return redatePoint{d.Index, d.Time} }

// timeOf returns the time from which an entry ages. It never decreases along the log.
func (p redatePoint) timeOf(e *partitions.Entry) id.Timestamp {
	if e.Index < p.index {
		return p.time
	}
	return e.AppendTime
}

// redater is a leader's state for proposing an EntryRedate.
type redater struct {
	proposed id.Index // of the newest one
	// While the entry time is too far ahead, waiting is set, and since is the monotonic time at which that
	// was noticed.
	waiting bool
	since   time.Duration
}

// TimeRange returns the times that fit the partition's state: from first to below next. While a leader's
// clock is outside that range, the owner must call Retain, whatever the topic's settings are.
func (r *Replica) TimeRange() (first, next id.Timestamp) {
	newest := r.applied.clock
	if dated, ok := r.stateMachine.(datedMachine); ok {
		newest = max(newest, dated.Clock())
	}
	switch peaks := r.applied.redating.Peaks; {
	case r.clock.misdated && r.integrity():
		next = math.MinInt64
	case len(peaks) > 0:
		next = peaks[0]
	default:
		next = math.MaxInt64
	}
	return newest - maxTimeAhead, next
}

// Misdated reports whether the state may look older than it is, until an EntryRedate is applied. Nothing
// must expire meanwhile.
func (r *Replica) Misdated(now partitions.Moment) bool {
	believed := r.Believe(now).Time
	_, next := r.TimeRange()
	return believed >= next
}

// redatedSince reports whether an entry that the leader proposes now follows a later EntryRedate than p.
func (r *Replica) redatedSince(p redatePoint) bool {
	return p != redatePointOf(&r.applied.redating) || r.leading.redater.proposed > r.applied.index
}

// checkTime makes a leader propose an EntryRedate if one is needed. That works on a full disk, because
// compaction can free it.
func (r *Replica) checkTime(now partitions.Moment, agreed bool) {
	r.clock.disputed = !agreed
	d := &r.leading.redater
	if !agreed || r.serving() != nil || !r.integrity() || d.proposed > r.applied.index {
		return
	}
	at := r.Believe(now).Time
	first, next := r.TimeRange()
	ahead := now.Time < first && at == now.Time
	if ahead != d.waiting {
		d.waiting, d.since = ahead, now.Elapsed
	}
	// If no other broker confirms the clock, it may just not have been set yet.
	trusted := r.clockStatus().Confirmed != partitions.Moment{} || now.Elapsed-d.since >= JumpTrust
	switch {
	case ahead && trusted:
	case at >= next:
		at = r.entryTime(now)
	default:
		return
	}
	if index, err := r.proposeEntry(partitions.EntryRedate, at, nil); err == nil { // otherwise the next call tries again
		*d = redater{proposed: index}
		r.drain()
	}
}

// applyRedate performs the side effects of an EntryRedate in a running replica.
func (r *Replica) applyRedate(e *partitions.Entry) {
	redateMachine(r.stateMachine, e)
	r.clock.misdated = false
	r.compactor.replan()
}
