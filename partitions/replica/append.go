package replica

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// leading is a leader's state beyond the applied state, from when it is ready until it resigns. It
// starts from the applied state, because a ready leader has applied all earlier terms, and advances
// only with proposals that Raft accepted.
//
// Invariants: proposals are ordered by index, have consecutive offsets and start at the high
// watermark; next is the end of the last; bytes is their total size; producers holds the latest
// state of each producer that has proposals.
type leading struct {
	next      id.Offset
	clock     id.Timestamp // of the newest entry: see entryClock
	proposals []proposal
	bytes     int
	producers map[id.Producer]*inFlight
	spare     []*inFlight // for reuse, at most maxSpareInFlight; nothing else refers to them
	streams   streamTable
	appended  bool // a batch was proposed in this term

	lastQueued id.Index // of the newest EntryQueue that was proposed
	lastExpiry id.Index // of the newest EntryExpiry that was proposed
	redater    redater
	renamed    id.Timestamp         // of the newest EntryRename that was proposed
	reuse      partitions.NameReuse // of the newest EntryReuse that was proposed

	commits    commitHistory
	transferAt id.Index // the last entry when a transfer to the preferred leader began
}

// maxSpareInFlight bounds leading.spare, which saves two allocations for most batches.
const maxSpareInFlight = 16

// proposal is a batch that was proposed and is not applied yet.
type proposal struct {
	index      id.Index
	base, next id.Offset
	time       id.Timestamp // the leader's wall clock when it was appended
	bytes      int
	producer   id.Producer
	begins     bool // the entry before index is the EntryBegin of its transaction
	waiting    []waiter
}

// waiter is a request that waits for a proposal: the original request, or a retry of it.
type waiter struct {
	request   partitions.Request
	acks      partitions.Acks
	duplicate bool
	marker    bool // the request is a Marker
}

// inFlight is a producer's state as of its last proposal, and the number of its unapplied
// proposals.
type inFlight struct {
	state   partitions.ProducerState
	open    *partitions.Begin // its open transaction, or nil
	batches int
}

// Produce proposes a batch. The response comes through an Outbox: at once if the batch is rejected,
// and otherwise when Acks is satisfied. partitions/errors.go describes the errors. ErrOutcomeUnknown means
// that the batch was proposed.
func (r *Replica) Produce(p partitions.Produce, now partitions.Moment) {
	if p.Restore.Next != 0 {
		if err := r.proposeRestored(p, now); err != nil && err != errAttached {
			r.respond(waiter{request: p.Request}, noProposal, err, nil)
		}
		return
	}
	h, err := r.admit(p)
	if keys := r.options.Settings.Keys; err == nil && keys.Enforced() && p.Placement != keys {
		err = errUncheckedKeys
	}
	if err == nil && r.options.AfterTermSkip != nil {
		err = r.announceTermSkip(now)
	}
	if err == nil && h.Idempotent() {
		err = r.checkRenamed(p.Renamed, now)
	}
	if err == nil && h.Idempotent() {
		err = r.noteReuse(p.Reused, now)
	}
	if err == nil {
		err = r.propose(p, h, now)
	}
	if err == nil || err == errAttached {
		r.leading.streams.accept(p.Link, now.Elapsed)
	}
	switch {
	case err == errAttached || err == errHeld:
	case err != nil || p.Acks == partitions.AcksNone:
		r.respond(waiter{request: p.Request}, noProposal, err, nil)
	}
}

// errAttached reports that a request waits for a proposal made earlier; it never leaves this package.
var errAttached = errors.New("partitions: the batch is a retry, and the original write is still in progress")

