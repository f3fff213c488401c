package queues

import (
	"fmt"
	"strings"
	"time"
)

// acknowledge applies a call's Acks. An error means that none was decided.
func (q *queue) acknowledge(c *call) error {
	if len(c.Acks) == 0 {
		c.resp.Acked = true
		return nil
	}
	u := q.update()
	var errs []error
	for i, a := range c.Acks {
		err := q.checkAck(c.Holder, &a, &u)
		if err == nil {
			q.settle(&a, &u)
			continue
		}
		if errs == nil {
			errs = make([]error, len(c.Acks))
		}
		errs[i] = err
		if c.Holder.Member != 0 {
			for k := range errs {
				errs[k] = err
			}
			u.Ranges, u.Kept = nil, nil
			break
		}
	}
	err := q.commitRanges(&u, c)
	if errs != nil && len(u.Ranges) == 0 {
		// A deposed leader does not know the newer locks. The commit of an empty update rules that out.
		err = q.commit(new(q.update()), nil)
	}
	if err != nil {
		return err
	}
	// Even an outcome without an update depends on earlier updates.
	c.after, c.acksAfter = q.leader.proposed, q.leader.proposed
	c.resp.Acked, c.resp.AckErrs = true, errs
	return nil
}

// checkAck returns why an acknowledgement cannot be added to an update. For a member it first cuts
// off the offsets below the start.
func (q *queue) checkAck(h Holder, a *Ack, u *Update) error {
	switch {
	case a.First < 0 || a.Next <= a.First || a.Type > AckReturn:
		return fmt.Errorf("the acknowledgement has an invalid type (%d) or offset range (%d to %d): %w",
			a.Type, a.First, a.Next-1, ErrInvalid)
	case a.Lock == 0 && h.Member == 0:
		return fmt.Errorf("the acknowledgement of offset %d has no lock number: %w", a.First, ErrInvalid)
	case a.Type == AckRenew && !q.config.Renew:
		return fmt.Errorf("cannot renew a lock, because share.renew.acknowledge.enable is false: %w", ErrInvalid)
	case a.Next > q.Next && a.Lock == 0:
		return fmt.Errorf("offset %d has not been delivered: %w", a.Next-1, ErrInvalid)
	case a.Next > q.Next:
		return fmt.Errorf("offset %d: %w", a.Next-1, ErrLockLost) // the queue was reset
	}
	if h.Member != 0 {
		a.First = min(max(a.First, q.start()), a.Next)
	}
	for r := range q.cover(a.Span) {
		switch {
		case r.Phase == Finished && a.Type == AckGap && h.Member != 0:
		case r.Phase == Finished || r.Phase == Dead:
			return fmt.Errorf("offset %d: %w", r.First, ErrFinished)
		case r.Phase != Locked, a.Lock != 0 && r.Lock != a.Lock, a.Lock == 0 && r.Holder.Member != h.Member:
			return fmt.Errorf("offset %d: %w", r.First, ErrLockLost)
		}
	}
	if n := len(u.Ranges); n > 0 && a.First < u.Ranges[n-1].Next {
		return fmt.Errorf("the acknowledgement of offset %d is repeated or out of order: %w", a.First, ErrInvalid)
	}
	return nil
}

// settle adds the outcome of a valid acknowledgement to an update.
func (q *queue) settle(a *Ack, u *Update) {
	for r := range q.cover(a.Span) {
		if r.Phase != Locked {
			continue
		}
		n := int64(r.Len())
		switch a.Type {
		case AckGap, AckAccept:
			u.Totals.Accepted += n
			u.set(Range{Span: r.Span})
		case AckRelease:
			u.Totals.Released += n
			delay := q.config.backoff(r.Count)
			if a.Delay > 0 {
				delay = min(q.config.distinctDelay(a.Delay, r.Count), MaxDelay)
			}
			q.retry(r, delay, a.Reason, u)
		case AckReject:
			u.Totals.Rejected += n
			q.giveUp(r, Rejected, a.Reason, u)
		case AckRenew:
			u.set(q.timed(r, q.config.LockDuration))
		case AckReturn:
			u.set(Range{Span: r.Span, Phase: Available, Count: r.Count - 1})
		}
	}
}

// lastAttemptPause precedes the last delivery of a record that members release without a back-off,
// if several of them read the partition. A consumer that stops releases the records that it has
// prefetched. Members get their partitions at once and share most of them, so several that start and
// stop together could otherwise use up a record's deliveries within milliseconds.
const lastAttemptPause = 2 * time.Second

// retry ends a failed delivery.
func (q *queue) retry(r Range, delay time.Duration, reason string, u *Update) {
	if limit := q.config.DeliveryLimit; delay == 0 && q.shared && r.Holder.Member != 0 && limit > 2 && int(r.Count) == limit-1 {
		delay = lastAttemptPause
	}
	switch {
	case int(r.Count) >= q.config.DeliveryLimit:
		u.Totals.Exhausted += int64(r.Len())
		q.giveUp(r, Exhausted, reason, u)
	case delay > 0:
		u.set(q.timed(Range{Span: r.Span, Phase: Delayed, Count: r.Count}, delay))
	default:
		u.set(Range{Span: r.Span, Phase: Available, Count: r.Count})
	}
}

// giveUp makes records dead. Without a dead-letter topic, it keeps exhausted ones and finishes rejected ones.
func (q *queue) giveUp(r Range, cause Cause, reason string, u *Update) {
	letters := q.config.DeadLetterTopic != ""
	if !letters && (cause == Rejected || !q.config.KeepExhausted) {
		u.set(Range{Span: r.Span})
		return
	}
	if reason != "" && q.leader.full() {
		reason = ""
	}
	reason = strings.Clone(strings.ToValidUTF8(reason[:min(len(reason), MaxReasonBytes)], ""))
	dead := Range{Span: r.Span, Phase: Dead, Count: r.Count, Cause: cause, Reason: reason}
	if letters {
		u.set(dead)
	} else {
		q.keep(dead, u)
	}
}

// releaseAll releases the locks that the call's member took in the matching sessions, and ends
// those sessions' waits.
func (q *queue) releaseAll(c *call, session func(Holder) bool) error {
	match := func(h Holder) bool { return h.Member == c.Holder.Member && session(h) }
	q.endWaits(nil, func(w *call) bool { return match(w.Holder) })
	if q.records[Locked] == 0 {
		return nil
	}
	u := q.update()
	for i := range q.Ranges {
		if r := &q.Ranges[i]; r.Phase == Locked && match(r.Holder) {
			u.Totals.Released += int64(r.Len())
			q.retry(*r, 0, "the consumer's share session ended", &u)
		}
	}
	return q.commitRanges(&u, c)
}
