package client

import (
	"context"
	"fmt"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// mostInflight is how many batches in flight are safe: a partition remembers the last five of each producer, and recognises no older one that is sent
// again.
const mostInflight = 5

// inflight holds the batches that a partitionProducer has sent, and those that it must send again. Only the producer's goroutine uses it.
//
// A batch gets its sequence numbers when it is first sent, so a batch that was never sent leaves no gap. After any answer but a success nothing more
// is sent until everything in flight is answered. Then all undelivered batches are sent again, in order and with the same bytes, so that the broker
// recognises those that it has.
//
// A batch that fails for good leaves a gap in the sequence, and the producer continues under a new identity. The batches behind it depend on what is
// known:
//   - If the failed batch was certainly not appended, the gap keeps them out, too. They are sent again under the new identity.
//   - If its outcome is unknown, so is theirs, unless they were answered or never sent. They fail as well.
//
// A partition that has forgotten the producer leaves the same gap, but no batch fails: all are sent again under the new identity.
//
// A transaction cannot change its identity. There, the first batch that fails ends the producer.
//
// A batch that is too large for its topic is sent again in parts, which share its sequence numbers. In a batch with records dated too far ahead, only
// those fail.
type inflight struct {
	producer   *partitionProducer
	identity   identity // zero: the producer has none yet
	left       bool     // the producer no longer uses the client's common identity
	sequence   int32    // of the next record
	used       lastUse
	sent       []*producerBatch // in flight, in order
	again      []*producerBatch // to be sent before any new batch, in order
	halted     bool             // a batch in sent was answered, and not with a success
	attempts   uint64
	pause      time.Time // when sending may go on
	trouble    error     // the last failure; nil after a delivery
	connection *connection
	compressor batch.Compressor
}

// answer is the outcome of sending a batch once.
type answer struct {
	attempt uint64
	err     error
	base    id.Offset
	term    id.Term // of the leader that answered; 0: unknown
}

// advance does all work that is due. next is when more will be due; zero: only after a wake-up. ended says that the producer has ended.
func (f *inflight) advance(now time.Time) (next time.Time, ended bool) {
	for {
		for _, a := range f.producer.takeAnswers() {
			f.note(a)
		}
		f.settle()
		if _, ended, why := f.producer.state(); ended {
			f.giveUp(why)
			return time.Time{}, true
		}
		f.expire(now)
		if f.halted || len(f.sent) >= f.most() || now.Before(f.pause) || f.turning() {
			break
		}
		b, later := f.next(now)
		if b == nil {
			next = later
			break
		}
		f.send(b)
		now = time.Now()
	}
	if now.Before(f.pause) {
		next = f.pause
	}
	if oldest := f.oldest(); !oldest.IsZero() {
		if deadline := f.deadline(oldest); next.IsZero() || deadline.Before(next) {
			next = deadline
		}
	}
	return next, false
}

func (f *inflight) most() int {
	if f.idempotent() {
		return mostInflight
	}
	return 1 // without sequence numbers a failure would break the order of several
}

// turning tells whether the partition's leader is another broker than the one that has the batches in flight. Then the next batch must wait for their
// answers: batches on two connections could overtake each other.
func (f *inflight) turning() bool {
	if len(f.sent) == 0 || f.connection == nil {
		return false
	}
	leader := f.producer.topicNow().leader(f.producer.number)
	return leader != "" && leader != f.connection.address && f.producer.client.cluster.usable(leader)
}

func (f *inflight) idempotent() bool { return f.acks() == protocol.AcksQuorum }

func (f *inflight) acks() protocol.Acks {
	if f.producer.tx != nil {
		return protocol.AcksQuorum
	}
	return f.producer.client.settings.acks
}

func (f *inflight) deadline(born time.Time) time.Time {
	return born.Add(f.producer.client.settings.deliveryTimeout)
}

func (f *inflight) action() string {
	return fmt.Sprintf("produce to %s/%d", f.producer.topic, f.producer.number)
}

func (f *inflight) next(now time.Time) (*producerBatch, time.Time) {
	if len(f.again) > 0 {
		return f.nextAgain(), time.Time{}
	}
	b, later := f.producer.take(now)
	if b == nil {
		return nil, later
	}
	if len(f.sent) == 0 && f.idempotent() && f.producer.tx == nil && f.used.renew(&f.identity, &f.sequence) {
		f.left = true
	}
	if f.isTooLarge(b) {
		f.again = f.split(b)
		return f.nextAgain(), time.Time{}
	}
	return b, time.Time{}
}

func (f *inflight) nextAgain() *producerBatch {
	b := f.again[0]
	f.again = f.again[1:]
	return b
}

// oldest returns when the oldest undelivered batch began: its time runs out first.
func (f *inflight) oldest() time.Time {
	switch {
	case len(f.sent) > 0:
		return f.sent[0].born
	case len(f.again) > 0:
		return f.again[0].born
	}
	return f.producer.waitingSince()
}

// send sends a batch. If it cannot be sent now, send puts it back and pauses.
func (f *inflight) send(b *producerBatch) {
	if b.isDelivered() {
		f.sent = append(f.sent, b)
		return
	}
	ctx, cancel := context.WithDeadline(f.producer.client.closing, f.deadline(b.born))
	defer cancel()
	if tx := f.producer.tx; tx != nil {
		defer context.AfterFunc(tx.ctx, cancel)()
	}
	err := f.prepare(ctx)
	if err != nil && !refused(err) {
		f.again = append([]*producerBatch{b}, f.again...)
		f.postpone(b, err)
		return
	}
	if err == nil {
		err = f.build(b)
	}
	if err != nil {
		// Treat it as if a broker had refused it, so that the batches in flight are settled first.
		b.answered, b.answer = true, answer{attempt: b.attempt, err: err, base: NoOffset}
		f.sent, f.halted = append(f.sent, b), true
		return
	}
	f.attempts++
	b.attempt, b.alone, b.answered = f.attempts, len(f.sent) == 0, false
	var earlier *call
	if !b.alone {
		earlier = f.sent[len(f.sent)-1].asked
	}
	f.sent = append(f.sent, b)
	attempt, into := b.attempt, new(protocol.ProduceResponse)
	request := &protocol.ProduceRequest{Topic: f.producer.topic, TopicID: f.producer.topicID, Acks: f.acks(),
		Partitions: []protocol.ProducePartition{{Partition: f.producer.number, Batch: b.bytes, ExpectEnd: protocol.NoOffset}}}
	if tx := f.producer.tx; tx != nil {
		request.TransactionalID = tx.id
	}
	b.asked = f.connection.sendTraced(b.trace, earlier, request, into, func(err error) {
		a := answer{attempt: attempt, err: err, base: NoOffset}
		switch {
		case err != nil:
		case len(into.Partitions) != 1:
			a.err = fmt.Errorf("expected 1 partition in the response, got %d: %w", len(into.Partitions), errLost)
		case into.Partitions[0].Err != nil:
			a.err = into.Partitions[0].Err
		default:
			a.base, a.term = into.Partitions[0].BaseOffset, into.Partitions[0].Term
		}
		f.producer.answered(a)
	})
}

// prepare gets a connection and an identity. It keeps the connection while batches are in flight, because batches on two connections could overtake
// each other.
func (f *inflight) prepare(ctx context.Context) error {
	if len(f.sent) == 0 {
		leader, _, _ := f.producer.state()
		conn, err := f.producer.client.cluster.connect(ctx, forProduce, leader)
		if err != nil {
			return err
		}
		f.connection = conn
	}
	switch {
	case f.producer.tx != nil:
		f.identity = f.producer.tx.identity
	case !f.idempotent():
		f.identity = anonymous
	case f.identity != identity{}:
	case f.left:
		fresh, err := f.producer.client.newIdentity(ctx)
		if err != nil {
			return err
		}
		f.identity = fresh
	default:
		common, err := f.producer.client.commonIdentity(ctx)
		if err != nil {
			return err
		}
		f.identity = common
	}
	return nil
}

// build encodes the batch, once for each identity. It refuses a batch that the broker would not accept, with the broker's error.
func (f *inflight) build(b *producerBatch) error {
	if b.bytes != nil {
		return nil
	}
	first := f.sequence
	switch {
	case !f.idempotent():
		first = batch.NoSequence
	case b.numbered:
		first = b.first
	}
	b.builder.ShareCompressor(&f.compressor)
	encode := b.builder.Build
	if f.producer.tx != nil {
		encode = b.builder.BuildTransactional
	}
	bytes, err := encode(f.identity.producer, f.identity.epoch, first)
	if err != nil {
		return protocol.NewError(protocol.CodeInvalidBatch, "%v", err)
	}
	if most := f.connection.hello.Limits.BatchBytes; most > 0 && int64(len(bytes)) > most {
		return protocol.NewError(protocol.CodeBatchTooLarge,
			"batch is %d bytes (%d records), which exceeds the broker's limit of %d bytes", len(bytes),
			b.builder.Count(), most)
	}
	b.bytes = bytes
	if !b.numbered {
		b.numbered, b.first = true, f.sequence
		f.sequence = batch.NextSequence(f.sequence, int32(b.builder.Count()))
	}
	return nil
}

// note stores an answer with its batch. It drops answers to earlier attempts.
func (f *inflight) note(a answer) {
	for _, b := range f.sent {
		if b.attempt == a.attempt {
			b.answered, b.answer = true, a
			b.maybe = b.maybe || mayHaveHappened(a.err)
			f.halted = f.halted || a.err != nil
			f.producer.client.topics.noteLeader(f.producer.topicNow(), f.producer.number, a.term, a.err)
		}
	}
}

// settle decides, in order, what becomes of the batches that are answered.
func (f *inflight) settle() {
	for len(f.sent) > 0 && f.sent[0].answered {
		b := f.sent[0]
		decision := decideRetry(b.answer.err, b, f.idempotent())
		if decision == sendRenewed && f.producer.tx != nil {
			decision = failed
		}
		switch decision {
		case delivered:
			f.sent, f.trouble = f.sent[1:], nil
			f.producer.finish(b, b.answer.base, nil)
		case sendAgain:
			if !f.allAnswered() {
				return
			}
			f.rewind()
		case sendRenewed:
			if !f.allAnswered() {
				return
			}
			f.renew()
		case sendSplit:
			if !f.allAnswered() {
				return
			}
			f.splitAll()
		case failed:
			err := b.answer.err
			f.setApart(err)
			f.abandon(err)
		}
	}
	if len(f.sent) == 0 {
		f.sent, f.halted = nil, false
	}
}

func (f *inflight) allAnswered() bool {
	for _, b := range f.sent {
		if !b.answered {
			return false
		}
	}
	return true
}

// rewind sends everything in flight again after a pause. All of it is answered. Delivered batches keep their place and still count as in flight.
// Otherwise the partition could receive so many batches that it forgets the first one.
func (f *inflight) rewind() {
	head := f.sent[0]
	f.again = append(f.sent, f.again...)
	f.sent = nil
	f.postpone(head, head.answer.err)
}

// postpone pauses sending, longer with each failure of the batch, and has the topic's leaders looked up meanwhile.
func (f *inflight) postpone(b *producerBatch, err error) {
	f.pause, f.trouble = time.Now().Add(backoff(b.failures, err)), err
	b.failures++
	if told := f.producer.client.settings.trouble; told != nil {
		told(f.producer.topic, f.producer.number, err)
	}
	f.producer.client.topics.refresh(f.producer.topic)
}

// renew sends everything in flight again under another identity, after a pause. All of it is answered. The first batch was certainly not appended, so
// none of the others was.
func (f *inflight) renew() {
	head, err := f.sent[0], f.sent[0].answer.err
	all := append(f.sent, f.again...)
	f.sent, f.again = nil, nil
	f.leaveIdentity(all, false, err)
	f.postpone(head, err)
}

// abandon makes the first batch fail for good, and decides what becomes of the others: see inflight.
func (f *inflight) abandon(err error) {
	behind := append(append([]*producerBatch(nil), f.sent...), f.again...)
	f.withdraw(behind)
	head := behind[0]
	unknown := head.maybe || head.isOut()
	f.again, f.sent, f.halted = nil, nil, false
	if !unknown && topicIsGone(err) {
		// The callback may produce to a new topic of the same name, so the old one must be forgotten first.
		f.producer.client.topics.gone(f.producer.topic, f.producer.topicID, err)
	}
	if unknown {
		f.producer.finish(head, NoOffset, unknownOutcome(f.action(), err))
	} else {
		f.producer.finish(head, NoOffset, explain(f.action(), err))
	}
	f.leaveIdentity(behind[1:], unknown, err)
}

// leaveIdentity has batches sent again under another identity. Delivered ones succeed. If the outcome of an earlier batch is unknown, those that may
// have been appended fail.
func (f *inflight) leaveIdentity(batches []*producerBatch, unknown bool, err error) {
	f.identity, f.sequence, f.left = identity{}, 0, true
	for _, b := range batches {
		switch {
		case b.isDelivered():
			f.producer.finish(b, b.answer.base, nil)
		case unknown && (b.maybe || b.isOut()):
			f.producer.finish(b, NoOffset, unknownOutcome(f.action(), err))
		default:
			b.renew()
			f.again = append(f.again, b)
		}
	}
}

// withdraw takes back batches that the connection has not begun to write: they were certainly not sent.
func (f *inflight) withdraw(sent []*producerBatch) {
	for _, b := range sent {
		if b.isOut() && f.connection.withdraw(b.asked) {
			b.answered, b.answer = true, answer{attempt: b.attempt, err: errNotSent, base: NoOffset}
		}
	}
}

// expire makes batches fail that are older than the delivery timeout.
func (f *inflight) expire(now time.Time) {
	for {
		oldest := f.oldest()
		if oldest.IsZero() || f.deadline(oldest).After(now) {
			return
		}
		late := fmt.Errorf("%w after %v", ErrDeliveryTimeout, f.producer.client.settings.deliveryTimeout)
		if f.trouble != nil { // as text only: what it unwraps to must not decide whether batches are sent again
			late = fmt.Errorf("%w; last error: %v", late, f.trouble)
		}
		if len(f.sent)+len(f.again) > 0 {
			f.abandon(late)
			continue
		}
		b, _ := f.producer.take(now)
		if b == nil {
			return
		}
		f.producer.finish(b, NoOffset, explain(f.action(), late))
	}
}

// giveUp makes all batches fail at the end of the producer. why is nil if the client was closed.
func (f *inflight) giveUp(why *protocol.Error) {
	reason := error(ErrClosed)
	if why != nil {
		reason = why
	}
	f.withdraw(f.sent)
	rest := append(f.sent, f.again...)
	f.sent, f.again = nil, nil
	rest = append(rest, f.producer.takeAll()...)
	for _, b := range rest {
		if b.isDelivered() {
			f.producer.finish(b, b.answer.base, nil)
			continue
		}
		if b.maybe || b.isOut() {
			f.producer.finish(b, NoOffset, unknownOutcome(f.action(), reason))
			continue
		}
		f.producer.finish(b, NoOffset, explain(f.action(), reason))
	}
}
