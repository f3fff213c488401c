package partitions

import (
	"fmt"

	"troupe/partitions/batch"
)

// Mark proposes a marker. Its answer comes through an Outbox once the marker is applied. After any
// error the coordinator must send it again.
//
// It works on a full disk. A marker is also written if its transaction wrote nothing here: it
// refuses batches that are still on their way.
func (r *Replica) Mark(m Marker, now Moment) {
	w := waiter{request: m.Request, acks: AcksQuorum, marker: true}
	if err := r.proposeMarker(m, w, now); err != nil {
		r.answer(w, nothing, err, nil)
	}
}

func (r *Replica) proposeMarker(m Marker, w waiter, now Moment) error {
	if err := r.serving(); err != nil {
		return err
	}
	if m.Producer <= 0 || m.Epoch < 0 || m.Number <= 0 || r.fold != nil {
		return fmt.Errorf("invalid marker for %v: producer %d, epoch %d, transaction %d: %w",
			r.options.Partition, m.Producer, m.Epoch, m.Number, ErrInvalidBatch)
	}
	r.leading.enlisting.ended(m.Producer, m.Number)
	open := r.openTransaction(m.Producer)
	ends := open.endedBy(m.Number)
	if !ends && (m.Number <= r.lastEnded(m.Producer) || open != nil && m.Number < open.Number) {
		r.answerRepeatedMarker(m, w)
		return nil
	}
	b := batch.NewMarker(batch.Marker{
		Producer: m.Producer, Epoch: m.Epoch, Number: int64(m.Number), Commit: m.Commit,
		CoordinatorEpoch: int32(m.CoordinatorTerm),
	}, now.Time)
	l := &r.leading
	batch.Stamp(b, l.next, r.term)
	clock := max(l.clock, r.clock.read(now))
	if err := r.node.Propose(carry(nil, EntryBatch, clock, b)); err != nil {
		return r.dropped(err)
	}
	l.proposals = append(l.proposals, proposal{
		index: r.nextIndex(), base: l.next, next: l.next + 1, time: now.Time, bytes: len(b), producer: m.Producer,
		waiting: []waiter{w},
	})
	l.next, l.clock, l.bytes, l.undrained = l.next+1, clock, l.bytes+len(b), true
	f := r.addInFlight(m.Producer)
	f.state.end(m.Epoch, m.Number)
	if ends {
		f.open = nil
	}
	return nil
}

// answerRepeatedMarker succeeds once the producer's proposals are applied, because the first marker
// may be among them.
func (r *Replica) answerRepeatedMarker(m Marker, w waiter) {
	if r.leading.producers[m.Producer] == nil {
		r.answer(w, nothing, nil, nil)
		return
	}
	i := len(r.leading.proposals) - 1
	for r.leading.proposals[i].producer != m.Producer {
		i--
	}
	r.leading.proposals[i].waiting = append(r.leading.proposals[i].waiting, w)
}
