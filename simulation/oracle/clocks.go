package oracle

import (
	"slices"
	"time"

	"troupe/partitions/id"
)

// WrongClock is a time in which the wall clock of some broker was ahead of the right one, or behind it.
type WrongClock struct {
	Since, Until time.Duration
	Ahead        time.Duration
}

// Clocks is what the wall clocks of the brokers showed during a run.
type Clocks struct {
	Start id.Timestamp // of a right clock when the run began
	Wrong []*WrongClock
}

// sinceStart is how long after the beginning of the run a right clock shows a time.
func (c *Clocks) sinceStart(t id.Timestamp) time.Duration {
	return time.Duration(t-c.Start) * time.Millisecond
}

// stamps demands that the time of every record is the one that its client gave it or, where the leader gives the time, one that some clock
// showed between its sending and its reading.
func (o *Oracle) stamps() *Violation {
	if o.Clocks == nil {
		return nil
	}
	for _, p := range o.history.Polls {
		for _, r := range p.Records {
			if s := o.values[r.Value]; s != nil && o.Clocks.sinceStart(r.Stamp+r.Value.Lag()) != s.Invoked.Truncate(time.Millisecond) && !o.shown(r.Stamp, s.Invoked, p.Completed) {
				return NewViolation("time-astray",
					"the record at offset %d of %v was sent at %s and read at %s, but its timestamp (%v after the "+
						"start of the run) matches no clock's time in that interval",
					r.Offset, p.Partition, Moment(s.Invoked), Moment(p.Completed), o.Clocks.sinceStart(r.Stamp))
			}
		}
	}
	return nil
}

// shown tells whether some clock showed a time between two moments.
func (o *Oracle) shown(t id.Timestamp, from, until time.Duration) bool {
	between := func(ahead, from, until time.Duration) bool {
		right := o.Clocks.sinceStart(t) - ahead
		return from-time.Millisecond <= right && right <= until // a time is cut to milliseconds
	}
	return between(0, from, until) || slices.ContainsFunc(o.Clocks.Wrong, func(w *WrongClock) bool {
		return between(w.Ahead, max(from, w.Since), min(until, w.Until))
	})
}