// admit performs the checks that need no producer state, and changes nothing.
func (r *Replica) admit(p partitions.Produce) (batch.Header, error) {
	if err := r.writable(p.Reserve); err != nil {
		return batch.Header{}, err
	}
	if refusal := r.options.Refusal; refusal != nil {
		if err := refusal(); err != nil {
			return batch.Header{}, err
		}
	}
	h, err := batch.ParseHeader(p.Batch)
	switch {
	case r.options.Settings.Writers == partitions.MirrorOnly:
		return h, partitions.ErrMirrored
	case err != nil:
		return h, fmt.Errorf("%w: %w", partitions.ErrInvalidBatch, err)
	case h.Size() != len(p.Batch):
		return h, fmt.Errorf("the batch header declares %d bytes, but the batch has %d: %w",
			h.Size(), len(p.Batch), partitions.ErrInvalidBatch)
	case h.Records <= 0 || h.LastOffsetDelta != h.Records-1:
		return h, fmt.Errorf("the record count %d does not match the last offset delta %d: %w",
			h.Records, h.LastOffsetDelta, partitions.ErrInvalidBatch)
	case h.Size() > r.options.Settings.MaxBatchBytes:
		return h, fmt.Errorf("batch of %d bytes exceeds max.message.bytes (%d): %w",
			h.Size(), r.options.Settings.MaxBatchBytes, partitions.ErrBatchTooLarge)
	case h.Idempotent() && (p.Acks != partitions.AcksQuorum || h.FirstSequence < 0 || h.Epoch < 0):
		return h, fmt.Errorf("an idempotent batch needs acks=quorum, a producer epoch and a sequence number: %w", partitions.ErrInvalidBatch)
	}
	return h, r.transactions.checkBatch(&p, &h)
}

// writable returns nil if the replica is a leader that accepts batches. With reserve, it ignores a
// full disk.
func (r *Replica) writable(reserve bool) error {
	if err := r.serving(); err != nil || reserve {
		return err
	}
	if r.full != nil {
		return fmt.Errorf("%v: %w", r.options.Partition, r.full)
	}
	return r.checkQuorumSpace()
}

// serving returns nil if the replica is a leader that serves clients.
func (r *Replica) serving() error {
	switch {
	case r.failure != nil:
		return r.failure
	case r.role != partitions.RoleLeader:
		return fmt.Errorf("replica %d is a %v: %w", r.options.Replica, r.role, r.notLeader())
	case !r.ready:
		return fmt.Errorf("the new leader (leader epoch %d) is not ready: it has not applied its first log entry "+
			"yet: %w", r.term, partitions.ErrNotReady)
	}
	return nil
}

// propose appends an admitted batch, unless it is a duplicate or fails a precondition or limit.
func (r *Replica) propose(p partitions.Produce, h batch.Header, now partitions.Moment) (err error) {
	restarts := false
	if reuse := r.applied.reuse.Or(r.leading.reuse); reuse.Reused != 0 {
		if restarts, err = checkReuse(reuse, r.producer(h.Producer), &p, &h); err != nil {
			return err
		}
	}
	if e := r.transactions.holding(&h, restarts); e != nil {
		return r.transactions.hold(e, &p)
	}
	if !r.leading.streams.follows(p.Link) {
		return partitions.ErrPredecessor
	}
	switch {
	case !h.Idempotent():
	case restarts || r.anySequence(&p, &h):
		if err := r.transactions.checkFirst(&h); err != nil {
			return err
		}
	default:
		v, err := checkSequence(r.producer(h.Producer), h)
		if err != nil {
			return err
		}
		if v.duplicate {
			r.counts.Duplicates++
			return r.respondDuplicate(p, v.base)
		}
		if f := r.leading.producers[h.Producer]; f != nil && f.batches >= WindowBatches {
			return fmt.Errorf("producer %d has %d batches in flight: %w", h.Producer, f.batches, partitions.ErrThrottled)
		}
	}
	if p.ExpectEnd != partitions.NoExpectation && p.ExpectEnd != r.leading.next {
		return &partitions.RangeError{Err: partitions.ErrOffsetMismatch, Asked: p.ExpectEnd, LogStart: r.applied.logStart, LogEnd: r.leading.next}
	}
	if r.leading.bytes > 0 && r.leading.bytes+len(p.Batch) > r.limits.UncommittedBytes {
		return fmt.Errorf("%d bytes are waiting to be committed: %w", r.leading.bytes, partitions.ErrThrottled)
	}
	var begin *partitions.Begin
	if h.Idempotent() {
		if begin, err = r.transactions.join(&p, h, now); err != nil {
			return err
		}
	}
	return r.append(p, h, begin, now)
}

