package queues

import (
	"time"

	"troupe/partitions/id"
)

// A lower back-off also applies to the records that are waiting, but not to a delay that a worker
// chose. The state does not say which kind a delay is. It counts as a back-off if it has exactly that
// length, so any other delay of that length is made a millisecond longer.

// distinctDelay returns a delay of at least d that differs from the back-off.
func (c *Config) distinctDelay(d time.Duration, count int16) time.Duration {
	if backoff := c.backoff(count); backoff-time.Millisecond < d && d <= backoff {
		return backoff + time.Millisecond
	}
	return d
}

// applyBackoff shortens the running back-offs after the settings have changed.
func (q *queue) applyBackoff() error {
	old, c := q.delayedUnder, q.config
	if old.Backoff == c.Backoff && old.MaxBackoff == c.MaxBackoff {
		return nil
	}
	u := q.update()
	for _, r := range q.Ranges {
		if r.Phase != Delayed {
			continue
		}
		was := time.Duration(r.Millis) * time.Millisecond
		delay := min(c.distinctDelay(was, r.Count), MaxDelay)
		if was == old.backoff(r.Count) {
			delay = min(was, c.backoff(r.Count))
		}
		switch change := delay - was; {
		case change == 0:
		case r.deadline+change <= q.leader.view.Now:
			u.set(Range{Span: r.Span, Phase: Available, Count: r.Count})
		default:
			r.Millis, r.deadline = int32(delay.Milliseconds()), r.deadline+change
			if r.Until != distantEnd {
				r.Until += id.Timestamp(change.Milliseconds())
			}
			u.set(r)
		}
	}
	err := q.commitRanges(&u, nil)
	if err == nil {
		q.delayedUnder = c
	}
	return err
}
