package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/gateway/protocol"
)

// An AckType is what a worker reports about a delivery.
type AckType = protocol.AckType

// The types of acknowledgements.
const (
	AckAccept  = protocol.AckAccept  // the record is finished
	AckRelease = protocol.AckRelease // deliver it again after a delay, up to the delivery limit
	AckReject  = protocol.AckReject  // give it up, and write its dead letter
	AckRenew   = protocol.AckRenew   // restart the lock's duration
	AckReturn  = protocol.AckReturn  // it was not attempted, so the delivery does not count
)

// ErrLockLost means that the client no longer holds a record's lock, usually because it expired. The
// acknowledgement had no effect, and the record may have been delivered to another worker.
var ErrLockLost error = protocol.CodeLockLost

// An Ack acknowledges one delivery.
type Ack struct {
	Delivery *Delivery
	Type     AckType
	// Delay replaces the queue's back-off for an AckRelease, if it is positive. The limit is 12 hours.
	Delay time.Duration
	// Reason goes into the record's dead letter, if the acknowledgement causes one. It is truncated to
	// 256 bytes.
	Reason string
}

// Limits of an Ack, which brokers apply too.
const (
	maxAckDelay       = 12 * time.Hour
	maxAckReasonBytes = 256
)

// Acknowledge sends acknowledgements, and returns an error or nil for each one. Nil means that a
// majority of the partition's replicas have stored it: after a confirmed accept or reject, the record
// is not delivered again. Otherwise the error is usually one of these:
//
//   - [ErrLockLost]: the acknowledgement had no effect.
//   - [ErrOutcomeUnknown]: it may have taken effect.
//
// An acknowledgement names its lock, so it cannot affect a later delivery of the record. That makes
// it safe to retry, which Acknowledge does until ctx is done, or until the lock has expired and the
// request timeout has passed. Concurrent calls share requests.
func (q *Queue) Acknowledge(ctx context.Context, acks ...Ack) []error {
	type result struct {
		index int
		err   error
	}
	errs, results := make([]error, len(acks)), make(chan result, len(acks))
	waiting := make([]bool, len(acks))
	var pending []*pendingAck
	for i, a := range acks {
		if a.Delivery == nil || a.Delivery.lock.number == 0 || a.Type > AckReturn {
			errs[i] = fmt.Errorf("an Ack must have a valid Type, and its Delivery must come from a Queue: %w", ErrOption)
			continue
		}
		waiting[i] = true
		pending = append(pending, &pendingAck{Ack: a, ctx: ctx, done: func(err error) { results <- result{i, err} }})
	}
	q.submit(pending...)
	for range pending {
		select {
		case r := <-results:
			errs[r.index], waiting[r.index] = r.err, false
		case <-ctx.Done():
			for i := range acks {
				if waiting[i] {
					errs[i] = unknownOutcome(q.ackAction(acks[i]), ctx.Err())
				}
			}
			return errs
		}
	}
	return errs
}

// A pendingAck is an acknowledgement without a final result. After submit, only the goroutine of its
// partition's lane uses it.
type pendingAck struct {
	Ack
	ctx  context.Context // ends the retries
	done func(error)     // called once; must not block

	submitted time.Time
	// alone keeps the acknowledgement out of ranges, which succeed or fail as a whole.
	alone bool
	// maybeApplied is set once an attempt has had an unknown outcome.
	maybeApplied bool
	last         error // of the latest attempt
	// exhausts is set if the acknowledgement releases the record's last delivery.
	exhausts bool
}

// submit queues acknowledgements. Each partition has at most one request in flight: what is submitted
// meanwhile forms the next one, and a partition without a leader delays no other.
func (q *Queue) submit(acks ...*pendingAck) {
	var started []topicPartition
	now := time.Now()
	q.mu.Lock()
	for _, a := range acks {
		a.submitted = now
		lane, running := q.lanes[a.Delivery.lock.topicPartition]
		q.lanes[a.Delivery.lock.topicPartition] = append(lane, a)
		if !running {
			started = append(started, a.Delivery.lock.topicPartition)
		}
	}
	q.mu.Unlock()
	for _, s := range started {
		if !q.client.run(func() { q.runLane(s) }) {
			q.runLane(s) // the client is closed, so this only fails the acknowledgements
		}
	}
}

// runLane sends the acknowledgements of a partition until none is left.
func (q *Queue) runLane(s topicPartition) {
	var pending []*pendingAck
	for failures := 0; ; {
		q.mu.Lock()
		pending = append(pending, q.lanes[s]...)
		if len(pending) == 0 {
			delete(q.lanes, s)
			q.mu.Unlock()
			return
		}
		q.lanes[s] = nil
		q.mu.Unlock()

		now, later := nextAcks(slices.DeleteFunc(pending, q.abandon))
		retry, err := q.sendAcks(now)
		pending = append(retry, later...)
		if err == nil {
			failures = 0
			continue
		}
		_ = wait(q.client.closing, q.client.closing, backoff(failures, err)) // abandon checks for Close
		failures++
	}
}

// abandon fails an acknowledgement and returns true if it must not be sent any more.
func (q *Queue) abandon(a *pendingAck) bool {
	var why error
	switch {
	case q.client.closing.Err() != nil:
		why = ErrClosed
	case a.ctx.Err() != nil:
		why = context.Cause(a.ctx)
	case a.last != nil && time.Since(a.submitted) > q.client.settings.requestTimeout &&
		time.Now().After(q.leaseOf(a.Delivery).latest):
		why = ErrLockLost
	default:
		return false
	}
	if a.last != nil {
		why = fmt.Errorf("%w; last attempt: %v", why, a.last)
	}
	q.fail(a, why)
	return true
}

