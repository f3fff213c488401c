package partitions

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions/id"
)

// pendingStart is a DeleteRecords that was proposed and is not applied yet.
type pendingStart struct {
	request Request
	index   id.Index
}

// DeleteRecords proposes a new log start. The response comes through an Outbox when that is
// applied, or at once if nothing would change. It works on a full disk, because it frees space.
func (r *Replica) DeleteRecords(d DeleteRecords, now Moment) {
	if err := r.proposeStart(d, now); err != nil || d.Before <= r.applied.logStart && d.Before != EverythingSoFar {
		r.respondDelete(d.Request, err)
	}
}

// raiseLogStart proposes a new log start, unless such a proposal is already pending.
func (r *Replica) raiseLogStart(to id.Offset, now Moment) {
	if len(r.starts) == 0 {
		r.DeleteRecords(DeleteRecords{Before: to}, now)
	}
}

func (r *Replica) proposeStart(d DeleteRecords, now Moment) error {
	if err := r.serving(); err != nil {
		return err
	}
	before := d.Before
	if before == EverythingSoFar {
		before = r.applied.next
	}
	// If the leader's disk is the slowest, followers apply and serve committed records before it does.
	if before > r.applied.next && before <= r.leading.next && id.Index(r.node.BasicStatus().GetCommit()) > r.applied.index {
		return fmt.Errorf("the leader has not written the records before offset %d yet: %w", before, ErrNotReady)
	}
	if before < 0 || before > r.applied.next {
		return r.Bounds().OutOfRange(before)
	}
	if before <= r.applied.logStart && d.Before != EverythingSoFar {
		return nil
	}
	return r.proposeStartEntry(d.Request, before, r.entryTime(now))
}

func (r *Replica) proposeStartEntry(q Request, before id.Offset, at id.Timestamp) error {
	payload := binary.LittleEndian.AppendUint64(nil, uint64(before))
	index, err := r.proposeEntry(EntryLogStart, at, payload)
	if err != nil {
		return err
	}
	r.starts = append(r.starts, pendingStart{request: q, index: index})
	r.drain()
	return nil
}

// applyStart follows an EntryLogStart. Files may be removed only after a checkpoint has recorded the
// new log start. A client's deletion always gets one at the leader, so that it outlasts damage to the entry.
func (r *Replica) applyStart(e Entry, before id.Offset) {
	own := len(r.starts) > 0 && r.starts[0].index == e.Index
	if r.applied.logStart > before && (own && r.starts[0].request != 0 || r.trimDue()) {
		r.wantCheckpointSoon()
	}
	if own {
		r.respondDelete(r.starts[0].request, nil)
		r.starts = r.starts[1:]
	}
}

func (r *Replica) respondDelete(q Request, err error) {
	r.outbox.Deleted = append(r.outbox.Deleted, DeleteAnswer{
		Request: q, Err: err, LogStart: r.applied.logStart, HighWatermark: r.applied.next, Term: r.term,
	})
}

func (r *Replica) abandonStarts() {
	for _, s := range r.starts {
		r.respondDelete(s.request, fmt.Errorf("this replica is no longer the leader of term %d: %w", r.term,
			ErrOutcomeUnknown))
	}
	r.starts = nil
}
