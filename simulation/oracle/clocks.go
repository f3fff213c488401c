package oracle

import (
	"slices"
	"time"

	"troupe/partitions/id"
)

// WrongClock is an interval in which a broker's wall clock was ahead of the true time, or behind it
// if Ahead is negative.
type WrongClock struct {
	Since, Until time.Duration
	Ahead        time.Duration
}

// Clocks describes the brokers' wall clocks during a run.
type Clocks struct {
	Start id.Timestamp // the true time at the start of the run
	Wrong []*WrongClock
}

// sinceStart converts a timestamp to the time since the start of the run.
func (c *Clocks) sinceStart(t id.Timestamp) time.Duration {
	return time.Duration(t-c.Start) * time.Millisecond
}

// stamps checks that every record has its client's timestamp or, if the leader sets it, a time that
// some clock showed between the send and the read.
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

// shown reports whether any clock showed t within an interval.
func (o *Oracle) shown(t id.Timestamp, from, until time.Duration) bool {
	between := func(ahead, from, until time.Duration) bool {
		right := o.Clocks.sinceStart(t) - ahead
		return from-time.Millisecond <= right && right <= until // timestamps are truncated to milliseconds
	}
	return between(0, from, until) || slices.ContainsFunc(o.Clocks.Wrong, func(w *WrongClock) bool {
		return between(w.Ahead, max(from, w.Since), min(until, w.Until))
	})
}
