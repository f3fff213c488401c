package queues

import (
	"fmt"
	"time"

	"troupe/partitions/id"
)

// Delay is a span of records that wait for a retry. A backup or a standby carries it to another cluster, which would
// otherwise deliver them early.
type Delay struct {
	Span
	Count int16        // deliveries so far
	Until id.Timestamp // by the wall clock
}

func checkDelays(delays []Delay) error {
	spans := make([]Span, len(delays))
	for i, d := range delays {
		if spans[i] = d.Span; d.Count < 0 || d.Until < 0 {
			return fmt.Errorf("a delay must not have a negative delivery count or time: %w", ErrInvalid)
		}
	}
	return checkSpans(spans)
}

// delays lists the delayed records.
func (q *queue) delays() (all []Delay) {
	v := &q.leader.view
	for i := range q.Ranges {
		r := &q.Ranges[i]
		if r.Phase != Delayed {
			continue
		}
		d := Delay{r.Span, r.Count, max(0, v.Time-v.Ahead+id.Timestamp(v.remaining(r)))}
		if n := len(all) - 1; n >= 0 && all[n].Next == d.First && all[n].Count == d.Count && all[n].Until == d.Until {
			all[n].Next = d.Next
		} else {
			all = append(all, d)
		}
	}
	return all
}

// restoreDelays delays those of the available records in target whose delay has not ended.
func (q *queue) restoreDelays(target *State, delays []Delay) {
	v := &q.leader.view
	var changes []Range
	for _, d := range delays {
		left := min(int64(d.Until-(v.Time-v.Ahead)), MaxDelay.Milliseconds())
		for r := range target.cover(d.Span) {
			if left > 0 && r.Phase == Available {
				delayed := q.timed(Range{Span: r.Span, Phase: Delayed, Count: d.Count}, time.Duration(left)*time.Millisecond)
				// If it can be the rest of a back-off, it counts as one, so that a lower back-off shortens it.
				delayed.Millis = max(delayed.Millis, int32(q.config.backoff(d.Count).Milliseconds()))
				changes = append(changes, delayed)
			}
		}
	}
	target.overwrite(changes)
}
