package queues

import (
	"cmp"
	"slices"
	"time"

	"troupe/partitions/id"
)

// takeoverGrace is the min time that a lock lasts under a new leader, unless its whole duration is
// shorter. Its holder could neither renew nor acknowledge during the election.
const takeoverGrace = 3 * time.Second

// distantEnd is Range.Until if the leader does not know the time. The next leader then restarts the timer.
const distantEnd id.Timestamp = 1 << 60

// timed starts the timer of a lock or delay.
func (q *queue) timed(r Range, d time.Duration) Range {
	v := &q.leader.view
	d = min(d, MaxDelay)
	r.Millis = int32((d + time.Millisecond - 1) / time.Millisecond)
	// Entry times are truncated, both here and at the next leader.
	r.Until, r.deadline = v.Time+id.Timestamp(r.Millis)+2, v.Now+d
	if v.Doubted {
		r.Until = distantEnd
	}
	return r
}

// inherit copies a queue's state, and restarts its timers with what remains of them by entry time.
func (l *Leader) inherit(s *State) *queue {
	q := newQueue(l, *s)
	q.Ranges = slices.Clone(s.Ranges)
	q.Zones, q.Kept = slices.Clone(s.Zones), slices.Clone(s.Kept)
	q.resumeTimers()
	q.inheritSuspects()
	return q
}

// resumeTimers sets the deadlines from the stored ends. It postpones none that is already set.
func (q *queue) resumeTimers() {
	v := &q.leader.view
	for i := range q.Ranges {
		r := &q.Ranges[i]
		if r.Phase != Locked && r.Phase != Delayed {
			continue
		}
		left := v.remaining(r)
		if r.Phase == Locked {
			left = max(left, takeoverGrace.Milliseconds())
		}
		deadline := v.Now + time.Duration(min(max(left, 0), int64(r.Millis)))*time.Millisecond
		r.deadline = min(cmp.Or(r.deadline, Never), deadline)
		q.expiry = min(q.expiry, r.deadline)
	}
}

// remaining returns an upper bound on the milliseconds that are left of a lock or delay.
func (v *View) remaining(r *Range) int64 {
	if v.Doubted || r.Until == distantEnd {
		return int64(r.Millis)
	}
	duration := id.Timestamp(r.Millis) + 2 // as in timed
	start := r.Until - duration
	if v.Redated != 0 && (start < v.Redated || start > v.Time) {
		start = v.Redated
	}
	return int64(start + duration - (v.Time - v.Ahead))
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
			if q.config.fewDeliveriesLeft(r.Count) && !slices.Contains(q.suspects, r.Span) {
				q.suspects = append(q.suspects, r.Span)
			}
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
	if u.Totals.Expired > 0 {
		q.dropFinishedSuspects()
	}
	return err
}
