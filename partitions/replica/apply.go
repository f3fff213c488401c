package replica

import (
	"encoding/binary"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/tier"
)

// applied is the partition's state as of its last applied entry. A checkpoint stores it.
//
// Invariants: logStart ≤ next; index never decreases, and clock only with an EntryRedate; next grows
// only by the records of batches and by recorded gaps. next is the high watermark: every offset below
// it is durable on a quorum, or in a gap.
type applied struct {
	index         id.Index
	term          id.Term
	next          id.Offset
	logStart      id.Offset
	clock         id.Timestamp
	redating      partitions.Redating
	renamed       id.Timestamp // of the last EntryRename
	reuse         partitions.NameReuse
	dates         partitions.AppendDates
	configuration partitions.Configuration
	nodes         []partitions.Placed // the nodes of the members of configuration, ordered by replica
	assignment    id.Offset           // the newest Assignment.Version that a change of the configuration followed
	producers     producers
	compaction    partitions.CompactionState
	transactions  transactionTable
	queues        queues.Table
	tier          tier.State // may be later than index: see Checkpoint.Tier
	gaps          id.Gaps    // for counts only: see gap_tracking.go
	extended      bool       // it was restored from a checkpoint of feature level 10
	history       partitions.History
	// aborted has the ranges that the last entry aborted. It is valid until the next step, and is not
	// part of a checkpoint.
	aborted []partitions.AbortedRange
}

func newApplied(maxProducers int) applied { return applied{producers: newProducers(maxProducers)} }

func (a *applied) restore(c *partitions.Checkpoint) {
	a.index, a.term = c.Index, c.Term
	a.next, a.logStart, a.clock = c.NextOffset, c.LogStart, c.Clock
	a.configuration, a.nodes, a.assignment = c.Configuration, c.Nodes, c.Assignment
	a.producers.restore(c.Producers)
	a.producers.restoreTimes(c)
	a.compaction, a.redating, a.renamed, a.reuse = c.Compaction, c.Redating, c.Renamed, c.Reuse
	a.transactions.restore(c)
	a.queues = restoreQueues(c)
	a.gaps, a.extended = c.Gaps, c.TracksGaps
	a.tier, a.dates = c.Tier, c.Dates
	a.history = historyOf(c)
}

// checkpoint copies the state. The result does not include the StateMachine's.
func (a *applied) checkpoint() *partitions.Checkpoint {
	return &partitions.Checkpoint{
		Index: a.index, Term: a.term, Configuration: a.configuration, Nodes: a.nodes, Assignment: a.assignment,
		NextOffset: a.next, LogStart: a.logStart, Clock: a.clock, Producers: a.producers.snapshot(), Compaction: a.compaction,
		Transactions: a.transactions.snapshot(), Queues: a.queues.Encode(), Tier: a.tier, Redating: a.redating,
		History: a.history, Renamed: a.renamed, Reuse: a.reuse, Dates: a.dates,
	}
}

// step applies the next entry. It is the only state transition: a running replica, a restart and a
// trim all use it. The error unwraps to ErrDamaged if the entry is invalid or cannot follow.
func (a *applied) step(e partitions.Entry) (err error) {
	base := a.next
	a.aborted = a.aborted[:0]
	if a.next, err = e.Advance(a.next); err != nil {
		return err
	}
	a.index, a.term, a.clock = e.Index, e.Term, max(a.clock, e.AppendTime)
	stepHistory(&a.history, e)
	switch e.Type {
	case partitions.EntryBatch:
		return a.stepBatch(e)
	case partitions.EntryBegin:
		return a.stepBegin(e)
	case partitions.EntryGap:
		a.gaps = a.gaps.From(a.logStart).With(id.Gap{First: base, Next: a.next})
		a.stepGap(base) // it keeps the producers' sequences: a retried batch is still a duplicate after it
	case partitions.EntryLogStart:
		return a.moveStart(e)
	case partitions.EntryConfiguration:
		return a.reconfigure(e)
	case partitions.EntryCompaction:
		return a.compact(e)
	case partitions.EntryQueue:
		return a.stepQueue(e)
	case partitions.EntryExpiry:
		return a.stepExpiry(e)
	case partitions.EntryTier:
		return a.stepTier(e)
	case partitions.EntryRedate:
		return a.stepRedate(e)
	case partitions.EntryRename:
		return a.stepRename(e)
	case partitions.EntryReuse:
		return a.stepReuse(e)
	case partitions.EntryDate:
		return a.stepDate(e)
	}
	return nil
}