// fail completes an acknowledgement whose latest attempt, if any, had no effect.
func (q *Queue) fail(a *pendingAck, err error) {
	switch {
	case a.maybeApplied && a.Type != AckRenew && errors.Is(err, ErrLockLost):
		a.done(unknownOutcome(q.ackAction(a.Ack), errors.New(err.Error())))
	case a.maybeApplied && a.Type != AckRenew:
		a.done(unknownOutcome(q.ackAction(a.Ack), err))
	default:
		a.done(wrapError(q.ackAction(a.Ack), err))
	}
}

func (q *Queue) ackAction(a Ack) string {
	l := a.Delivery.lock
	return fmt.Sprintf("%v %s/%d offset %d in queue %s", a.Type, l.topic, l.partition, l.offset, q.name)
}

// nextAcks sorts acknowledgements and selects those of one request, in which a delivery may occur
// only once. The acknowledgements of a delivery keep their order.
func nextAcks(pending []*pendingAck) (now, later []*pendingAck) {
	slices.SortStableFunc(pending, func(a, b *pendingAck) int {
		x, y := &a.Delivery.lock, &b.Delivery.lock
		return cmp.Or(cmp.Compare(x.queueID, y.queueID), cmp.Compare(x.number, y.number), cmp.Compare(x.offset, y.offset))
	})
	now = pending[:0]
	for _, a := range pending {
		if n := len(now); n == protocol.MaxAcks || n > 0 && now[n-1].Delivery.lock == a.Delivery.lock {
			later = append(later, a)
		} else {
			now = append(now, a)
		}
	}
	return now, later
}

// ackRanges converts sorted acknowledgements for a request, and merges equal ones of adjacent records.
func ackRanges(acks []*pendingAck) []protocol.Ack {
	var ranges []protocol.Ack
	for i, a := range acks {
		l := &a.Delivery.lock
		r := protocol.Ack{
			Topic: l.topic, Partition: l.partition, QueueID: l.queueID, Lock: l.number, Offset: l.offset, Count: 1,
			Type: a.Type, DelayMillis: int64(ceilMillis(min(max(a.Delay, 0), maxAckDelay))),
			Reason: strings.ToValidUTF8(a.Reason[:min(len(a.Reason), maxAckReasonBytes)], "?"),
		}
		if i > 0 && !a.alone && !acks[i-1].alone {
			last := &ranges[len(ranges)-1]
			next := *last
			next.Offset, next.Count = last.Offset+Offset(last.Count), 1
			if next == r {
				last.Count++
				continue
			}
		}
		ranges = append(ranges, r)
	}
	return ranges
}

// sendAcks sends one request and completes the acknowledgements that have a final result. It returns
// the others, with an error if the next attempt should wait.
func (q *Queue) sendAcks(acks []*pendingAck) (retry []*pendingAck, transient error) {
	if len(acks) == 0 {
		return nil, nil
	}
	request := &protocol.AcknowledgeRequest{Queue: q.name, Acks: ackRanges(acks)}
	response, sent := new(protocol.AcknowledgeResponse), time.Now()
	failure := q.client.cluster.request(q.client.closing, forAcknowledge, "", request, response)
	if failure == nil && len(response.Acks) != len(request.Acks) {
		failure = lost(fmt.Errorf("sent %d acknowledgements but got %d results", len(request.Acks), len(response.Acks)))
	}
	for i, r := range request.Acks {
		err, result := failure, protocol.AckResult{}
		if err == nil {
			result = response.Acks[i]
			err = asError(result.Err)
		}
		for _, a := range acks[:r.Count] {
			a.exhausts = result.DeliveryLimit > 0 && a.Delivery.Count >= int(result.DeliveryLimit)
			switch {
			case err == nil:
				q.confirm(a, sent, result.LockMillis)
			case mayRecover(err) || q.client.closing.Err() != nil:
				transient, a.last = err, err
				if mayHaveHappened(err) {
					a.maybeApplied, a.alone = true, true
				}
				retry = append(retry, a)
			case r.Count > 1 && failure == nil:
				a.alone = true // the error may concern another record of the range
				retry = append(retry, a)
			default:
				q.rejected(a, err)
			}
		}
		acks = acks[r.Count:]
	}
	if failure == nil && tryOtherBroker(transient) {
		q.client.cluster.rotate() // this broker may be cut off from the leader
	}
	return retry, transient
}

func (q *Queue) confirm(a *pendingAck, sent time.Time, lockMillis int64) {
	if a.Type == AckRenew {
		q.mu.Lock()
		a.Delivery.lease = newLease(sent, lockMillis)
		q.mu.Unlock()
	}
	a.done(nil)
}

// rejected completes an acknowledgement that the leader has rejected permanently.
func (q *Queue) rejected(a *pendingAck, err error) {
	finished := errors.Is(err, protocol.CodeRecordFinished)
	// A lock that is gone before it could expire was ended by the attempt whose response was lost.
	applied := finished || errors.Is(err, ErrLockLost) && (a.Type == AckRelease || a.Type == AckReturn)
	switch {
	case applied && a.maybeApplied && a.Type != AckRenew && time.Now().Before(q.leaseOf(a.Delivery).earliest):
		a.done(nil)
	case finished:
		q.fail(a, protocol.NewError(protocol.CodeLockLost, "the lock was lost, and the record is already finished"))
	default:
		q.fail(a, err)
	}
}
