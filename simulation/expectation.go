package simulation

import (
	"errors"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// expected returns the expected offset for the next batch of a conditional producer: usually the
// known end of the log, sometimes a nearby offset. For other producers it returns NoOffset.
func (s *stream) expected() id.Offset {
	if s.producer.kind != producingExpecting {
		return protocol.NoOffset
	}
	if engine.Chance(s.producer.random, 10) {
		return max(0, s.end+id.Offset(s.producer.random.IntN(5))-2)
	}
	return s.end
}

// checkExpectedOffset checks that a batch was appended at its expected offset.
func (s *stream) checkExpectedOffset(b *sending, base id.Offset) {
	if b.Expected == protocol.NoOffset {
		return
	}
	w := s.producer.world
	if base != b.Expected {
		w.violate(oracle.NewViolation("expectation-ignored",
			"%s required its batch to be written at offset %d of %v, but the batch was acknowledged at offset %d",
			s.producer.client.name, b.Expected, b.Partition, base))
	}
	w.marks.count(MarkExpectationMet)
	s.end = base + id.Offset(len(b.Values))
}

// mismatch learns the end of the log from an offset mismatch error, and reports whether it did. It
// ignores errors from a leader whose successor is already known.
func (s *stream) mismatch(b *sending, term id.Term, err error) bool {
	var rejection *protocol.Error
	if !errors.As(err, &rejection) || rejection.Code != protocol.CodeOffsetMismatch {
		return false
	}
	if term < s.term {
		s.producer.world.marks.count(MarkStaleAnswer)
		return false
	}
	s.term = term
	w, end := s.producer.world, rejection.Details.LogEnd
	if b.Expected == protocol.NoOffset || end == b.Expected || rejection.Details.Asked != b.Expected {
		w.violate(oracle.NewViolation("expectation-ignored", "%s required %v to end at offset %d; "+
			"the produce was rejected, but the error does not match that request: %v",
			s.producer.client.name, b.Partition, b.Expected, rejection))
	}
	w.marks.count(MarkExpectationRefused)
	w.history.Lists = append(w.history.Lists, &oracle.List{
		Client: -1 - b.Client, Partition: b.Partition, Invoked: b.tried, Completed: w.scheduler.Now(), Latest: end, Proposed: true,
		Earliest: rejection.Details.LogStart, Weak: w.several(),
	})
	s.end = end
	return true
}
