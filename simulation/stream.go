package simulation

import (
	"errors"
	"slices"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/oracle"
)

// stream is a producer's state for one partition.
type stream struct {
	producer *Producer
	topic    *Topic
	number   int32
	batches  int           // the number of batches created
	next     int32         // sequence of the next record
	window   []*sending    // unacknowledged batches, in order
	broken   bool          // a batch failed, so the whole window must be resent before anything new
	acked    []*sending    // the last few acknowledged batches, oldest first
	ackedAt  time.Duration // when the last batch was acknowledged
	end      id.Offset     // the partition's end, as far as a conditional producer knows
	term     id.Term       // the highest leader term in any response
	gap      bool          // a batch was abandoned, for example because the topic was deleted, so a later one may lack its predecessor
}

// sending is one batch in flight.
type sending struct {
	*oracle.Send
	number int // among the batches of its stream
	bytes  []byte
	// records, if not empty, are sent instead of bytes. The broker must turn them into the same
	// batch.
	records protocol.Records
	tried   time.Duration // when its last attempt started
	// flying is set while an attempt awaits its response. maybe is set if an earlier attempt had an
	// unknown outcome.
	flying bool
	maybe  bool
	// keyless is set if a compacted topic must reject the batch.
	keyless bool
}

// holdsBack reports whether an idempotent Kafka producer has to wait before its next batch. On that
// port a partition accepts any first sequence and recognizes only the last five batches. So clients
// wait for their first acknowledgement, and stay within five batches of the oldest without one.
func (s *stream) holdsBack() bool {
	if s.producer.client.kafka == nil || s.producer.id == 0 || len(s.window) == 0 {
		return false
	}
	return s.window[0].Sequence == 0 || s.batches-s.window[0].number >= inFlight
}

// send creates a new batch, and sends it unless the window must be resent first.
func (s *stream) send() {
	p, w := s.producer, s.producer.world
	b := &sending{Send: &oracle.Send{
		Client: p.number, Partition: id.Partition{Topic: s.topic.ID, Number: s.number}, Invoked: w.scheduler.Now(), Base: -1,
		Quiet: p.quiet(), Repeats: p.kind == producingRepeats, Producer: p.id, Sequence: s.next,
		Expected: s.expected(),
	}}
	builder := batch.NewBuilder(p.codec)
	builder.ShareCompressor(&p.compressor)
	size := 1 << p.random.IntN(p.world.options.ValueBits+1)
	now, records := w.scheduler.Time(), protocol.NewRecordsWriter()
	for range 1 + p.random.IntN(8) {
		v := w.newValue()
		b.Values = append(b.Values, v)
		r := w.newRecord(s.topic, v, p.random.IntN(size), p.random)
		if p.keyless && engine.Chance(p.random, 3) {
			r, b.keyless = w.withoutKey(v, r), true
		}
		stamp := now - v.Lag()
		builder.Append(stamp, r.Key, r.Value, r.Headers)
		native := protocol.Record{Key: r.Key, Value: r.Value, Timestamp: stamp, Offset: protocol.NoOffset}
		for _, h := range r.Headers {
			native.Headers = append(native.Headers, protocol.Header{Name: h.Key, Value: h.Value})
		}
		records.Append(native)
	}
	producer, epoch, sequence := batch.NoProducer, batch.NoEpoch, batch.NoSequence
	if p.id != 0 {
		producer, epoch, sequence = p.id, p.epoch, s.next
		s.next += int32(len(b.Values))
	}
	built, err := builder.Build(producer, epoch, sequence)
	if err != nil {
		w.violate(oracle.NewViolation("workload", "cannot build a batch: %v", err))
		return
	}
	b.bytes, b.number = slices.Clone(built), s.batches
	s.batches++
	if p.kind == producingRecords {
		b.records = records.Records()
	}
	w.history.Sends = append(w.history.Sends, b.Send)
	s.window = append(s.window, b)
	if !s.broken {
		s.transmit(b)
	}
}

func (s *stream) transmit(b *sending) {
	b.flying, b.tried = true, s.producer.world.scheduler.Now()
	b.Tries++
	if b.maybe {
		s.producer.world.plan.Count(fault.Retry)
	}
	s.call(b, func(result *protocol.ProducedPartition, err error) {
		b.flying = false
		s.handleResult(b, result, err)
	})
}

