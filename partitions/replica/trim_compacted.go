package replica

import (
	"troupe/partitions"
	"troupe/partitions/id"
)

// compactedTrimBytes is how much of the log one Trim drops after a pass. Appends wait while the files
// are removed. Like trimBytes, it may be exceeded to reach a kept state.
const compactedTrimBytes = 8 << 20

// compactedTrim tracks the trims of entries whose records are in compacted or tiered segments.
type compactedTrim struct {
	// end and below are the limits of the last such trim that dropped nothing.
	end   id.Offset
	below id.Index
	// delayed is set while a lagging follower limits the trim, and ticks counts for how long. Once
	// that reaches TrimDelayTicks, nothing is delayed until no follower lags or the trims are done.
	delayed bool
	ticks   int
	// elected is peers.ticks when this replica last became a ready leader.
	elected int
}

// extend extends a Trim to this replica's compacted end, and reports whether that may drop
// anything. The applied compaction point must not be used: the pass may not have run here. A lagging
// follower delays the trim by up to maxDelay ticks, unless the disk is full.
func (t *compactedTrim) extend(trim *Trim, owner *trimmer, maxDelay int, diskFull bool) bool {
	t.delayed = false
	// Queue entries may follow the last compacted record, and are dropped without another pass.
	done := trim.End < trim.Base.NextOffset || trim.End == trim.Base.NextOffset && (trim.End == 0 || !owner.hasQueueEntries())
	if done {
		t.ticks = 0
	} else if slowest := owner.host.slowestFollower(); slowest >= trim.Below {
		t.ticks = 0
	} else if t.ticks < maxDelay && !diskFull {
		t.delayed, trim.Below = true, slowest
	}
	if done || trim.Below <= trim.Base.Index || trim.End == t.end && trim.Below <= t.below {
		return false
	}
	t.end, t.below, trim.compacted = trim.End, trim.Below, true
	return true
}

// tick reports whether a lagging follower has delayed a trim, which must then be considered again.
func (t *compactedTrim) tick() bool {
	if t.delayed {
		t.ticks++
	}
	return t.delayed
}

// Compacted reports whether the trim follows a pass or an upload.
func (t *Trim) Compacted() bool { return t.compacted }

// Prepare does the reading for Run, and returns how many bytes it read, but at least 1. Unlike Run it
// may be called while the log is written. It returns 0 if there is nothing to drop.
func (t *Trim) Prepare(log partitions.Log) (bytes int64, err error) {
	if err := t.rollDeleted(log); err != nil {
		return 0, err
	}
	if store := log.Compacted(); store != nil && t.compacted {
		if err := store.Roll(t.End); err != nil {
			return 0, err
		}
		t.Below = min(t.Below, store.FrontIndex(compactedTrimBytes))
	}
	end, err := log.FrontEnd(t.limit(), t.Below)
	if err != nil || end <= t.Base.Index {
		return 0, err
	}
	t.prepared, err = t.findBase(log, end)
	return max(1, t.read), err
}

// limit returns the offset below which no record of the log is needed.
func (t *Trim) limit() id.Offset {
	if t.compacted {
		return max(t.Start, t.End)
	}
	return t.Start
}

// requiredEnd returns Checkpoint.RequiredEnd for a new base.
func (t *Trim) requiredEnd(base *partitions.Checkpoint) id.Offset {
	if end := max(t.Base.RequiredEnd, min(base.NextOffset, t.required)); end > t.Start {
		return end
	}
	return 0
}
