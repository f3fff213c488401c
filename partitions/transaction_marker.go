package partitions

import "fmt"

// mark proposes a marker, or responds with an error.
func (t *transactionWriter) mark(m Marker, now Moment) {
	w := waiter{request: m.Request, acks: AcksQuorum, marker: true}
	if err := t.proposeMarker(m, w, now); err != nil {
		t.host.respond(w, noProposal, err, nil)
	}
}

func (t *transactionWriter) proposeMarker(m Marker, w waiter, now Moment) error {
	if err := t.host.serving(); err != nil {
		return err
	}
	if m.Producer <= 0 || m.Epoch < 0 || m.Number <= 0 || t.stateMachine != nil {
		return fmt.Errorf("invalid marker for %v: producer %d, epoch %d, transaction %d: %w",
			t.options.Partition, m.Producer, m.Epoch, m.Number, ErrInvalidBatch)
	}
	t.enlisting.ended(m.Producer, m.Number)
	open := t.openTransaction(m.Producer)
	ends := open.endedBy(m.Number)
	if !ends && (m.Number <= t.lastEnded(m.Producer) || open != nil && m.Number < open.Number) {
		t.host.awaitProducer(m.Producer, w) // the first marker may still be among its proposals
		return nil
	}
	f, err := t.host.appendMarker(m, w, now)
	if err != nil {
		return err
	}
	f.state.end(m.Epoch, m.Number)
	if ends {
		f.open = nil
	}
	return nil
}
