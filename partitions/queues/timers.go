package queues

import (
	"slices"
	"time"

	"troupe/partitions/id"
)

// takeoverGrace is the min time that a lock lasts under a new leader, unless its whole duration is
// shorter. Its holder could neither renew nor acknowledge during the election.
const takeoverGrace = 3 * time.Second

// timed starts the timer of a lock or delay.
func (q *queue) timed(r Range, d time.Duration) Range {
	v := &q.leader.view
	d = min(d, MaxDelay)
	r.Millis = int32((d + time.Millisecond - 1) / time.Millisecond)
	// Entry times are truncated, both here and at the next leader.
	r.Until, r.deadline = v.Time+id.Timestamp(r.Millis)+2, v.Now+d
	return r
}

// inherit copies a queue's state, and restarts its timers with what remains of them by entry time.
func (l *Leader) inherit(s *State) *queue {
	q := newQueue(l, *s)
	q.Ranges = slices.Clone(s.Ranges)
	for i := range q.Ranges {
		r := &q.Ranges[i]
		if r.Phase != Locked && r.Phase != Delayed {
			continue
		}
		left := int64(r.Until - l.view.Time)
		if r.Phase == Locked {
			left = max(left, takeoverGrace.Milliseconds())
		}
		r.deadline = l.view.Now + time.Duration(min(max(left, 0), int64(r.Millis)))*time.Millisecond
		q.expiry = min(q.expiry, r.deadline)
	}
	return q
}

// expire ends the locks and delays whose time is over.
func (q *queue) expire() error {
	now := q.leader.view.Now
	if now < q.expiry {
		return nil
	}
	u, next := q.update(), Never
	for _, r := range q.Ranges {
		switch {
		case r.Phase != Locked && r.Phase != Delayed:
		case r.deadline > now:
			next = min(next, r.deadline)
		case r.Phase == Locked:
			u.Totals.Expired += int64(r.Len())
			q.retry(r, q.config.backoff(r.Count), "the lock expired", &u)
		default:
			u.set(Range{Span: r.Span, Phase: Available, Count: r.Count})
		}
	}
	q.expiry = next
	err := q.commitRanges(&u, nil)
	if err != nil {
		q.expiry = now
	}
	return err
}
