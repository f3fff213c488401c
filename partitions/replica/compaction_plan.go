package replica

import (
	"math"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// CompactionGrace is the longest time for which a new record is exempt from compaction, unless
// min.compaction.lag.ms is longer. It replaces Kafka's active segment: consumers that keep up see
// every record.
const CompactionGrace = 5 * time.Minute

// compactionGrace returns how long a new record is exempt from compaction unless segment.bytes follow it, in
// milliseconds. It is also the min time between two passes that size does not trigger.
func compactionGrace(s partitions.CompactionSettings) int64 {
	return min(s.SegmentMillis, s.MaxLag/2, CompactionGrace.Milliseconds())
}

// CompactionPlan is the leader's search for the next compaction point. Its owner calls Run in the
// background. If Proposes then reports true, the owner must confirm with an up-to-date catalog that
// the topic still has Settings, because records written after compaction was turned off must stay.
// Finally it calls Compactor.Planned.
type CompactionPlan struct {
	Settings partitions.CompactionSettings

	term     id.Term
	now      id.Timestamp
	previous id.Timestamp         // when this leader last chose a point
	requests []partitions.Request // that force a pass
	dirty    logSource            // from the first offset that is not compacted or being compacted
	stable   id.Offset            // no point may lie above it
	clean    int64                // bytes of the compacted segments
	logBytes int64                // LogSize.Bytes
	purged   id.Offset            // how far tombstones may be removed
	purges   bool                 // raising Purged that far would remove a tombstone
	redated  redatePoint
	// followsUp forces a pass as requests do. See followUp.
	followsUp bool

	through id.Offset // found, or 0
	next    planTrigger
}

// planTrigger says when to plan again: at a time or at a size of the log, whichever comes first. The
// zero value means at once.
type planTrigger struct {
	time     id.Timestamp
	logBytes int64
}

// loggedBatch is an entry that holds a batch.
type loggedBatch struct {
	index id.Index
	next  id.Offset
	time  id.Timestamp
}

// Proposes reports whether the plan has found a new compaction point.
func (p *CompactionPlan) Proposes() bool { return p.through != 0 || p.purges }

// Run searches the log. Ages are entry times. Errors are the log's.
func (p *CompactionPlan) Run(log partitions.Log) error {
	store, s := log.Compacted(), p.Settings
	// Compacted records that share a segment with dirty ones count as dirty, and so do queue entries: a
	// pass would free them.
	total, err := p.dirty.open(store)
	if err != nil {
		return err
	}
	oldest, found, err := p.firstDirty(log, p.dirty.first, p.dirty.last)
	if err != nil || !found {
		p.next = planTrigger{math.MaxInt64, p.logBytes + 1}
		return err
	}
	if oldest.next > p.stable {
		return nil // plan again as soon as the stable offset has passed it
	}
	deadline := after(oldest.time, s.MaxLag)
	forced := len(p.requests) > 0 || p.followsUp || p.now >= deadline
	if missing := p.missingBytes(total); missing > 0 && !forced {
		p.next = planTrigger{deadline, p.logBytes + missing}
		return nil
	}
	// Unless a point is found, wait until more records are eligible.
	grace := compactionGrace(s)
	due := max(after(oldest.time, max(s.MinLag, grace)), p.previous+id.Timestamp(grace), p.now+id.Timestamp(grace/16))
	p.next = planTrigger{min(due, deadline), p.logBytes + min(max(s.SegmentBytes-total, s.SegmentBytes/4), 1<<60)}

	newest, found, err := p.newestEligible(log, oldest)
	if err != nil || !found {
		return err
	}
	rest, err := p.bytesAfter(log, newest)
	eligible := total - rest
	rested := int64(p.now-p.previous) >= grace || eligible >= s.SegmentBytes
	if err == nil && (forced || rested && p.missingBytes(eligible) == 0) {
		p.through = newest.next
	}
	return err
}

// missingBytes returns how many more dirty bytes it takes to exceed the dirty ratio.
func (p *CompactionPlan) missingBytes(dirty int64) int64 {
	const never = 1 << 60
	ratio := p.Settings.DirtyRatio
	if ratio >= 1 {
		return never
	}
	return max(0, int64(min(float64(p.clean)*ratio/(1-ratio), never))+1-dirty)
}

// after adds milliseconds to a time without overflowing.
func after(t id.Timestamp, millis int64) id.Timestamp {
	return t + id.Timestamp(min(millis, math.MaxInt64/2))
}

// firstDirty returns the first batch from entry lo to entry hi that is not compacted yet.
func (p *CompactionPlan) firstDirty(log partitions.Log, lo, hi id.Index) (b loggedBatch, found bool, err error) {
	e, s, found, err := findEntry(log, lo, hi+1, func(e *partitions.Entry, s partitions.Span) bool {
		return e.Type == partitions.EntryBatch && s.Next > p.dirty.from
	})
	return loggedBatch{e.Index, s.Next, p.redated.timeOf(&e)}, found, err
}

// bytesAfter returns the size of the log from the batch after b on. A pass through b frees the rest,
// including the queue entries that follow b.
func (p *CompactionPlan) bytesAfter(log partitions.Log, b loggedBatch) (int64, error) {
	next, found, err := p.firstDirty(log, b.index+1, p.dirty.last)
	if err != nil {
		return 0, err
	}
	if !found {
		next.index = p.dirty.last + 1
	}
	return log.Compacted().BytesFrom(next.index)
}

// newestEligible finds the last batch that may be compacted, by binary search: their times never
// decrease.
func (p *CompactionPlan) newestEligible(log partitions.Log, oldest loggedBatch) (b loggedBatch, found bool, err error) {
	for lo, hi := oldest.index, p.dirty.last; lo <= hi; {
		middle := lo + (hi-lo)/2
		candidate, ok, err := p.firstDirty(log, middle, hi)
		if ok {
			ok, err = p.eligible(log, candidate)
		}
		switch {
		case err != nil:
			return loggedBatch{}, false, err
		case ok:
			b, found, lo = candidate, true, candidate.index+1
		default:
			hi = middle - 1
		}
	}
	return b, found, nil
}

func (p *CompactionPlan) eligible(log partitions.Log, b loggedBatch) (bool, error) {
	switch age := max(0, int64(p.now-b.time)); {
	case age < p.Settings.MinLag || b.next > p.stable:
		return false, nil
	case len(p.requests) > 0 || p.followsUp || age >= compactionGrace(p.Settings):
		return true, nil
	}
	following, err := log.Compacted().BytesFrom(b.index + 1)
	return following >= p.Settings.SegmentBytes, err
}
