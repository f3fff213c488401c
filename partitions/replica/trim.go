package replica

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"troupe/partitions"
	"troupe/partitions/id"
)

// trimming tracks the removal of the log's front. At most one Trim is pending.
//
// Invariant: base is the state just before the log's first entry, and never newer than the newest
// durable checkpoint.
type trimming struct {
	base    *partitions.Checkpoint
	spare   *partitions.Checkpoint // for snapshots, only while base is nil: see spare_base.go
	start   id.Offset              // the log start that the last Trim targeted
	saved   id.Index               // the newest durable checkpoint at the last Trim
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

// trimmer decides when to drop the front of a replica's log: this file, and the others named trim_*.
type trimmer struct {
	*replicaState
	trimming
	host trimmerHost

	// These are only read.
	checkpoint *checkpointing
	compactor  *Compactor
	peers      *peers
	summarizer *summarizer
	tiering    *Tiering
	writes     *writes

	aborted *partitions.AbortedRanges // trimmed with the log
}

// trimmerHost is what a trimmer needs its replica to do.
type trimmerHost interface {
	SaveCheckpoint()
	checkpointNow()
	wantCheckpointSoon()
	considerCheckpoint()
	extendsCheckpoints() bool
	Queues() *Queues
	diskFull() bool
	segmentsEnd() id.Offset
	slowestFollower() id.Index
}

// rebase starts over from a base that was loaded or installed.
func (t *trimming) rebase(base *partitions.Checkpoint) {
	*t = trimming{base: base, start: base.LogStart, pending: t.pending}
}

// retry forgets what the last Trim targeted, so that the next one is due.
func (t *trimming) retry() { t.start, t.saved = 0, 0 }

// elected starts the wait of a new leader for its followers.
func (t *trimmer) elected() { t.compacted.elected = t.peers.ticks }

// freesDisk reports whether a checkpoint would now let a file go.
func (t *trimmer) freesDisk() bool { return t.erasure.index != 0 || t.startFreesFile() }

// trimBytes bounds how much of the log one Trim drops. Appends wait while it removes the files, so
// a large deletion is split into many trims. A trim may exceed it to reach the next kept state.
const trimBytes = 32 << 20

// considerTrim requests a Trim once a checkpoint with a higher log start is durable, because a
// restart then no longer needs the entries below it. Entries whose records are in compacted
// or tiered segments are dropped likewise.
func (t *trimmer) considerTrim() {
	if t.pending || t.base == nil || t.failure != nil || t.compactor.job != nil {
		return
	}
	trim := Trim{
		Base: t.base, Start: max(t.checkpoint.start, t.early.start), Below: t.checkpoint.saved,
		required: t.compactor.manifest.Through, tier: t.tiering.durable, history: t.integrity(),
		producers: t.limits.Producers, stateMachine: t.options.Fold, extended: t.host.extendsCheckpoints(), gaps: t.applied.gaps,
	}
	trim.End = max(trim.required, trim.tier.End)
	delay := t.limits.TrimDelayTicks
	if trim.End > trim.required {
		delay = min(delay, tierTrimDelayTicks)
	}
	erases := t.erasure.start(&trim, t.checkpoint.saved)
	// Segments of queue entries can become obsolete while the log start stays.
	if erases || trim.Start > t.start || t.compacted.extend(&trim, t, delay, t.host.diskFull()) ||
		trim.End <= trim.Start && t.checkpoint.saved > t.saved && t.hasQueueEntries() {
		t.pending, t.start, t.saved = true, trim.Start, t.checkpoint.saved
		trim.maxIndex = trim.Below
		trim.terms = &raftLog{first: t.log.first, last: t.log.last, base: t.log.base, terms: slices.Clone(t.log.terms)}
		// Compaction promises to remove old values, and internal topics have size limits of their own.
		trim.mayWait = t.pace.busy && !t.host.diskFull() && trim.required <= t.base.NextOffset && t.stateMachine == nil
		t.limitTrim(&trim)
		t.request = new(trim)
		t.outbox.Trim = t.request
	}
}

// resumeTrim requests the trim that is due when a replica opens.
func (t *trimmer) resumeTrim() {
	if t.compactor.manifest.Through > 0 {
		t.host.SaveCheckpoint() // the trim needs one
	}
	t.considerTrim() // a stop may have interrupted the last one
	t.checkpointForTrim()
}

// tierTrimDelayTicks is how long a leader keeps tiered entries for a lagging follower. A snapshot
// replaces them at no cost.
const tierTrimDelayTicks = 2000 / partitions.TickMillis

// segmentsEnd returns the offset below which records are read from compacted or tiered segments.
func (r *Replica) segmentsEnd() id.Offset {
	return max(r.compactor.manifest.Through, r.applied.tier.End)
}

// hasQueueEntries reports whether the log may have queue entries.
func (t *trimmer) hasQueueEntries() bool {
	return t.host.Queues().InUse() || t.log.queued >= t.log.first
}

// checkpointQueueEntries requests a checkpoint if that is all the log needs to drop its queue
// entries.
func (t *trimmer) checkpointQueueEntries() {
	if t.hasQueueEntries() && t.applied.next <= max(t.applied.logStart, t.host.segmentsEnd()) {
		t.host.SaveCheckpoint()
	}
}

// limitTrim limits a Trim to trimBytes. A trim after a compaction pass limits itself, in Prepare.
func (t *trimmer) limitTrim(trim *Trim) {
	below := trim.Below
	if store := t.compactor.store; store != nil && !trim.compacted {
		trim.Below = min(below, store.FrontIndex(trimBytes))
	}
	t.partial = trim.Below < below
}

// slowestFollower returns the last index that all followers have, ignoring absent followers that need
// a snapshot anyway. A follower whose entries are trimmed must copy all compacted segments. A new
// leader also waits for followers that it has not heard from, such as a former leader that restarts.
func (r *Replica) slowestFollower() id.Index {
	slowest := r.log.last
	if r.role != partitions.RoleLeader {
		return slowest
	}
	newLeader := r.peers.ticks-r.trimmer.compacted.elected < r.limits.TrimDelayTicks
	r.node.WithProgress(func(peer uint64, _ raft.ProgressType, p tracker.Progress) {
		replica, match := id.Replica(peer), id.Index(p.Match)
		if replica != r.options.Replica && (r.peers.active(replica) || match+1 >= r.log.first || match == 0 && newLeader) {
			slowest = min(slowest, match)
		}
	})
	return slowest
}

// Trimming reports whether a Trim is pending. No CompactionJob starts meanwhile.
func (r *Replica) Trimming() bool { return r.trimmer.pending }

// finish ends the pending Trim.
func (t *trimming) finish() {
	if q := t.request; q != nil {
		t.partial, t.awaits = t.partial || q.short, q.awaits
		t.pace.busy = t.pace.busy || t.awaits != 0 // the wait ends with it
	}
	t.pending, t.request = false, nil
}

// Trimmed takes the result of Trim.Run.
func (r *Replica) Trimmed(base *partitions.Checkpoint) { r.trimmer.trimmed(base) }

func (t *trimmer) trimmed(base *partitions.Checkpoint) {
	if t.failure != nil {
		return
	}
	t.finish()
	if base.Index < t.base.Index {
		t.considerTrim()
		t.checkpointForTrim()
		return // a snapshot has replaced the log meanwhile
	}
	if base.Index > t.checkpoint.saved {
		panic(&partitions.InvariantError{Invariant: "the base checkpoint must not be newer than the last saved checkpoint", Got: base.Index, Want: t.checkpoint.saved})
	}
	if base.Index > t.base.Index {
		t.pace = trimPace{busy: true}
		t.compacted.below = 0 // there may be more
		if t.partial {
			t.retry()
		}
	}
	t.base = base
	t.log.rebase(base)
	t.aborted.Trim(base)
	t.considerTrim()
	t.checkpointForTrim()
}

// Run drops whole segments from the front of the log, and returns the new base, or the old one if
// there is nothing to drop. It reads the dropped entries only if no summary has the new base.
// Errors are the log's, or ErrDamaged if such an entry is corrupt. That entry is then kept.
func (t *Trim) Run(log partitions.Log) (*partitions.Checkpoint, error) {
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
func (t *Trim) advance(log partitions.Log, end id.Index) (*partitions.Checkpoint, error) {
	a, stateMachine := newApplied(t.producers), partitions.StateMachine(nil)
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
			if stateMachine != nil && e.Type == partitions.EntryBatch {
				if err, failed := stateMachine.Apply(at, e.Payload).(error); failed {
					return nil, err
				}
			}
		}
	}
	return t.baseOf(a.state(stateMachine)), nil
}
