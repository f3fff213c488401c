package replica

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/batch"
)

// A partition is restored from a backup by produces with Produce.Restore set. Each covers the
// offsets from Produce.ExpectEnd to Produce.Restore.Next: with one batch, or with a gap if it has
// no batch. The batch keeps its timestamps, and the topic's size limit does not apply.
//
// All such produces to a partition come from one backup, so equal offsets mean equal content. A
// produce that the log already covers is acknowledged as a duplicate, which makes retries safe.

// proposeRestored proposes a batch or gap from a backup. It returns errAttached for a duplicate.
func (r *Replica) proposeRestored(p partitions.Produce, now partitions.Moment) error {
	if err := r.writable(false); err != nil {
		return err
	}
	if err := checkRestored(p); err != nil {
		return err
	}
	switch l := &r.leading; {
	case r.options.Settings.Writers == partitions.ClientsOnly:
		return fmt.Errorf("the mirror has been cut over: %w", partitions.ErrInvalidBatch)
	case p.Restore.Next <= l.next:
		return r.respondDuplicate(p, p.ExpectEnd)
	case p.ExpectEnd != l.next:
		return &partitions.RangeError{Err: partitions.ErrOffsetMismatch, Asked: p.ExpectEnd, LogStart: r.applied.logStart, LogEnd: l.next}
	case l.bytes > 0 && l.bytes+len(p.Batch) > r.limits.UncommittedBytes:
		return fmt.Errorf("%d bytes are waiting for replication: %w", l.bytes, partitions.ErrThrottled)
	case len(p.Batch) == 0:
		return r.appendGap(p, now)
	}
	h, _ := batch.ParseHeader(p.Batch)
	return r.append(p, h, nil, now)
}

func checkRestored(p partitions.Produce) error {
	if p.Acks != partitions.AcksQuorum || p.ExpectEnd < 0 || p.Restore.Next <= p.ExpectEnd {
		return fmt.Errorf("cannot restore offsets %d to %d with acks %d: a restore needs acks=quorum and a valid "+
			"offset range: %w", p.ExpectEnd, p.Restore.Next, p.Acks, partitions.ErrInvalidBatch)
	}
	if len(p.Batch) == 0 {
		return nil
	}
	h, err := batch.ParseHeader(p.Batch)
	switch {
	case err != nil:
		return fmt.Errorf("%w: %w", partitions.ErrInvalidBatch, err)
	case h.Control() || h.Transactional():
		return fmt.Errorf("a restored batch cannot be a marker or part of a transaction: %w", partitions.ErrInvalidBatch)
	case h.Size() != len(p.Batch) || h.Idempotent() || h.BaseOffset != p.ExpectEnd || h.NextOffset() != p.Restore.Next:
		return fmt.Errorf("a restored batch must cover exactly offsets %d to %d and have no producer id: %w",
			p.ExpectEnd, p.Restore.Next, partitions.ErrInvalidBatch)
	}
	return nil
}

// appendGap proposes an entry that skips offsets.
func (r *Replica) appendGap(p partitions.Produce, now partitions.Moment) error {
	clock := r.entryTime(now)
	gap := partitions.Gap{First: p.ExpectEnd, Next: p.Restore.Next}
	if err := r.node.Propose(encodeEntry(nil, partitions.EntryGap, clock, gap.AppendTo(nil))); err != nil {
		return r.dropped(err)
	}
	r.leading.proposals = append(r.leading.proposals, proposal{
		index: r.nextIndex(), base: gap.First, next: gap.Next, time: now.Time, producer: batch.NoProducer,
		waiting: []waiter{{request: p.Request, acks: p.Acks}},
	})
	r.leading.next, r.leading.clock, r.undrained = gap.Next, clock, true
	return nil
}
