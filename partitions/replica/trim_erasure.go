package replica

import (
	"cmp"

	"troupe/partitions"
	"troupe/partitions/id"
)

// A new log start causes a trim only if a closed segment can go at that moment. This file removes the
// other segments without live records: the active one, and one that was closed later. The active one
// goes only once records have stopped arriving, so a partition that is trimmed to its end again and
// again pays for no further fsync.

// defaultSegmentMillis is the default of segment.ms.
const defaultSegmentMillis = 7 * 24 * 3600 * 1000

// segmentMillis returns Write.SegmentMillis. Internal partitions are limited only by size.
func (r *replicaState) segmentMillis() int64 {
	if r.stateMachine != nil {
		return 0
	}
	return max(cmp.Or(r.options.Settings.SegmentMillis, defaultSegmentMillis), int64(r.limits.MinSegmentMillis))
}

// erasure tracks the Trim for such segments.
type erasure struct {
	next id.Offset // the high watermark at the last check
	// index is what a durable checkpoint must cover before the Trim starts, or 0 if none is wanted.
	index id.Index
	roll  bool // the Trim should close the active segment
}

// start reports whether the wanted Trim can start now, and prepares it if so.
func (e *erasure) start(trim *Trim, saved id.Index) bool {
	if e.index == 0 || saved < e.index {
		return false
	}
	e.index, trim.roll = 0, e.roll
	return true
}

// checkErasure requests a Trim if a segment has only deleted records. It is called a few times a
// minute while the log is written, and once more when it rests.
func (t *trimmer) checkErasure() {
	a := &t.applied
	emptied := a.logStart == a.next && a.next == t.erasure.next
	t.erasure.next = a.next
	if t.base == nil || a.logStart <= t.base.NextOffset || t.compactor.store == nil || t.summarizer.store == nil {
		return
	}
	closedLater := a.logStart == t.checkpoint.start && !t.pending && t.awaits == 0 && t.checkpoint.pending == 0 &&
		t.summarizer.store.MayDropFirst(a.logStart, a.index)
	if !emptied && !closedLater {
		return
	}
	t.erasure.index, t.erasure.roll = a.index-id.Index(len(t.writes.withheld)), emptied
	if t.erasure.index > t.checkpoint.saved {
		t.host.wantCheckpointSoon()
		t.host.considerCheckpoint()
	} else {
		t.considerTrim()
	}
}

// rollDeleted closes the active segment if the Trim is to drop it. A second call does nothing.
func (t *Trim) rollDeleted(log partitions.Log) error {
	if !t.roll {
		return nil
	}
	return log.Compacted().Roll(t.Start)
}
