package simulation

import (
	"errors"
	"slices"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// stream is what a producer sends to one partition.
type stream struct {
	producer *Producer
	topic    *Topic
	number   int32
	batches  int        // how many it has made
	next     int32      // sequence of the next record
	window   []*sending // unanswered, in order
	broken   bool       // something was lost: everything in window is sent again before anything new
	answered []*sending // the last few acknowledged, oldest first
	end      id.Offset  // of the partition, as far as a producer that expects knows
	term     id.Term    // the highest of a leader that answered
	gap      bool       // a batch was given up, as when the topic is deleted: the partition may lack what a later one follows
}

// sending is one batch on its way.
type sending struct {
	*oracle.Send
	number int // among the batches of its stream
	bytes  []byte
	// records are sent instead of bytes when there are any: what bytes must become of them.
	records protocol.Records
	tried   time.Duration // when its last try began
	// flying tells that a try waits for its answer; maybe that an earlier one was lost, and may have been done.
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

// send makes a new batch.
func (s *stream) send() {
	p, w := s.producer, s.producer.world
	b := &sending{Send: &oracle.Send{
		Client: p.number, Partition: id.Partition{Topic: s.topic.ID, Number: s.number}, Invoked: w.scheduler.Now(), Base: -1,
		Quiet: p.kind == producingQuiet || p.kind == producingLeader && w.several(), Repeats: p.kind == producingRepeats, Producer: p.id, Sequence: s.next,
		Expected: s.expected(),
	}}
	builder := batch.NewBuilder(p.codec)
	builder.ShareCompressor(&p.compressor)
	size := 1 << p.random.IntN(p.world.options.ValueBits+1)
	now, records := w.scheduler.rightNow(), protocol.NewRecordsWriter()
	for range 1 + p.random.IntN(8) {
		v := w.newValue()
		b.Values = append(b.Values, v)
		r := w.newRecord(s.topic, v, p.random.IntN(size), p.random)
		if p.keyless && chance(p.random, 3) {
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
		s.producer.world.plan.count(FaultRetry)
	}
	s.call(b, func(answer *protocol.ProducedPartition, err error) {
		b.flying = false
		s.answer(b, answer, err)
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
		answer := &m.(*protocol.ProduceResponse).Partitions[0]
		if answer.Err != nil {
			err = answer.Err
		}
		done(answer, err)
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

// answer takes what became of one try.
func (s *stream) answer(b *sending, answer *protocol.ProducedPartition, err error) {
	marks := &s.producer.world.marks
	switch {
	case err == nil:
		if answer.Duplicate {
			marks.count(MarkDuplicateAnswered)
		}
		s.met(b, answer.BaseOffset)
		b.Term, s.term = answer.Term, max(s.term, answer.Term)
		s.producer.world.leaderProbe.hear(s.topic, s.number, answer.Term)
		s.acknowledge(b, answer.BaseOffset)
	case outcomeOf(err) == protocol.Done:
		marks.count(MarkDuplicateForgotten)
		s.acknowledge(b, -1)
	default:
		term := id.Term(0)
		if answer != nil {
			term = answer.Term
		}
		s.refused(b, term, err)
	}
	if s.broken {
		s.retry()
	}
}

func (s *stream) refused(b *sending, term id.Term, err error) {
	b.maybe = b.maybe || outcomeOf(err) == protocol.Unknown
	if !s.keylessRefused(b, err) {
		s.producer.world.refused(b.Partition, s.topic, err)
	}
	s.producer.client.moveOn()
	s.checkSequence(b, err)
	gone := s.topic.Deleted || errors.Is(err, protocol.CodeDamaged) && s.sole() || errors.Is(err, protocol.CodeTopicRecreated) || s.mismatch(b, term, err) ||
		s.forgotten(b, err) && s.excused() // what it acknowledged before is lost by the stated limit: no retry can fit
	again := s.producer.kind == producingIdempotent || s.producer.kind == producingExpecting ||
		s.producer.kind == producingRepeats && b.maybe
	if !again || gone {
		s.giveUp(b, err)
		return
	}
	s.broken = true
}

// checkSequence knows when a refusal is a lie: everything before the first of the window is acknowledged, so the broker
// must know this producer and expect this sequence. Behind a batch that was given up nothing is known.
func (s *stream) checkSequence(b *sending, err error) {
	if s.forgotten(b, err) && !s.gap && !s.excused() && !s.producer.world.unsettled() {
		s.producer.world.violate(oracle.NewViolation("sequence-forgotten",
			"producer %d of %v: all batches before sequence %d were acknowledged, but the batch with that sequence "+
				"failed: %v",
			b.Producer, b.Partition, b.Sequence, err))
	}
}

// forgotten tells that the partition does not know what the first of the window follows.
func (s *stream) forgotten(b *sending, err error) bool {
	return b == s.window[0] && (errors.Is(err, protocol.CodeOutOfOrderSequence) || errors.Is(err, protocol.CodeUnknownProducer))
}

// outcomeOf tells what an error says about the request.
func outcomeOf(err error) protocol.Outcome {
	var refused *protocol.Error
	switch {
	case errors.As(err, &refused):
		return refused.Outcome()
	case errors.Is(err, errRefused):
		return protocol.NotDone
	}
	return protocol.Unknown
}

func (s *stream) acknowledge(b *sending, base id.Offset) {
	w := s.producer.world
	b.Outcome, b.Base, b.Completed = oracle.OutcomeAcknowledged, base, w.scheduler.Now()
	w.acknowledged(b.Send)
	s.drop(b)
	if s.producer.kind == producingIdempotent {
		s.remember(b)
	}
}

// remember keeps a batch to send it again: the newest, and of half of them those that were a producer's first. Those are what a
// broker takes that has forgotten the producer.
func (s *stream) remember(b *sending) {
	s.answered = append(s.answered, b)
	if len(s.answered) > remembered {
		oldest := max(0, slices.IndexFunc(s.answered, func(b *sending) bool { return b.Sequence != 0 }))
		if oldest > remembered/2 {
			oldest = 0
		}
		s.answered = slices.Delete(s.answered, oldest, oldest+1)
	}
}

func (s *stream) giveUp(b *sending, err error) {
	s.gap = true
	b.Completed = s.producer.world.scheduler.Now()
	if !b.maybe {
		b.Outcome = oracle.OutcomeFailed
	}
	s.producer.world.trace.event(s.producer.client.name, "gave up",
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

// retry sends the whole window again, in order, once nothing of it waits for an answer any more.
func (s *stream) retry() {
	p := s.producer
	if s.flying() {
		return
	}
	p.world.scheduler.At(p.client.life, time.Duration(p.random.Int64N(int64(200*time.Millisecond))), func() {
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

// sole tells that nobody else has what the partition held: its only replica was damaged.
func (s *stream) sole() bool {
	return s.producer.world.damageMap.sole(id.Partition{Topic: s.topic.ID, Number: s.number}) != nil
}

// excused tells that the partition was damaged, and need not know what it acknowledged.
func (s *stream) excused() bool {
	return s.producer.world.damageMap.sole(id.Partition{Topic: s.topic.ID, Number: s.number}).Excuses()
}

// resendAnswered sends a batch again that was acknowledged: the answer must be the same offset, or that it is forgotten.
func (s *stream) resendAnswered(b *sending) {
	w := s.producer.world
	s.call(b, func(answer *protocol.ProducedPartition, err error) {
		switch {
		case s.excused():
		case err == nil && b.Base >= 0 && answer.BaseOffset != b.Base:
			w.violate(oracle.NewViolation("duplicate",
				"producer %d of %v: sequence %d was acknowledged at offset %d, but its retry was acknowledged at offset %d",
				b.Producer, b.Partition, b.Sequence, b.Base, answer.BaseOffset))
		case err == nil:
			w.marks.count(MarkDuplicateAnswered)
		case errors.Is(err, protocol.CodeDuplicate):
			w.marks.count(MarkDuplicateForgotten)
		case errors.Is(err, protocol.CodeOutOfOrderSequence) && s.producer.client.kafka != nil && s.batches-b.number > inFlight:
			// Kafka's response to a batch that is older than the last five.
		case w.unsettled():
		case errors.Is(err, protocol.CodeOutOfOrderSequence) || errors.Is(err, protocol.CodeUnknownProducer):
			w.violate(oracle.NewViolation("sequence-forgotten",
				"producer %d of %v: sequence %d was acknowledged at offset %d, but its retry failed: %v",
				b.Producer, b.Partition, b.Sequence, b.Base, err))
		}
	})
}