func (a *applied) stepBatch(e partitions.Entry) (err error) {
	h, _ := batch.ParseHeader(e.Payload)
	switch {
	case h.Control():
		err = a.stepMarker(e, h.BaseOffset)
	case h.Transactional() && h.Idempotent():
		a.stepTransactional(h)
	default:
		a.transactions.readable = a.next
	}
	if h.Idempotent() {
		if !h.Control() {
			if a.reuse.Reused != 0 {
				dropStale(a.reuse, a.producers.find(h.Producer), &h)
			}
			a.producers.apply(h, e.Index)
		}
		a.producers.stamp(a.clock)
		a.producers.evict(&a.transactions)
	}
	return err
}

// moveStart applies an EntryLogStart. The offset is capped at the applied end, on which all
// replicas agree.
func (a *applied) moveStart(e partitions.Entry) error {
	if len(e.Payload) != 8 {
		return fmt.Errorf("entry %d sets the log start offset, but has an invalid size (%d bytes): %w", e.Index, len(e.Payload), partitions.ErrDamaged)
	}
	requested := id.Offset(binary.LittleEndian.Uint64(e.Payload))
	a.logStart = max(a.logStart, min(requested, a.next))
	return nil
}

// apply applies committed entries. Each must be passed once, in order.
func (r *Replica) apply(entries []*pb.Entry) {
	next, stable := r.applied.next, r.applied.stable()
	r.summarizer.findEnd(r.applied.index)
	for _, raw := range entries {
		e := fromRaft(raw)
		if e.Index != r.applied.index+1 {
			panic(&partitions.InvariantError{Invariant: "entries must be applied consecutively", Got: e.Index, Want: r.applied.index + 1})
		}
		if e.Term != r.applied.term {
			r.reads.noteEpoch(e.Term, r.applied.next)
		}
		r.summarizer.beforeApply(&e)
		r.applyEntry(e)
	}
	if r.applied.next > next || r.applied.stable() > stable {
		r.reads.wake() // before the tail evicts, so that fetches at the end are served from memory
	}
	r.log.tail.evict(r.applied.index)
	r.followerReads.lease.applied(r.applied.index)
	r.reads.serveLatest()
	r.considerCheckpoint()
}

// applyEntry advances the applied state, and then performs the side effects of a running replica.
func (r *Replica) applyEntry(e partitions.Entry) {
	a := &r.applied
	base, start, nodes, configuration := a.next, a.logStart, a.nodes, a.configuration
	producers := a.producers.order.Len()
	if err := a.step(e); err != nil {
		panic(&partitions.InvariantError{Invariant: "a committed entry must apply without error", Got: err, Want: nil})
	}
	if len(a.aborted) > 0 && indexAborted(&r.aborted, a, r.limits.AbortedRanges, r.options.Log) {
		r.checkpoint.wanted = true
	}
	switch e.Type {
	case partitions.EntryEmpty:
		r.becomeReady(e.Term)
	case partitions.EntryBatch:
		r.applyBatch(e, base)
	case partitions.EntryLogStart:
		r.retainer.applyStart(e, start)
	case partitions.EntryConfiguration:
		r.applyConfiguration(e, nodes, configuration)
	case partitions.EntryGap:
		r.settle(e.Index, nil)
		r.becomeReady(e.Term)
	case partitions.EntryCompaction:
		r.checkpoint.wanted = true // the log is trimmed only up to a durable checkpoint
		r.compactor.pointApplied(e.Index)
	case partitions.EntryQueue:
		r.checkpoint.bytes += len(e.Payload) + queueEntryCost
		r.queues.entryApplied()
	case partitions.EntryExpiry:
		r.checkpoint.wanted = r.checkpoint.wanted || producers-a.producers.order.Len() >= checkpointExpired
	case partitions.EntryTier:
		r.checkpoint.wanted = true // as for EntryCompaction
	case partitions.EntryRedate:
		r.applyRedate(&e)
	case partitions.EntryRename:
		r.leading.renameApplied()
	}
}

func (r *Replica) applyBatch(e partitions.Entry, base id.Offset) {
	var result any
	if r.stateMachine != nil {
		result = r.stateMachine.Apply(base, e.Payload)
		if err, failed := result.(error); failed {
			panic(err) // a newer release wrote the batch; the replica must not continue without it
		}
	}
	r.checkpoint.bytes += len(e.Payload)
	r.settle(e.Index, result)
}