func (s *stream) call(b *sending, done func(*protocol.ProducedPartition, error)) {
	part := protocol.ProducePartition{Partition: s.number, Batch: b.bytes, ExpectEnd: b.Expected}
	if b.records.Len() > 0 {
		part.Batch, part.Records = nil, b.records
	}
	request := &protocol.ProduceRequest{
		Topic: s.topic.Name, TopicID: s.topic.ID, Acks: s.producer.acks(), Partitions: []protocol.ProducePartition{part},
	}
	s.producer.client.Send(request, [][]byte{b.bytes}, s.producer.world.options.Patience, func(m protocol.Message, err error) {
		if err != nil {
			done(nil, err)
			return
		}
		result := &m.(*protocol.ProduceResponse).Partitions[0]
		if result.Err != nil {
			err = result.Err
		}
		done(result, err)
	})
}

func (p *Producer) acks() protocol.Acks {
	switch p.kind {
	case producingLeader:
		return protocol.AcksLeader
	case producingQuiet:
		return protocol.AcksNone
	}
	return protocol.AcksQuorum
}

// quiet reports whether the producer's acknowledged batches may be lost. On the Kafka port, acks=1
// promises as much as acks=all.
func (p *Producer) quiet() bool {
	return p.kind == producingQuiet || p.kind == producingLeader && p.client.kafka == nil && p.world.several()
}

// handleResult handles the result of one attempt.
func (s *stream) handleResult(b *sending, result *protocol.ProducedPartition, err error) {
	marks := &s.producer.world.marks
	switch {
	case err == nil:
		if result.Duplicate {
			marks.count(MarkDuplicateAnswered)
		}
		s.checkExpectedOffset(b, result.BaseOffset)
		b.Term, s.term = result.Term, max(s.term, result.Term)
		s.producer.world.leaderProbe.acknowledged(s.topic, s.number, result.Term)
		s.acknowledge(b, result.BaseOffset)
	case outcomeOf(err) == protocol.Done:
		marks.count(MarkDuplicateForgotten)
		s.acknowledge(b, -1)
	default:
		term := id.Term(0)
		if result != nil {
			term = result.Term
		}
		s.handleError(b, term, err)
	}
	if s.broken {
		s.retry()
	}
}

func (s *stream) handleError(b *sending, term id.Term, err error) {
	b.maybe = b.maybe || outcomeOf(err) == protocol.Unknown
	if !s.keylessRejected(b, err) {
		s.producer.world.checkPartitionError(b.Partition, s.topic, err)
	}
	s.producer.client.moveOn()
	s.checkSequence(b, err)
	gone := s.topic.Deleted || errors.Is(err, protocol.CodeDamaged) && s.sole() || errors.Is(err, protocol.CodeTopicRecreated) || s.mismatch(b, term, err) ||
		s.forgotten(b, err) && s.excused() // acknowledged batches were lost to undetectable damage, so no retry can succeed
	again := s.producer.kind == producingIdempotent || s.producer.kind == producingExpecting ||
		s.producer.kind == producingRepeats && b.maybe
	if !again || gone {
		s.giveUp(b, err)
		return
	}
	s.broken = true
}

// checkSequence checks a sequence error. All batches before the first in the window are
// acknowledged, so the broker must know this producer and expect this sequence. That no longer
// holds after a batch was abandoned.
func (s *stream) checkSequence(b *sending, err error) {
	w := s.producer.world
	overtook := w.unsettled() && b.tried <= s.ackedAt // its predecessor was still in flight
	if s.forgotten(b, err) && !s.gap && !s.excused() && !overtook && !w.mayBeStale(b.Partition, b.tried) {
		w.violate(oracle.NewViolation("sequence-forgotten",
			"producer %d of %v: all batches before sequence %d were acknowledged, but the batch with that sequence "+
				"failed: %v",
			b.Producer, b.Partition, b.Sequence, err))
	}
}

// forgotten reports whether the partition does not know the predecessor of the first batch in the
// window.
func (s *stream) forgotten(b *sending, err error) bool {
	return b == s.window[0] && (errors.Is(err, protocol.CodeOutOfOrderSequence) || errors.Is(err, protocol.CodeUnknownProducer))
}

// outcomeOf returns what an error implies about the request's outcome.
func outcomeOf(err error) protocol.Outcome {
	var rejection *protocol.Error
	switch {
	case errors.As(err, &rejection):
		return rejection.Outcome()
	case errors.Is(err, errRefused):
		return protocol.NotDone
	}
	return protocol.Unknown
}