// anySequence reports whether a batch may start its producer at any sequence. With Kafka's v2 it
// never may: each transaction has its own epoch and starts at 0.
func (r *Replica) anySequence(p *partitions.Produce, h *batch.Header) bool {
	return p.AnySequence && !p.Transaction.Add && r.producer(h.Producer) == nil
}

// append proposes a batch, after an EntryBegin unless begin is nil.
func (r *Replica) append(p partitions.Produce, h batch.Header, begin *partitions.Begin, now partitions.Moment) (err error) {
	clock := r.entryTime(now)
	data, buffer := r.buffers.encode(clock, p.Batch)
	stored := data[entryHeaderSize:]
	batch.Stamp(stored, r.leading.next, r.term)
	if r.options.Settings.AppendTime && p.Restore.Next == 0 {
		batch.StampAppendTime(stored, now.Time)
	}
	if begin == nil {
		err = r.node.Propose(data)
	} else {
		err = r.proposeBegin(begin, clock, data)
	}
	if err != nil {
		return r.dropped(err)
	}
	h.BaseOffset, r.leading.appended = r.leading.next, true
	q := proposal{index: r.nextIndex(), base: h.BaseOffset, next: h.NextOffset(), time: now.Time,
		bytes: len(p.Batch), producer: h.Producer}
	q.begins = begin != nil
	if q.begins {
		q.index++
	}
	if p.Acks != partitions.AcksNone {
		q.waiting = []waiter{{request: p.Request, acks: p.Acks}}
	}
	r.leading.proposals = append(r.leading.proposals, q)
	r.buffers.hold(&q, buffer)
	r.leading.next, r.leading.clock = q.next, clock
	r.leading.bytes += q.bytes
	if h.Idempotent() {
		f := r.addInFlight(h.Producer)
		dropStale(r.applied.reuse.Or(r.leading.reuse), &f.state, &h)
		noteBatch(&f.state, h)
		f.open = cmp.Or(begin, f.open)
		r.transactions.proposed(h.Producer, begin)
	}
	r.counts.Batches++
	r.counts.Records += int64(h.Records)
	r.counts.Bytes += int64(len(p.Batch))
	r.undrained = true
	return nil
}

// producer returns a producer's state, including its proposals, or nil if it is unknown.
func (r *Replica) producer(p id.Producer) *partitions.ProducerState {
	if f, ok := r.leading.producers[p]; ok {
		return &f.state
	}
	return r.applied.producers.find(p)
}

// inFlight returns a producer's state as of its last pending proposal, or nil if it has none.
func (r *Replica) inFlight(p id.Producer) *inFlight { return r.leading.producers[p] }

// addInFlight counts a new proposal of a producer, and returns the state that the caller must update.
func (r *Replica) addInFlight(p id.Producer) *inFlight {
	f := r.leading.producers[p]
	if f == nil {
		if n := len(r.leading.spare); n > 0 {
			f, r.leading.spare = r.leading.spare[n-1], r.leading.spare[:n-1]
		} else {
			f = new(inFlight)
		}
		window := f.state.Last[:0]
		*f = inFlight{state: partitions.ProducerState{Producer: p}, open: r.applied.transactions.find(p)}
		if s := r.applied.producers.find(p); s != nil {
			f.state = *s
		}
		f.state.Last = append(window, f.state.Last...)
		r.leading.producers[p] = f
	}
	f.batches++
	return f
}

// respondDuplicate responds to a retried batch: at once if the original is applied, and otherwise
// together with the original.
func (r *Replica) respondDuplicate(p partitions.Produce, base id.Offset) error {
	w := waiter{request: p.Request, acks: p.Acks, duplicate: true}
	at, pending := slices.BinarySearchFunc(r.leading.proposals, base, func(q proposal, base id.Offset) int {
		return compare(q.base, base)
	})
	if pending {
		r.leading.proposals[at].waiting = append(r.leading.proposals[at].waiting, w)
	} else {
		r.respond(w, proposal{base: base, time: -1}, nil, nil)
	}
	return errAttached
}

