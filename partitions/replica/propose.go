package replica

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// entryTime returns the time of the next entry that the leader proposes.
func (r *Replica) entryTime(now partitions.Moment) id.Timestamp {
	trusted := r.trustedTime(now)
	r.clock.used = true
	return max(r.leading.clock, trusted)
}

// proposeEntry passes an entry to Raft and returns its index. Before the next proposal, the caller must
// drain Raft or record the index where nextIndex finds it.
func (r *Replica) proposeEntry(t partitions.EntryType, at id.Timestamp, payload []byte) (id.Index, error) {
	if err := r.node.Propose(encodeEntry(nil, t, at, payload)); err != nil {
		return 0, r.dropped(err)
	}
	r.leading.clock = at
	return r.nextIndex(), nil
}

// proposeQueueEntry proposes an EntryQueue. It is written with the next Outbox.
func (r *Replica) proposeQueueEntry(at id.Timestamp, payload []byte) error {
	index, err := r.proposeEntry(partitions.EntryQueue, at, payload)
	if err == nil {
		r.leading.lastQueued, r.undrained = index, true
	}
	return err
}

// proposeBegin proposes an EntryBegin and the batch entry in data. Raft accepts both or neither.
func (r *Replica) proposeBegin(b *partitions.Begin, clock id.Timestamp, data []byte) error {
	return r.node.Propose(b.AppendTo(encodeEntry(nil, partitions.EntryBegin, clock, nil)), data)
}

// appendMarker proposes the control batch for m, and returns the producer's in-flight state, which the
// caller must update. w gets its response when the batch is applied.
func (r *Replica) appendMarker(m partitions.Marker, w waiter, now partitions.Moment) (*inFlight, error) {
	b := batch.NewMarker(batch.Marker{
		Producer: m.Producer, Epoch: m.Epoch, Number: int64(m.Number), Commit: m.Commit,
		CoordinatorEpoch: int32(m.CoordinatorTerm),
	}, r.Believe(now).Time) // a timestamp in the future would block retention
	l := &r.leading
	batch.Stamp(b, l.next, r.term)
	index, err := r.proposeEntry(partitions.EntryBatch, r.entryTime(now), b)
	if err != nil {
		return nil, err
	}
	l.proposals = append(l.proposals, proposal{
		index: index, base: l.next, next: l.next + 1, time: now.Time, bytes: len(b), producer: m.Producer,
		waiting: []waiter{w},
	})
	l.next, l.bytes, r.undrained = l.next+1, l.bytes+len(b), true
	return r.addInFlight(m.Producer), nil
}

// nextIndex returns the index that the latest proposal gets, if it is not recorded yet. Proposals
// reach the log only when Raft is drained, which Outbox does, so all proposals between two Outboxes
// become one write.
func (r *Replica) nextIndex() id.Index {
	next := max(r.log.last, r.leading.lastQueued) + 1
	if n := len(r.leading.proposals); n > 0 {
		next = max(next, r.leading.proposals[n-1].index+1)
	}
	return next
}

// dropped converts Raft's error for a rejected proposal. The proposal had no effect.
func (r *Replica) dropped(err error) error {
	switch {
	case !errors.Is(err, raft.ErrProposalDropped):
		return fmt.Errorf("%w: %w", partitions.ErrNotReady, err)
	case r.node.BasicStatus().LeadTransferee != raft.None:
		return fmt.Errorf("a leadership transfer is in progress: %w", partitions.ErrNotReady)
	}
	return fmt.Errorf("the Raft buffer is full (%d bytes): %w", r.leading.bytes, partitions.ErrThrottled)
}
