package replica

import (
	"encoding/binary"
	"fmt"

	"go.etcd.io/raft/v3"

	"troupe/partitions"
	"troupe/partitions/id"
)

// latest is a pending request for OffsetLatest. It waits for a quorum to confirm the leadership
// (Raft's ReadIndex), and then for the confirmed index to be applied.
type latest struct {
	list      partitions.ListOffsets
	confirmed bool
	index     id.Index // must be applied before the response; valid once confirmed
}

// ListOffsets responds through an Outbox: at once, after a ReadIndex, or with a Search for the
// owner to run. The response's error is ErrNotLeader, ErrNotReady or ErrDamaged.
func (r *Reads) ListOffsets(l partitions.ListOffsets) {
	if err := r.host.serving(); err != nil {
		r.respondOffsets(l, 0, err)
		return
	}
	if l.At == partitions.OffsetEpochEnd && l.Epoch < r.term {
		r.respondEpochEnd(l)
		return
	}
	switch l.At {
	case partitions.OffsetEarliest:
		r.respondOffsets(l, r.applied.logStart, nil)
	case partitions.OffsetLocalStart:
		r.respondOffsets(l, r.tiering.firstLocal(), nil)
	case partitions.OffsetLatest, partitions.OffsetEpochEnd:
		r.latest = append(r.latest, latest{list: l})
		r.requestConfirmation(l.Request)
		r.host.drain()
	case partitions.OffsetAtTime, partitions.OffsetAppended:
		until := r.readEnd(l.Isolation)
		s := Search{Time: l.Time, From: r.applied.logStart, Until: until, Answer: r.offsetAnswer(l, until, nil)}
		if l.At == partitions.OffsetAppended {
			s.appended = appendedSearch{lo: r.log.first, hi: r.host.appliedInLog() + 1, stride: 1}
			s.appended.redated = redatePointOf(&r.applied.redating)
		}
		r.outbox.Searches = append(r.outbox.Searches, s)
	default:
		panic(&partitions.InvariantError{Invariant: "an offset query must have a known kind", Got: l.At, Want: partitions.OffsetLocalStart})
	}
}

func (r *Reads) requestConfirmation(q partitions.Request) {
	r.node.ReadIndex(binary.LittleEndian.AppendUint64(nil, uint64(q)))
}

// reconfirmLatest repeats the pending confirmations if this replica has become the sole voter. Raft
// completes them only on a peer's response, which may never come.
func (r *Reads) reconfirmLatest() {
	if c := r.applied.configuration; len(c.Voters) != 1 || !c.Votes(r.options.Replica) || len(c.Outgoing) > 0 {
		return
	}
	for _, l := range r.latest {
		if !l.confirmed {
			r.requestConfirmation(l.list.Request)
		}
	}
}

// confirm records that a quorum still followed this leader after a request arrived.
func (r *Reads) confirm(state raft.ReadState) {
	q := partitions.Request(binary.LittleEndian.Uint64(state.RequestCtx))
	for i := range r.latest {
		if r.latest[i].list.Request == q {
			r.latest[i].confirmed, r.latest[i].index = true, id.Index(state.Index)
		}
	}
	r.serveLatest()
}

// serveLatest responds to the confirmed requests whose index is applied.
func (r *Reads) serveLatest() {
	kept := r.latest[:0]
	for _, l := range r.latest {
		if l.confirmed && l.index <= r.applied.index {
			r.respondOffsets(l.list, r.applied.next, nil)
		} else {
			kept = append(kept, l)
		}
	}
	r.latest = kept
}

func (r *Reads) abandonLatest(err error) {
	for _, l := range r.latest {
		r.respondOffsets(l.list, 0, fmt.Errorf("while confirming leadership: %w", err))
	}
	r.latest = nil
}

func (r *Reads) respondOffsets(l partitions.ListOffsets, at id.Offset, err error) {
	a := r.offsetAnswer(l, at, err)
	switch {
	case err != nil:
	case at == r.applied.next:
		a.Epoch = r.term
	default:
		a.Epoch = r.EpochAt(at)
	}
	r.outbox.Offsets = append(r.outbox.Offsets, a)
}

func (r *Reads) offsetAnswer(l partitions.ListOffsets, at id.Offset, err error) partitions.OffsetAnswer {
	return r.Bounds().OffsetAnswer(l.Request, at, err)
}
