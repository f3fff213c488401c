package client

import (
	"context"
	"slices"
)

// runAlone runs a record that may crash the process, once the worker holds no other lock. It gives
// back the others that came with it, because a crash would count against them even if they only waited.
func (w *worker) runAlone(ctx context.Context, suspect *Delivery, others []*Delivery) {
	renewer := w.queue.startRenewer(w.ctx, suspect)
	alone := w.acknowledgeAll(AckReturn, others...)
	waited := w.awaitIdle(ctx)
	renewer.stop()
	// After a wait, the handler needs a whole lock. If the queue allows no renewals, the record is
	// acquired again.
	if !alone || waited && !w.acknowledgeAll(AckRenew, suspect) {
		w.acknowledgeAll(AckReturn, suspect) // if that fails, the lock expires
		return
	}
	w.limit--
	w.start(suspect, ctx.Err() == nil)
	w.awaitIdle(ctx)
}

// acknowledgeAll acknowledges deliveries that no handler has seen, and reports whether all were confirmed.
func (w *worker) acknowledgeAll(as AckType, deliveries ...*Delivery) bool {
	acks := make([]Ack, len(deliveries))
	for i, d := range deliveries {
		acks[i] = Ack{Delivery: d, Type: as}
	}
	ctx, cancel := context.WithTimeout(w.ctx, w.queue.client.settings.requestTimeout)
	defer cancel()
	return !slices.ContainsFunc(w.queue.Acknowledge(ctx, acks...), func(err error) bool { return err != nil })
}

// awaitIdle waits until all deliveries are acknowledged and reported, or Work must stop. It reports
// whether there were any.
func (w *worker) awaitIdle(ctx context.Context) (waited bool) {
	for ; ; waited = true {
		w.mu.Lock()
		idle := w.unreported == 0
		w.mu.Unlock()
		if idle {
			return waited
		}
		select {
		case <-w.changed:
		case <-ctx.Done():
			return true
		case <-w.ctx.Done():
			return true
		}
	}
}
