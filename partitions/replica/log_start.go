package replica

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

// pendingStart is a DeleteRecords that was proposed and is not applied yet.
type pendingStart struct {
	request partitions.Request
	index   id.Index
}

// DeleteRecords proposes a new log start. The response comes through an Outbox when that is
// applied, or at once if nothing would change. It works on a full disk, because it frees space.
func (r *Replica) DeleteRecords(d partitions.DeleteRecords, now partitions.Moment) {
	r.retainer.deleteRecords(d, now)
}

func (k *retainer) deleteRecords(d partitions.DeleteRecords, now partitions.Moment) {
	if err := k.proposeStart(d, now); err != nil || d.Before <= k.applied.logStart && d.Before != partitions.EverythingSoFar {
		k.respondDelete(d.Request, err)
	}
}

// raiseLogStart proposes a new log start, unless such a proposal is already pending.
func (k *retainer) raiseLogStart(to id.Offset, now partitions.Moment) {
	if len(k.starts) == 0 {
		k.deleteRecords(partitions.DeleteRecords{Before: to}, now)
	}
}

func (k *retainer) proposeStart(d partitions.DeleteRecords, now partitions.Moment) error {
	if err := k.host.serving(); err != nil {
		return err
	}
	before := d.Before
	if before == partitions.EverythingSoFar {
		before = k.applied.next
	}
	// If the leader's disk is the slowest, followers apply and serve committed records before it does.
	if before > k.applied.next && before <= k.leading.next && id.Index(k.node.BasicStatus().GetCommit()) > k.applied.index {
		return fmt.Errorf("the leader has not written the records before offset %d yet: %w", before, partitions.ErrNotReady)
	}
	if before < 0 || before > k.applied.next {
		return k.reads.Bounds().OutOfRange(before)
	}
	if before <= k.applied.logStart && d.Before != partitions.EverythingSoFar {
		return nil
	}
	return k.proposeStartEntry(d.Request, before, k.host.entryTime(now))
}

func (k *retainer) proposeStartEntry(q partitions.Request, before id.Offset, at id.Timestamp) error {
	payload := binary.LittleEndian.AppendUint64(nil, uint64(before))
	index, err := k.host.proposeEntry(partitions.EntryLogStart, at, payload)
	if err != nil {
		return err
	}
	k.starts = append(k.starts, pendingStart{request: q, index: index})
	k.host.drain()
	return nil
}

// applyStart follows an EntryLogStart. Files may be removed only after a checkpoint has recorded the
// new log start. A client's deletion always gets one at the leader, so that it outlasts damage to the entry.
func (k *retainer) applyStart(e partitions.Entry, before id.Offset) {
	own := len(k.starts) > 0 && k.starts[0].index == e.Index
	if k.applied.logStart > before && (own && k.starts[0].request != 0 || k.trimmer.trimDue()) {
		k.host.wantCheckpointSoon()
	}
	if own {
		k.respondDelete(k.starts[0].request, nil)
		k.starts = k.starts[1:]
	}
}

func (k *retainer) respondDelete(q partitions.Request, err error) {
	k.outbox.Deleted = append(k.outbox.Deleted, partitions.DeleteAnswer{
		Request: q, Err: err, LogStart: k.applied.logStart, HighWatermark: k.applied.next, Term: k.term,
	})
}

func (k *retainer) abandonStarts() {
	for _, s := range k.starts {
		k.respondDelete(s.request, fmt.Errorf("this replica is no longer the leader of term %d: %w", k.term,
			partitions.ErrOutcomeUnknown))
	}
	k.starts, k.dated, k.queues.expiring = nil, 0, 0
}

// lostStart reports whether the log of a ready leader begins above its log start, with no compacted or tiered
// records in between. A recovery has then lost the entry that deleted those offsets.
func (k *retainer) lostStart() bool {
	base, start := k.trimmer.base, k.applied.logStart
	return base != nil && base.NextOffset > start && max(k.host.segmentsEnd(), base.RequiredEnd) <= start
}

// restoreLostStart proposes the beginning of such a log as the log start.
func (k *retainer) restoreLostStart() {
	if k.lostStart() {
		k.proposeOwnStart(k.trimmer.base.NextOffset)
	}
}

// proposeOwnStart proposes a higher log start from a tick, unless one is pending. After a failure, a later tick
// tries again.
func (k *retainer) proposeOwnStart(to id.Offset) {
	if to > k.applied.logStart && len(k.starts) == 0 && k.host.serving() == nil {
		_ = k.proposeStartEntry(0, to, k.leading.clock)
	}
}
