package client

import (
	"context"
	"fmt"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// maxInflight is the maximum number of batches in flight per partition. A partition remembers each
// producer's last five batches, and cannot detect a duplicate of an older one.
const maxInflight = 5

// inflight holds the batches that a partitionProducer has sent, and those that it must resend. Only
// the producer's goroutine uses it.
//
// A batch gets its sequence numbers when it is first sent, so a batch that was never sent leaves no
// gap. After any error, nothing more is sent until every batch in flight has a result. Then all
// undelivered batches are resent in order and with the same bytes, so that the broker detects
// duplicates.
//
// A batch that fails permanently leaves a gap in the sequence, and the producer continues under a
// new identity. What happens to the later batches depends on its outcome:
//   - If it was definitely not appended, the gap keeps them out too. They are resent under the new
//     identity.
//   - If its outcome is unknown, so is theirs, unless they have a definite result or were never
//     sent. They fail as well.
//
// A partition that has forgotten the producer causes the same gap, but no batch fails: all are
// resent under the new identity. A broker of another cluster counts as such a partition.
//
// A transaction cannot change its identity, so there the first failed batch ends the producer.
//
// A batch that is too large for its topic is split, and the parts share its sequence numbers. If
// some records of a batch have timestamps too far in the future, or lack a required key, only those
// fail.
type inflight struct {
	producer   *partitionProducer
	identity   identity        // zero: the producer has none yet
	shared     *identitySource // nil once the producer needs its own identity
	sequence   int32           // of the next record
	used       lastUse
	sent       []*producerBatch // in flight, in order
	retry      []*producerBatch // to be resent before any new batch, in order
	halted     bool             // a batch in sent has got an error
	attempts   uint64
	pause      time.Time // when sending may resume
	lastErr    error     // the last failure; nil after a delivery
	connection *connection
	compressor batch.Compressor
}

// sendResult is the result of one attempt to send a batch.
type sendResult struct {
	attempt uint64
	err     error
	base    id.Offset
	term    id.Term // term of the leader that responded; 0 if unknown
}

// advance does all work that is due. next is when more will be due, or zero if only a wake-up can
// bring more. ended reports whether the producer has ended.
func (f *inflight) advance(now time.Time) (next time.Time, ended bool) {
	for {
		for _, a := range f.producer.takeResults() {
			f.record(a)
		}
		f.settle()
		if _, ended, why := f.producer.state(); ended {
			f.finishAll(why)
			return time.Time{}, true
		}
		f.expire(now)
		if f.halted || len(f.sent) >= f.maxBatches() || now.Before(f.pause) || f.leaderChanged() {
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

func (f *inflight) maxBatches() int {
	if f.idempotent() {
		return maxInflight
	}
	return 1 // without sequence numbers, a retry could reorder batches
}

// leaderChanged reports whether the partition's leader differs from the broker that has the batches
// in flight. If so, the next batch must wait for their results, because batches on two connections
// could be reordered.
func (f *inflight) leaderChanged() bool {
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

func (f *inflight) deadline(created time.Time) time.Time {
	return created.Add(f.producer.client.settings.deliveryTimeout)
}

func (f *inflight) action() string {
	return fmt.Sprintf("produce to %s/%d", f.producer.topic, f.producer.number)
}

func (f *inflight) next(now time.Time) (*producerBatch, time.Time) {
	if len(f.retry) > 0 {
		return f.nextRetry(), time.Time{}
	}
	b, later := f.producer.take(now)
	if b == nil {
		return nil, later
	}
	if len(f.sent) == 0 && f.idempotent() && f.producer.tx == nil && f.used.renew(&f.identity, &f.sequence) {
		f.shared = nil
	}
	if f.isTooLarge(b) {
		f.retry = f.split(b)
		return f.nextRetry(), time.Time{}
	}
	return b, time.Time{}
}

func (f *inflight) nextRetry() *producerBatch {
	b := f.retry[0]
	f.retry = f.retry[1:]
	return b
}

// oldest returns the creation time of the oldest undelivered batch, which expires first.
func (f *inflight) oldest() time.Time {
	switch {
	case len(f.sent) > 0:
		return f.sent[0].created
	case len(f.retry) > 0:
		return f.retry[0].created
	}
	return f.producer.waitingSince()
}

// send sends a batch. If it cannot be sent now, send puts it back and pauses.
func (f *inflight) send(b *producerBatch) {
	if b.isDelivered() {
		f.sent = append(f.sent, b)
		return
	}
	ctx, cancel := context.WithDeadline(f.producer.client.closing, f.deadline(b.created))
	defer cancel()
	if tx := f.producer.tx; tx != nil {
		defer context.AfterFunc(tx.ctx, cancel)()
	}
	err := f.prepare(ctx)
	if err != nil && !isFatal(err) {
		f.retry = append([]*producerBatch{b}, f.retry...)
		f.postpone(b, err)
		return
	}
	if err == nil {
		err = f.build(b)
	}
	if err != nil {
		// Treat it as if a broker had rejected it, so that the batches in flight are settled first.
		b.alone = len(f.sent) == 0
		b.completed, b.result = true, sendResult{attempt: b.attempt, err: err, base: NoOffset}
		f.sent, f.halted = append(f.sent, b), true
		return
	}
	f.attempts++
	b.attempt, b.alone, b.completed = f.attempts, len(f.sent) == 0, false
	var earlier *call
	if !b.alone {
		earlier = f.sent[len(f.sent)-1].lastCall
	}
	f.sent = append(f.sent, b)
	attempt, resp := b.attempt, new(protocol.ProduceResponse)
	request := &protocol.ProduceRequest{Topic: f.producer.topic, TopicID: f.producer.topicID, Acks: f.acks(),
		Partitions: []protocol.ProducePartition{{Partition: f.producer.number, Batch: b.bytes, ExpectEnd: protocol.NoOffset}}}
	if tx := f.producer.tx; tx != nil {
		request.TransactionalID = tx.id
	}
	b.lastCall = f.connection.sendTraced(b.trace, earlier, request, resp, func(err error) {
		a := sendResult{attempt: attempt, err: err, base: NoOffset}
		switch {
		case err != nil:
		case len(resp.Partitions) != 1:
			a.err = fmt.Errorf("expected 1 partition in the response, got %d: %w", len(resp.Partitions), errLost)
		case resp.Partitions[0].Err != nil:
			a.err = resp.Partitions[0].Err
		default:
			a.base, a.term = resp.Partitions[0].BaseOffset, resp.Partitions[0].Term
		}
		f.producer.addResult(a)
	})
}

// prepare gets a connection and an identity. It keeps the connection while batches are in flight,
// because batches on two connections could be reordered.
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
	case f.shared == nil:
		fresh, err := f.producer.client.newIdentity(ctx)
		if err != nil {
			return err
		}
		f.identity = fresh
	default:
		common, err := f.shared.get(ctx, f.producer.client)
		if err != nil {
			return err
		}
		f.identity = common
	}
	return f.identity.checkCluster(f.connection)
}

// build encodes the batch, once per identity. If the broker would reject the batch, build returns
// the same error code.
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
	if limit := f.connection.hello.Limits.BatchBytes; limit > 0 && int64(len(bytes)) > limit {
		return protocol.NewError(protocol.CodeBatchTooLarge,
			"batch is %d bytes (%d records), which exceeds the broker's limit of %d bytes", len(bytes),
			b.builder.Count(), limit)
	}
	b.bytes = bytes
	if !b.numbered {
		b.numbered, b.first = true, f.sequence
		f.sequence = batch.NextSequence(f.sequence, int32(b.builder.Count()))
	}
	return nil
}

// record stores a result in its batch. It ignores the results of earlier attempts.
func (f *inflight) record(a sendResult) {
	for _, b := range f.sent {
		if b.attempt == a.attempt {
			b.completed, b.result = true, a
			b.maybeAppended = b.maybeAppended || mayHaveHappened(a.err)
			f.halted = f.halted || a.err != nil
			f.producer.client.topics.noteLeader(f.producer.topicNow(), f.producer.number, a.term, a.err)
		}
	}
}

// settle acts on the results of the batches in flight, in order.
func (f *inflight) settle() {
	for len(f.sent) > 0 && f.sent[0].completed {
		b := f.sent[0]
		decision := decideRetry(b.result.err, b, f.idempotent())
		if decision == sendRenewed && f.producer.tx != nil {
			decision = failed
		}
		switch decision {
		case delivered:
			f.sent, f.lastErr = f.sent[1:], nil
			f.producer.finish(b, b.result.base, nil)
		case sendAgain:
			if !f.allCompleted() {
				return
			}
			f.rewind()
		case sendRenewed:
			if !f.allCompleted() {
				return
			}
			f.renew()
		case sendSplit:
			if !f.allCompleted() {
				return
			}
			f.splitAll()
		case failed:
			err := b.result.err
			if c := f.producer.client; mayBeMisplaced(err) { // before the callbacks, which may produce again
				c.topics.relearnPlacement(c.closing, f.producer.topic)
			}
			f.isolateRejected(err)
			f.abandon(err)
		}
	}
	if len(f.sent) == 0 {
		f.sent, f.halted = nil, false
	}
}

func (f *inflight) allCompleted() bool {
	for _, b := range f.sent {
		if !b.completed {
			return false
		}
	}
	return true
}

// rewind queues all batches in flight, which all have results, to be resent after a backoff.
// Delivered batches keep their position and still count as in flight. Otherwise the partition could
// receive so many batches that it forgets the first one.
func (f *inflight) rewind() {
	head := f.sent[0]
	f.retry = append(f.sent, f.retry...)
	f.sent = nil
	f.postpone(head, head.result.err)
}

// postpone pauses sending for a backoff that grows with the batch's failures, and refreshes the
// topic's metadata meanwhile.
func (f *inflight) postpone(b *producerBatch, err error) {
	f.pause, f.lastErr = time.Now().Add(backoff(b.failures, err)), err
	b.failures++
	if report := f.producer.client.settings.onRetry; report != nil {
		report(f.producer.topic, f.producer.number, err)
	}
	f.producer.client.topics.refresh(f.producer.topic)
}

// renew queues all batches in flight, which all have results, to be resent under a new identity
// after a backoff. The first batch was definitely not appended, so none of the others was.
func (f *inflight) renew() {
	head, err := f.sent[0], f.sent[0].result.err
	all := append(f.sent, f.retry...)
	f.sent, f.retry = nil, nil
	f.leaveIdentity(all, false, err)
	f.postpone(head, err)
}

// abandon fails the first batch permanently, and handles the others as described at inflight.
func (f *inflight) abandon(err error) {
	behind := append(append([]*producerBatch(nil), f.sent...), f.retry...)
	f.withdraw(behind)
	head := behind[0]
	unknown := head.maybeAppended || head.isPending()
	f.retry, f.sent, f.halted = nil, nil, false
	if !unknown && topicIsGone(err) {
		// The callback may produce to a new topic of the same name, so the old one must be forgotten first.
		f.producer.client.topics.gone(f.producer.topic, f.producer.topicID, err)
	}
	if unknown {
		f.producer.finish(head, NoOffset, unknownOutcome(f.action(), err))
	} else {
		f.producer.finish(head, NoOffset, wrapError(f.action(), err))
	}
	f.leaveIdentity(behind[1:], unknown, err)
}

// leaveIdentity queues batches to be resent under a new identity. Delivered batches succeed
// instead. If unknown is set, because an earlier batch has an unknown outcome, those that may have
// been appended fail.
func (f *inflight) leaveIdentity(batches []*producerBatch, unknown bool, err error) {
	f.identity, f.sequence, f.shared = identity{}, 0, nil
	for _, b := range batches {
		switch {
		case b.isDelivered():
			f.producer.finish(b, b.result.base, nil)
		case unknown && (b.maybeAppended || b.isPending()):
			f.producer.finish(b, NoOffset, unknownOutcome(f.action(), err))
		default:
			b.renew()
			f.retry = append(f.retry, b)
		}
	}
}

// withdraw takes back the batches that the connection has not begun to write, and marks them as not
// sent.
func (f *inflight) withdraw(sent []*producerBatch) {
	for _, b := range sent {
		if b.isPending() && f.connection.withdraw(b.lastCall) {
			b.completed, b.result = true, sendResult{attempt: b.attempt, err: errNotSent, base: NoOffset}
		}
	}
}

// expire fails the batches that are older than the delivery timeout.
func (f *inflight) expire(now time.Time) {
	for {
		oldest := f.oldest()
		if oldest.IsZero() || f.deadline(oldest).After(now) {
			return
		}
		late := fmt.Errorf("%w after %v", ErrDeliveryTimeout, f.producer.client.settings.deliveryTimeout)
		if f.lastErr != nil {
			late = &DeliveryTimeoutError{fmt.Errorf("%w; last error: %v", late, f.lastErr), f.lastErr}
		}
		if len(f.sent)+len(f.retry) > 0 {
			f.abandon(late)
			continue
		}
		b, _ := f.producer.take(now)
		if b == nil {
			return
		}
		f.producer.finish(b, NoOffset, wrapError(f.action(), late))
	}
}

// finishAll finishes all batches when the producer ends: those that are not delivered fail. why is
// nil if the client was closed.
func (f *inflight) finishAll(why *protocol.Error) {
	reason := error(ErrClosed)
	if why != nil {
		reason = why
	}
	f.withdraw(f.sent)
	rest := append(f.sent, f.retry...)
	f.sent, f.retry = nil, nil
	rest = append(rest, f.producer.takeAll()...)
	for _, b := range rest {
		if b.isDelivered() {
			f.producer.finish(b, b.result.base, nil)
			continue
		}
		if b.maybeAppended || b.isPending() {
			f.producer.finish(b, NoOffset, unknownOutcome(f.action(), reason))
			continue
		}
		f.producer.finish(b, NoOffset, wrapError(f.action(), reason))
	}
}
