package simulation

import (
	"troupe/actors"
	"troupe/actors/admin"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// router is a broker as its gateway sees it.
type router struct {
	*actors.Router
	admin.Requests
}

func (b *Broker) router() router { return router{b.node.Router(), admin.New(b.node.Router())} }

// readRecorder wraps a broker's router, and checks every read result at the moment the router
// returns it to a session. It implements exchange.Broker.
type readRecorder struct {
	router
	broker *Broker
}

// Fetch implements exchange.Broker.
func (r readRecorder) Fetch(p id.Partition, f partitions.Fetch, done func(partitions.FetchAnswer)) (giveUp func()) {
	w := r.broker.world
	check, invoked, step := w.compaction.fetching(p, f.Offset), w.scheduler.Now(), w.trace.Steps()
	checkDeleted := w.watchDeleted(p, f.Offset)
	return r.Router.Fetch(p, f, func(a partitions.FetchAnswer) {
		if w.leases.readBefore(a.Batches, step) {
			w.marks.count(MarkReadAhead)
		}
		check(&a)
		checkDeleted(&a)
		w.tiering.checkFetch(p, f.Offset, &a)
		w.checkFollowerRead(r.broker, p, f, &a, invoked)
		r.checkTerm(p, a.Term, a.Err)
		done(a)
	})
}

// ListOffsets implements exchange.Broker.
func (r readRecorder) ListOffsets(p id.Partition, l partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	r.Router.ListOffsets(p, l, func(a partitions.OffsetAnswer) {
		r.broker.world.tiering.searched(p, &a)
		r.checkTerm(p, a.Term, a.Err)
		done(a)
	})
}

// checkTerm checks that a broker returns no result from a leader whose successor it knows.
func (r readRecorder) checkTerm(p id.Partition, term id.Term, err error) {
	if _, known := r.Router.Leader(p); err == nil && term < known {
		r.broker.world.violate(oracle.NewViolation("stale-leader",
			"%s served a read of %v from an outdated leader (term %d), although it already knew of term %d",
			r.broker.name, p, term, known))
	}
}
