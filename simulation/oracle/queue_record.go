package oracle

import (
	"fmt"
	"math"
	"slices"
	"time"

	"troupe/partitions/queues"
)

// recordHistory is the part of a QueueHistory that concerns one record. Its methods derive what must
// be true, or may be true, in every execution that fits the clients' observations.
type recordHistory struct {
	QueueRecord
	queue      *QueueHistory
	deliveries []*Delivery
	acks       []*QueueAck
	letters    []DeadLetter
}

func (r *recordHistory) violation(invariant, format string, arguments ...any) *Violation {
	return NewViolation(invariant, "%s, offset %d: %s", r.queue.Name, r.Offset, fmt.Sprintf(format, arguments...))
}

// String describes the delivery for a violation.
func (d *Delivery) String() string {
	return fmt.Sprintf("delivery %d to %s (lock %d, requested at %v, received at %v)",
		d.Count, d.Worker, d.Lock, d.Invoked, d.Completed)
}

// String describes the acknowledgement for a violation.
func (a *QueueAck) String() string {
	name := [...]string{"gap", "accept", "release", "reject", "renewal", "return"}[a.Type]
	return fmt.Sprintf("the %s request by %s (lock %d, sent at %v, completed at %v)",
		name, a.Worker, a.Lock, a.Invoked, a.Completed)
}

// precedes reports whether d was certainly locked before other.
func (d *Delivery) precedes(other *Delivery) bool {
	return d.Completed < other.Invoked || d.Lock != 0 && d.Lock < other.Lock
}

func (a *QueueAck) accepts() bool { return a.Type == queues.AckAccept || a.Type == queues.AckGap }

func (a *QueueAck) finishes() bool { return a.accepts() || a.Type == queues.AckReject }

// mayApply reports whether the acknowledgement may have taken effect on the lock of d.
func (a *QueueAck) mayApply(d *Delivery) bool {
	if a.Outcome == OutcomeFailed {
		return false
	}
	if a.Lock != 0 {
		return a.Lock == d.Lock
	}
	return a.Worker == d.Worker && latest(a.Outcome, a.Completed) >= d.Invoked
}

// applied reports whether the acknowledgement certainly took effect on the lock of d. For a member,
// that is known only if nothing else can have ended the lock before.
func (r *recordHistory) applied(a *QueueAck, d *Delivery) bool {
	if a.Outcome != OutcomeAcknowledged || !a.mayApply(d) {
		return false
	}
	return a.Lock != 0 || a.Invoked >= d.Completed && !r.Removable && r.queue.sound(d.Invoked, a.Completed) &&
		a.Completed < r.heldUntil(d, a)
}

// sound reports whether the brokers' time was correct throughout an interval.
func (h *QueueHistory) sound(from, until time.Duration) bool {
	return (h.WrongClocksSince == 0 || until < h.WrongClocksSince) &&
		!slices.ContainsFunc(h.WrongClocks, func(c *WrongClock) bool { return c.overlaps(from, until) })
}

// expiry returns the earliest time at which the lock of d may expire, if clocks are correct. It
// ignores the acknowledgement except.
func (r *recordHistory) expiry(d *Delivery, except *QueueAck) time.Duration {
	start, duration := d.Invoked, d.LockDuration
	for _, a := range r.acks {
		if a.Type != queues.AckRenew || a == except || !a.mayApply(d) {
			continue
		}
		renewed := a.LockDuration
		if renewed == 0 {
			weakest, _ := r.queue.weakestSettings(a.Invoked, latest(a.Outcome, a.Completed))
			renewed = weakest.LockDuration
		}
		duration = min(duration, renewed)
		// A member's late renewal may have applied to another lock.
		timely := a.Lock != 0 || a.Invoked >= d.Completed && a.Completed < start+duration-r.queue.Slack
		if a.Outcome == OutcomeAcknowledged && timely {
			start = max(start, a.Invoked)
		}
	}
	return start + duration - r.queue.Slack
}

// sessionEnd returns the earliest time at which the lock of d may be released with its session.
func (r *recordHistory) sessionEnd(d *Delivery) time.Duration {
	end := Never
	for _, release := range r.queue.Releases {
		if release.Worker == d.Worker && release.Until >= d.Invoked {
			end = min(end, release.Since)
		}
	}
	return end
}

// surrendered returns the earliest time at which the lock of d may end other than by expiry. It ignores
// the acknowledgement except.
func (r *recordHistory) surrendered(d *Delivery, except *QueueAck) time.Duration {
	end := r.sessionEnd(d)
	for _, a := range r.acks {
		if a.Type != queues.AckRenew && a != except && a.mayApply(d) {
			end = min(end, a.Invoked)
		}
	}
	return end
}