func (s *stream) acknowledge(b *sending, base id.Offset) {
	w := s.producer.world
	b.Outcome, b.Base, b.Completed = oracle.OutcomeAcknowledged, base, w.scheduler.Now()
	s.ackedAt = b.Completed
	w.acknowledged(b.Send)
	s.drop(b)
	if s.producer.kind == producingIdempotent {
		s.remember(b)
	}
}

// remember keeps a batch for stale resends. It keeps the newest batches, but reserves up to half
// the slots for those that were a producer's first: a broker that has forgotten the producer would
// accept these again.
func (s *stream) remember(b *sending) {
	s.acked = append(s.acked, b)
	if len(s.acked) > remembered {
		oldest := max(0, slices.IndexFunc(s.acked, func(b *sending) bool { return b.Sequence != 0 }))
		if oldest > remembered/2 {
			oldest = 0
		}
		s.acked = slices.Delete(s.acked, oldest, oldest+1)
	}
}

func (s *stream) giveUp(b *sending, err error) {
	s.gap = true
	b.Completed = s.producer.world.scheduler.Now()
	if !b.maybe {
		b.Outcome = oracle.OutcomeFailed
	}
	s.producer.world.trace.Event(s.producer.client.name, "gave up",
		"%v: %d records starting with value %d, after %d attempts: %v",
		b.Partition, len(b.Values), b.Values[0], b.Tries, err)
	s.drop(b)
}

func (s *stream) drop(b *sending) {
	s.window = slices.DeleteFunc(s.window, func(other *sending) bool { return other == b })
	if len(s.window) == 0 {
		s.broken = false
	}
}

// retry resends the whole window in order, once no batch in it awaits a response.
func (s *stream) retry() {
	p := s.producer
	if s.flying() {
		return
	}
	p.world.scheduler.At(p.client.instance, time.Duration(p.random.Int64N(int64(200*time.Millisecond))), func() {
		if !s.broken || s.flying() {
			return
		}
		s.broken = false
		for _, b := range slices.Clone(s.window) {
			s.transmit(b)
		}
	})
}

func (s *stream) flying() bool {
	return slices.ContainsFunc(s.window, func(b *sending) bool { return b.flying })
}

// sole reports whether the partition's only replica was damaged.
func (s *stream) sole() bool {
	return s.producer.world.damageMap.sole(id.Partition{Topic: s.topic.ID, Number: s.number}) != nil
}

// readOnly reports whether the partition's only replica has reported damage.
func (s *stream) readOnly() bool {
	h := s.producer.world.damageMap.sole(id.Partition{Topic: s.topic.ID, Number: s.number})
	return h != nil && h.Told
}

// excused reports whether damage excuses the partition from keeping what it acknowledged.
func (s *stream) excused() bool {
	return s.producer.world.damageMap.sole(id.Partition{Topic: s.topic.ID, Number: s.number}).Excuses()
}

// resendAcked resends an acknowledged batch. The response must have the same offset, or report a
// duplicate whose offset is no longer known.
func (s *stream) resendAcked(b *sending) {
	w := s.producer.world
	sent := w.scheduler.Now()
	s.call(b, func(result *protocol.ProducedPartition, err error) {
		switch {
		case w.damageMap.sole(b.Partition).Outdates(b.Completed):
		case err == nil && b.Base >= 0 && result.BaseOffset != b.Base:
			w.violate(oracle.NewViolation("duplicate",
				"producer %d of %v: sequence %d was acknowledged at offset %d, but its retry was acknowledged at offset %d",
				b.Producer, b.Partition, b.Sequence, b.Base, result.BaseOffset))
		case err == nil:
			w.marks.count(MarkDuplicateAnswered)
		case errors.Is(err, protocol.CodeDuplicate):
			w.marks.count(MarkDuplicateForgotten)
		case errors.Is(err, protocol.CodeOutOfOrderSequence) && s.producer.client.kafka != nil && s.batches-b.number > inFlight:
			// Kafka's response to a batch that is older than the last five.
		case w.mayBeStale(b.Partition, sent):
		case errors.Is(err, protocol.CodeOutOfOrderSequence) || errors.Is(err, protocol.CodeUnknownProducer):
			w.violate(oracle.NewViolation("sequence-forgotten",
				"producer %d of %v: sequence %d was acknowledged at offset %d, but its retry failed: %v",
				b.Producer, b.Partition, b.Sequence, b.Base, err))
		}
	})
}
