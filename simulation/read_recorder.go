package simulation

import (
	"troupe/actors"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// readRecorder stands between a broker's router and the sessions of its clients: it sees every answer to a read at the moment the
// router lets it out. It is a gateway.Broker.
type readRecorder struct {
	*actors.Router
	broker *Broker
}

// Fetch implements gateway.Broker.
func (r readRecorder) Fetch(p id.Partition, f partitions.Fetch, done func(partitions.FetchAnswer)) (giveUp func()) {
	check := r.broker.world.compaction.fetching(p, f.Offset)
	return r.Router.Fetch(p, f, func(a partitions.FetchAnswer) {
		check(&a)
		r.answers(p, a.Term, a.Err)
		done(a)
	})
}

// ListOffsets implements gateway.Broker.
func (r readRecorder) ListOffsets(p id.Partition, l partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	r.Router.ListOffsets(p, l, func(a partitions.OffsetAnswer) {
		r.answers(p, a.Term, a.Err)
		done(a)
	})
}

// answers demands that a broker shows no answer of a leader whose successor it has heard of.
func (r readRecorder) answers(p id.Partition, term id.Term, err error) {
	if _, heard := r.Router.Leader(p); err == nil && term < heard {
		r.broker.world.violate(oracle.NewViolation("stale-leader",
			"%s served a read of %v from an outdated leader (term %d), although it already knew of term %d",
			r.broker.name, p, term, heard))
	}
}