// heldUntil returns the earliest time at which the lock of d may end, if clocks are correct.
func (r *recordHistory) heldUntil(d *Delivery, except *QueueAck) time.Duration {
	return min(r.expiry(d, except), r.surrendered(d, except))
}

// availableFrom returns the earliest time at which the record may be delivered again after d, if
// clocks are correct and the queue is not rewound.
func (r *recordHistory) availableFrom(d *Delivery, until time.Duration) time.Duration {
	weakest, _ := r.queue.weakestSettings(d.Invoked, until)
	backoff := weakest.backoff(d.Count)
	earliest := min(r.expiry(d, nil)+backoff, r.sessionEnd(d))
	for _, a := range r.acks {
		if !a.mayApply(d) || a.Type != queues.AckRelease && a.Type != queues.AckReturn {
			continue
		}
		at := a.Invoked
		if a.Type == queues.AckRelease && a.Delay > 0 {
			at += a.Delay
		} else if a.Type == queues.AckRelease {
			at += backoff
		}
		if r.applied(a, d) {
			return at - r.queue.Slack
		}
		earliest = min(earliest, at)
	}
	return earliest - r.queue.Slack
}

// mayBeReturned reports whether d may have been undone, so that it does not count.
func (r *recordHistory) mayBeReturned(d *Delivery) bool {
	return slices.ContainsFunc(r.acks, func(a *QueueAck) bool { return a.Type == queues.AckReturn && a.mayApply(d) })
}

// mayBeRewound reports whether a reset or a redrive may have made the record available in a period.
func (r *recordHistory) mayBeRewound(from, until time.Duration) bool {
	return slices.ContainsFunc(r.queue.Rewinds, func(w *QueueRewind) bool {
		return w.Outcome != OutcomeFailed && w.First <= r.Offset && r.Offset < w.Next &&
			w.Invoked <= until && (latest(w.Outcome, w.Completed) >= from || w.Scheduled && r.awaitsReset(w))
	})
}

// awaitsReset reports whether a redrive may have found the record held back after a reset, and so not delivered since. A
// leader cannot tell that from a finished one. The reset's own delivery then follows whenever the record falls due.
func (r *recordHistory) awaitsReset(redrive *QueueRewind) bool {
	return slices.ContainsFunc(r.queue.Rewinds, func(reset *QueueRewind) bool {
		return reset.Next == math.MaxInt64 && reset.Outcome != OutcomeFailed && reset.First <= r.Offset &&
			reset.Invoked <= redrive.Completed && !slices.ContainsFunc(r.deliveries, func(d *Delivery) bool {
			return latest(reset.Outcome, reset.Completed) < d.Invoked && d.Completed < redrive.Invoked
		})
	})
}

// owedSince returns the time after which the record must be finished once more: the start of the last
// confirmed rewind that covers it, or 0. owed is false if the queue need not process the record.
func (r *recordHistory) owedSince() (since time.Duration, owed bool) {
	owed = r.Offset >= r.queue.Start
	for _, w := range r.queue.Rewinds {
		if w.Outcome == OutcomeAcknowledged && w.First <= r.Offset && r.Offset < w.Next {
			since, owed = max(since, w.Invoked), true
		}
	}
	skipped := slices.ContainsFunc(r.queue.Rewinds, func(w *QueueRewind) bool {
		return w.Outcome != OutcomeFailed && r.Offset < w.Skip && latest(w.Outcome, w.Completed) >= since
	})
	return since, owed && !skipped && !r.Removable && !r.Hidden
}

// mayHave reports whether an acknowledgement of a kind may have taken effect at or after a time.
func (r *recordHistory) mayHave(kind func(*QueueAck) bool, since time.Duration) bool {
	return slices.ContainsFunc(r.acks, func(a *QueueAck) bool {
		return kind(a) && a.Outcome != OutcomeFailed && latest(a.Outcome, a.Completed) >= since
	})
}

// certainly returns an acknowledgement of a kind that certainly took effect, or nil.
func (r *recordHistory) certainly(kind func(*QueueAck) bool) *QueueAck {
	for _, a := range r.acks {
		if kind(a) && slices.ContainsFunc(r.deliveries, func(d *Delivery) bool { return r.applied(a, d) }) {
			return a
		}
	}
	return nil
}

func (a *QueueAck) rejects() bool { return a.Type == queues.AckReject }
