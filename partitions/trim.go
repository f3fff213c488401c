package partitions

import (
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"troupe/partitions/id"
)

// trimming is about the front of the log: at most one Trim is on its way.
//
// Invariant: base is the state just before the log's first entry, and never newer than the newest durable checkpoint.
type trimming struct {
	base    *Checkpoint
	start   id.Offset // the log start that the last Trim went for
	saved   id.Index  // the newest durable checkpoint at the last Trim
	pending bool
	partial bool // the last Trim was limited to trimBytes

	compacted compactedTrim
}

// trimBytes is how much of the log one Trim drops at most. Appends wait while it reads the entries and
// removes the files, so a large deletion takes many.
const trimBytes = 32 << 20

// considerTrim asks for the front of the log to be dropped, after a checkpoint with a newer log start became durable: from
// then on a restart does not need those entries. Entries whose records are in compacted segments are dropped likewise.
func (r *Replica) considerTrim() {
	t := &r.trimming
	if t.pending || t.base == nil || r.failure != nil || r.compactor.job != nil {
		return
	}
	trim := Trim{
		Base: t.base, Start: r.checkpoint.start, End: r.compactor.manifest.Through, Below: r.checkpoint.saved,
		producers: r.limits.Producers, fold: r.options.Fold, extended: r.extendsCheckpoints(), gaps: r.applied.gaps,
	}
	// Segments of queue entries can become obsolete while the log start stays.
	if r.checkpoint.start > t.start || t.compacted.extend(&trim, r, r.limits.TrimDelayTicks, r.full != nil) ||
		trim.End <= trim.Start && r.checkpoint.saved > t.saved && r.hasQueueEntries() {
		t.pending, t.start, t.saved = true, r.checkpoint.start, r.checkpoint.saved
		r.limitTrim(&trim)
		r.outbox.Trim = new(trim)
	}
}

// hasQueueEntries reports whether the log may have queue entries.
func (r *Replica) hasQueueEntries() bool { return r.HasQueues() || r.log.queued >= r.log.first }

// checkpointQueueEntries asks for a checkpoint if nothing else keeps the log's queue entries on disk.
func (r *Replica) checkpointQueueEntries() {
	if r.hasQueueEntries() && r.applied.next <= max(r.applied.logStart, r.compactor.manifest.Through) {
		r.SaveCheckpoint()
	}
}

// limitTrim limits a Trim to trimBytes. One that follows a pass limits itself.
func (r *Replica) limitTrim(trim *Trim) {
	below := trim.Below
	if store := r.compactor.store; store != nil && !trim.compacted {
		trim.Below = min(below, store.FrontIndex(trimBytes))
	}
	r.trimming.partial = trim.Below < below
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

// Trimming reports whether a Trim is on its way. No CompactionJob starts meanwhile.
func (r *Replica) Trimming() bool { return r.trimming.pending }

// Trimmed tells that a Trim has been run, and what it returned.
func (r *Replica) Trimmed(base *Checkpoint) {
	if r.failure != nil {
		return
	}
	r.trimming.pending = false
	if base.Index < r.trimming.base.Index {
		r.considerTrim()
		return // a snapshot has replaced the log meanwhile
	}
	if base.Index > r.checkpoint.saved {
		panic(&InvariantError{"the base checkpoint must not be newer than the last saved checkpoint", base.Index, r.checkpoint.saved})
	}
	if base.Index > r.trimming.base.Index {
		r.trimming.compacted.below = 0 // there may be more
		if r.trimming.partial {
			r.trimming.start, r.trimming.saved = 0, 0
		}
	}
	r.trimming.base = base
	r.log.rebase(base)
	r.aborted.trim(base)
	r.considerTrim()
}

// Run drops the front of the log as far as whole segments allow, and returns what the log continues from then: the same
// base when there is nothing to drop. The new base is the old one plus the entries dropped, so its cost is reading them
// once. Errors are the log's, or ErrDamaged where an entry to be dropped does not verify: it is kept.
func (t *Trim) Run(log Log) (*Checkpoint, error) {
	end, err := log.FrontEnd(t.limit(), t.Below)
	if err != nil || end <= t.Base.Index {
		return t.Base, err
	}
	base := t.prepared
	if base == nil {
		if base, err = t.advance(log, end); err != nil {
			return t.Base, fmt.Errorf("trim through entry %d: %w", end, err)
		}
	}
	if err := log.DropFront(base); err != nil {
		return t.Base, fmt.Errorf("trim through entry %d: %w", end, err)
	}
	return base, nil
}

// advanceBytes is how much of the log a trim holds in memory at once.
const advanceBytes = 1 << 20

// advance returns the state after entry end, from the base.
func (t *Trim) advance(log Log, end id.Index) (*Checkpoint, error) {
	a, fold := newApplied(t.producers), StateMachine(nil)
	a.restore(t.Base)
	if t.fold != nil {
		fold = t.fold()
		if t.Base.Fold != nil {
			if err := fold.Restore(t.Base.Fold); err != nil {
				return nil, fmt.Errorf("cannot restore the state from the base checkpoint at entry %d: %w", t.Base.Index, err)
			}
		}
	}
	for a.index < end {
		entries, err := log.Entries(a.index+1, end+1, advanceBytes)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			at := a.next
			t.read += int64(len(e.Payload))
			if err := a.step(e); err != nil {
				return nil, err
			}
			if fold != nil && e.Type == EntryBatch {
				if err, failed := fold.Apply(at, e.Payload).(error); failed {
					return nil, err
				}
			}
		}
	}
	c := a.checkpoint()
	c.RequiredEnd = t.requiredEnd(c)
	if t.extended {
		c.setGaps(t.gaps)
		a.producers.saveTimes(c)
	}
	if fold != nil {
		c.Fold = fold.Snapshot()
	}
	return c, nil
}
