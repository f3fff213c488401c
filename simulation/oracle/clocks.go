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

func (c *WrongClock) overlaps(from, until time.Duration) bool {
	return c.Since <= until && from <= c.Until
}

// Clocks describes the brokers' wall clocks during a run.
type Clocks struct {
	Start id.Timestamp // the true time at the start of the run
	Wrong []*WrongClock
	// While its own clock is wrong, a broker may use the true time or one of the Believed clocks, as it
	// was up to Delay ago. Once brokers have believed a clock, they may keep to it in the same way.
	Believed []*WrongClock
	Delay    time.Duration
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
	own := func(w *WrongClock) bool { return between(w.Ahead, max(from, w.Since), min(until, w.Until)) }
	overlaps := func(w *WrongClock) bool { return w.overlaps(from, until) }
	believed := func(w *WrongClock) bool { return overlaps(w) && between(w.Ahead, from-o.Clocks.Delay, until) }
	return between(0, from, until) || slices.ContainsFunc(o.Clocks.Wrong, own) ||
		between(0, from-o.Clocks.Delay, until) && slices.ContainsFunc(o.Clocks.Wrong, overlaps) ||
		slices.ContainsFunc(o.Clocks.Believed, believed)
}