// awaitProducer responds to w with success once all pending proposals of a producer are applied.
func (r *Replica) awaitProducer(p id.Producer, w waiter) {
	if r.inFlight(p) == nil {
		r.respond(w, noProposal, nil, nil)
		return
	}
	i := len(r.leading.proposals) - 1
	for r.leading.proposals[i].producer != p {
		i--
	}
	r.leading.proposals[i].waiting = append(r.leading.proposals[i].waiting, w)
}

// acknowledgeLeader responds to the AcksLeader requests up to an index that is durable locally.
func (r *Replica) acknowledgeLeader(durable id.Index) {
	for i := range r.leading.proposals {
		q := &r.leading.proposals[i]
		if q.index > durable {
			return
		}
		q.waiting = slices.DeleteFunc(q.waiting, func(w waiter) bool {
			if w.acks == partitions.AcksLeader {
				r.respond(w, *q, nil, nil)
			}
			return w.acks == partitions.AcksLeader
		})
	}
}

// settle completes the proposal that was just applied, if this replica proposed it.
func (r *Replica) settle(index id.Index, result any) {
	if len(r.leading.proposals) == 0 || r.leading.proposals[0].index != index {
		return
	}
	q := r.leading.proposals[0]
	r.leading.proposals[0] = proposal{}
	if len(r.leading.proposals) == 1 {
		r.leading.proposals = r.leading.proposals[:0] // the next proposal reuses the slot
	} else {
		r.leading.proposals = r.leading.proposals[1:]
	}
	r.leading.bytes -= q.bytes
	if q.begins {
		r.transactions.beginApplied()
	}
	if f := r.leading.producers[q.producer]; f != nil {
		f.batches--
		if f.batches == 0 {
			delete(r.leading.producers, q.producer)
			if len(r.leading.spare) < maxSpareInFlight {
				r.leading.spare = append(r.leading.spare, f)
			}
		}
	}
	for _, w := range q.waiting {
		r.respond(w, q, nil, result)
	}
}

// noProposal is the placeholder for a response without an appended batch.
var noProposal = proposal{base: -1, time: -1}

// respond adds the response to a produce or a marker to the outbox.
func (r *Replica) respond(w waiter, q proposal, err error, result any) {
	if w.marker {
		r.outbox.Marked = append(r.outbox.Marked, partitions.MarkerAnswer{Request: w.request, Err: err})
		return
	}
	a := partitions.ProduceAnswer{
		Request: w.request, Err: err, Base: q.base, AppendTime: -1, Duplicate: w.duplicate, Result: result,
		LogStart: r.applied.logStart, HighWatermark: r.applied.next, Term: r.term,
	}
	if r.options.Settings.AppendTime {
		a.AppendTime = q.time
	}
	r.outbox.Produced = append(r.outbox.Produced, a)
}

// resign drops the leader's state. Proposals may still commit under the next leader, so they fail
// with ErrOutcomeUnknown. All other pending requests fail with err.
func (r *Replica) resign(err error) {
	for _, q := range r.leading.proposals {
		for _, w := range q.waiting {
			r.respond(w, noProposal, fmt.Errorf("this replica is no longer the leader of term %d: %w", r.term,
				partitions.ErrOutcomeUnknown), nil)
		}
	}
	r.transactions.resign(err)
	r.queues.resign(err)
	r.buffers.abandon()
	r.leading, r.ready, r.log.baseMissing = leading{}, false, false
	r.reconfiguration.proposed, r.peers.snapshots = 0, nil
	r.retainer.abandonStarts()
	r.compactor.resign(err)
	r.tiering.leader = tierLeader{}
	r.reads.unpark(err)
	r.reads.abandonLatest(err)
}
