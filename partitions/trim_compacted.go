package partitions

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"troupe/partitions/id"
)

// compactedTrimBytes is how much of the log one Trim drops after a pass. Appends wait while the files
// are removed.
const compactedTrimBytes = 8 << 20

// compactedTrim tracks the trims of entries whose records are in compacted segments.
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

// trimCompacted extends a Trim to this replica's compacted end, and reports whether that may drop
// anything. The applied compaction point must not be used: the pass may not have run here.
func (r *Replica) trimCompacted(trim *Trim) bool {
	t := &r.trimming.compacted
	t.delayed = false
	// Queue entries may follow the last compacted record, and are dropped without another pass.
	done := trim.End < trim.Base.NextOffset || trim.End == trim.Base.NextOffset && (trim.End == 0 || !r.hasQueueEntries())
	if done {
		t.ticks = 0
	} else if slowest := r.slowestFollower(); slowest >= trim.Below {
		t.ticks = 0
	} else if t.ticks < r.limits.TrimDelayTicks && r.full == nil {
		t.delayed, trim.Below = true, slowest
	}
	if done || trim.Below <= trim.Base.Index || trim.End == t.end && trim.Below <= t.below {
		return false
	}
	t.end, t.below, trim.compacted = trim.End, trim.Below, true
	return true
}

// slowestFollower returns the last index that all followers have, ignoring absent followers that need
// a snapshot anyway. A follower whose entries are trimmed must copy all compacted segments. A new
// leader also waits for followers that it has not heard from, such as a former leader that restarts.
func (r *Replica) slowestFollower() id.Index {
	slowest := r.log.last
	if r.role != RoleLeader {
		return slowest
	}
	newLeader := r.peers.ticks-r.trimming.compacted.elected < r.limits.TrimDelayTicks
	r.node.WithProgress(func(peer uint64, _ raft.ProgressType, p tracker.Progress) {
		replica, match := id.Replica(peer), id.Index(p.Match)
		if replica != r.options.Replica && (r.peers.active(replica) || match+1 >= r.log.first || match == 0 && newLeader) {
			slowest = min(slowest, match)
		}
	})
	return slowest
}

// tickTrim continues a trim that a lagging follower has delayed.
func (r *Replica) tickTrim() {
	if t := &r.trimming.compacted; t.delayed {
		t.ticks++
		r.considerTrim()
	}
}

// Trimming reports whether a Trim is on its way. No CompactionJob starts meanwhile.
func (r *Replica) Trimming() bool { return r.trimming.pending }

// Compacted reports whether the trim follows a pass. Its owner should then call Prepare beside the
// replica before Run, because there may be much to read.
func (t *Trim) Compacted() bool { return t.compacted }

// Prepare does the reading for Run, and returns how many bytes it read. Unlike Run it may be called
// while the log is written. It returns 0 if there is nothing to drop.
func (t *Trim) Prepare(log Log) (bytes int64, err error) {
	store := StoreOf(log)
	if err := store.Roll(t.End); err != nil {
		return 0, err
	}
	t.Below = min(t.Below, store.FrontIndex(compactedTrimBytes))
	end, err := log.FrontEnd(t.limit(), t.Below)
	if err != nil || end <= t.Base.Index {
		return 0, err
	}
	t.prepared, err = t.advance(log, end)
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
func (t *Trim) requiredEnd(base *Checkpoint) id.Offset {
	if end := max(t.Base.RequiredEnd, min(base.NextOffset, t.End)); end > t.Start {
		return end
	}
	return 0
}