// becomeReady lets a leader serve clients once the first entry of its own term is applied. All
// earlier entries are then applied too, so no earlier leader can have reported a higher watermark.
func (r *Replica) becomeReady(term id.Term) {
	if r.role != partitions.RoleLeader || term != r.term || r.ready {
		return
	}
	if r.applied.next < r.segmentsEnd() {
		return // see skipToSegmentsEnd
	}
	r.ready = true
	r.trimmer.elected()
	r.applied.findLargeGaps(r.options.Log) // a snapshot may have omitted them
	r.reconfiguration.transferDelay = preferAfterTicks
	if r.choice.noticed = r.choice.own(); r.choice.noticed != partitions.NotDemoted {
		r.reconfiguration.transferDelay = demotedAfterTicks
	}
	r.leading = leading{next: r.applied.next, clock: r.applied.clock, producers: map[id.Producer]*inFlight{}}
}

// checkpointing tracks the latest checkpoint. At most one is being saved at a time.
type checkpointing struct {
	saved   id.Index  // index of the last durable one
	wanted  bool      // another one is needed once none is pending
	pending id.Index  // index of the one being saved, or 0
	start   id.Offset // the log start in the last one created
	bytes   int       // payload applied since the last one was created
	turn    checkpointTurn
}

// SaveCheckpoint requests a checkpoint of the applied state, for example before a clean stop. It
// does nothing if no entry was applied since the last one.
func (r *Replica) SaveCheckpoint() {
	r.drainPending() // a stop must write the held proposals, too
	r.checkpoint.wanted = true
	r.considerCheckpoint()
}

// ReplayBytes returns the size of the payloads that were applied since the last checkpoint.
func (r *Replica) ReplayBytes() int { return r.checkpoint.bytes }

// CheckpointSaved reports that the checkpoint at index is durable.
func (r *Replica) CheckpointSaved(index id.Index) {
	if index != r.checkpoint.pending {
		panic(&partitions.InvariantError{Invariant: "the saved checkpoint must have the same index as the requested checkpoint",
			Got:  index,
			Want: r.checkpoint.pending})
	}
	r.checkpoint.saved, r.checkpoint.pending = max(index, r.checkpoint.saved), 0 // a snapshot may have been installed meanwhile
	r.counts.Checkpoints++
	r.aborted.Saved(index)
	r.tiering.durable = r.tiering.durable.Newer(r.tiering.saving)
	r.trimmer.considerTrim()
	r.considerCheckpoint()
	r.trimmer.checkpointForTrim()
}

func (r *Replica) considerCheckpoint() {
	c := &r.checkpoint
	if c.bytes >= r.limits.CheckpointBytes {
		c.wanted = true
	}
	if !c.wanted || c.pending != 0 || r.failure != nil {
		return
	}
	c.wanted, c.bytes, c.turn = false, 0, checkpointTurn{}
	if r.appliedInLog() == c.saved {
		return // nothing was applied, except withheld elections
	}
	if len(r.writes.withheld) > 0 {
		r.submit(partitions.Write{}, pendingWrite{}) // a checkpoint must cover only entries on disk
	}
	next := r.appliedCheckpoint()
	next.FreesDisk = r.full != nil && r.trimmer.freesDisk()
	c.pending, c.start = r.applied.index, r.applied.logStart
	next.Aborted, r.tiering.saving = r.aborted, next.Tier
	r.outbox.Checkpoint = next
}

// appliedCheckpoint returns the applied state, without aborted ranges.
func (r *Replica) appliedCheckpoint() *partitions.Checkpoint {
	c := r.applied.checkpoint()
	if r.extendsCheckpoints() {
		c.SetGaps(r.applied.gaps)
		r.applied.producers.saveTimes(c)
	}
	if !r.integrity() {
		c.History = partitions.History{}
	}
	if r.stateMachine != nil {
		c.Fold = r.stateMachine.Snapshot()
	}
	return c
}

// The index and term that precede the first entry of a founder's log.
const (
	initialIndex id.Index = 1
	initialTerm  id.Term  = 1
)

// Birth returns the initial state of a new partition's replicas, the founders. It holds the first
// configuration as if that were entry 1. Logs start after it, so a replica that joins later with an
// empty log always gets a snapshot.
func Birth(founders []partitions.Placed) (partitions.Checkpoint, partitions.HardState) {
	c := partitions.Checkpoint{Index: initialIndex, Term: initialTerm, Nodes: founders}
	for _, f := range founders {
		c.Configuration.Voters = append(c.Configuration.Voters, f.Replica)
	}
	return c, partitions.HardState{Term: initialTerm, Commit: initialIndex}
}

// indexAborted adds the ranges that the last applied entry aborted. Once there are limit of them, it seals
// them and returns true: the caller must then request a checkpoint, which writes their file.
func indexAborted(a *partitions.AbortedRanges, state *applied, limit int, log partitions.Log) (sealed bool) {
	a.Recent = append(a.Recent, state.aborted...)
	if len(a.Recent) < limit || log.Aborted() == nil {
		return false
	}
	a.Seal(state.index, state.stable())
	return true
}
