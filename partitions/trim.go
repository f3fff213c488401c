package partitions

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"troupe/partitions/id"
)

// trimming tracks the removal of the log's front. At most one Trim is pending.
//
// Invariant: base is the state just before the log's first entry, and never newer than the newest
// durable checkpoint.
type trimming struct {
	base    *Checkpoint
	start   id.Offset // the log start that the last Trim targeted
	saved   id.Index  // the newest durable checkpoint at the last Trim
	pending bool
	partial bool  // the last Trim was limited to trimBytes
	request *Trim // the pending Trim, unless a snapshot was installed since
	// awaits is the offset of the kept state that the last Trim chose to wait for, or 0.
	awaits id.Offset

	compacted compactedTrim
	pace      trimPace
	erasure   erasure
	early     earlyTrim
}

// trimBytes bounds how much of the log one Trim drops. Appends wait while it removes the files, so
// a large deletion is split into many trims. A trim may exceed it to reach the next kept state.
const trimBytes = 32 << 20

// considerTrim requests a Trim once a checkpoint with a higher log start is durable, because a
// restart then no longer needs the entries below it. Entries whose records are in compacted
// or tiered segments are dropped likewise.
func (r *Replica) considerTrim() {
	t := &r.trimming
	if t.pending || t.base == nil || r.failure != nil || r.compactor.job != nil {
		return
	}
	trim := Trim{
		Base: t.base, Start: max(r.checkpoint.start, t.early.start), Below: r.checkpoint.saved,
		required: r.compactor.manifest.Through, tier: r.tiering.durable, history: r.integrity(),
		producers: r.limits.Producers, stateMachine: r.options.Fold, extended: r.extendsCheckpoints(), gaps: r.applied.gaps,
	}
	trim.End = max(trim.required, trim.tier.End)
	delay := r.limits.TrimDelayTicks
	if trim.End > trim.required {
		delay = min(delay, tierTrimDelayTicks)
	}
	erases := t.erasure.start(&trim, r.checkpoint.saved)
	// Segments of queue entries can become obsolete while the log start stays.
	if erases || trim.Start > t.start || t.compacted.extend(&trim, r, delay, r.full != nil) ||
		trim.End <= trim.Start && r.checkpoint.saved > t.saved && r.hasQueueEntries() {
		t.pending, t.start, t.saved = true, trim.Start, r.checkpoint.saved
		trim.maxIndex = trim.Below
		trim.terms = &raftLog{first: r.log.first, last: r.log.last, base: r.log.base, terms: slices.Clone(r.log.terms)}
		// Compaction promises to remove old values, and internal topics have size limits of their own.
		trim.mayWait = t.pace.busy && r.full == nil && trim.required <= t.base.NextOffset && r.stateMachine == nil
		r.limitTrim(&trim)
		t.request = new(trim)
		r.outbox.Trim = t.request
	}
}

// resumeTrim requests the trim that is due when a replica opens.
func (r *Replica) resumeTrim() {
	if r.compactor.manifest.Through > 0 {
		r.SaveCheckpoint() // the trim needs one
	}
	r.considerTrim() // a stop may have interrupted the last one
	r.checkpointForTrim()
}

// tierTrimDelayTicks is how long a leader keeps tiered entries for a lagging follower. A snapshot
// replaces them at no cost.
const tierTrimDelayTicks = 2000 / TickMillis

// segmentsEnd returns the offset below which records are read from compacted or tiered segments.
func (r *Replica) segmentsEnd() id.Offset {
	return max(r.compactor.manifest.Through, r.applied.tier.End)
}

// hasQueueEntries reports whether the log may have queue entries.
func (r *Replica) hasQueueEntries() bool { return r.HasQueues() || r.log.queued >= r.log.first }

// checkpointQueueEntries requests a checkpoint if that is all the log needs to drop its queue
// entries.
func (r *Replica) checkpointQueueEntries() {
	if r.hasQueueEntries() && r.applied.next <= max(r.applied.logStart, r.segmentsEnd()) {
		r.SaveCheckpoint()
	}
}

// limitTrim limits a Trim to trimBytes. A trim after a compaction pass limits itself, in Prepare.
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

// Trimming reports whether a Trim is pending. No CompactionJob starts meanwhile.
func (r *Replica) Trimming() bool { return r.trimming.pending }

// finish ends the pending Trim.
func (t *trimming) finish() {
	if q := t.request; q != nil {
		t.partial, t.awaits = t.partial || q.short, q.awaits
		t.pace.busy = t.pace.busy || t.awaits != 0 // the wait ends with it
	}
	t.pending, t.request = false, nil
}

// Trimmed takes the result of Trim.Run.
func (r *Replica) Trimmed(base *Checkpoint) {
	if r.failure != nil {
		return
	}
	r.trimming.finish()
	if base.Index < r.trimming.base.Index {
		r.considerTrim()
		r.checkpointForTrim()
		return // a snapshot has replaced the log meanwhile
	}
	if base.Index > r.checkpoint.saved {
		panic(&InvariantError{"the base checkpoint must not be newer than the last saved checkpoint", base.Index, r.checkpoint.saved})
	}
	if base.Index > r.trimming.base.Index {
		r.trimming.pace = trimPace{busy: true}
		r.trimming.compacted.below = 0 // there may be more
		if r.trimming.partial {
			r.trimming.start, r.trimming.saved = 0, 0
		}
	}
	r.trimming.base = base
	r.log.rebase(base)
	r.aborted.trim(base)
	r.considerTrim()
	r.checkpointForTrim()
}

// Run drops whole segments from the front of the log, and returns the new base, or the old one if
// there is nothing to drop. It reads the dropped entries only if no summary has the new base.
// Errors are the log's, or ErrDamaged if such an entry is corrupt. That entry is then kept.
func (t *Trim) Run(log Log) (*Checkpoint, error) {
	if err := t.rollDeleted(log); err != nil {
		return t.Base, err
	}
	end, err := log.FrontEnd(t.limit(), t.Below)
	if err != nil || end <= t.Base.Index {
		return t.Base, err
	}
	base := t.prepared
	if base == nil {
		if base, err = t.findBase(log, end); err != nil {
			return t.Base, fmt.Errorf("trim through entry %d: %w", end, err)
		}
	}
	if base == t.Base {
		return base, nil
	}
	if err := log.DropFront(base); err != nil {
		return t.Base, fmt.Errorf("trim through entry %d: %w", end, err)
	}
	return base, nil
}

// advanceBytes is how much of the log a trim holds in memory at once.
const advanceBytes = 1 << 20

// advance applies the entries through end to the base, and returns the result.
func (t *Trim) advance(log Log, end id.Index) (*Checkpoint, error) {
	a, stateMachine := newApplied(t.producers), StateMachine(nil)
	a.restore(t.Base)
	if t.stateMachine != nil {
		stateMachine = t.stateMachine()
		if t.Base.Fold != nil {
			if err := stateMachine.Restore(t.Base.Fold); err != nil {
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
			redateMachine(stateMachine, &e)
			if stateMachine != nil && e.Type == EntryBatch {
				if err, failed := stateMachine.Apply(at, e.Payload).(error); failed {
					return nil, err
				}
			}
		}
	}
	return t.baseOf(a.state(stateMachine)), nil
}
