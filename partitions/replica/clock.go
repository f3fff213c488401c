package replica

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Limits on how the entry time follows a wall clock that jumps ahead.
const (
	// JumpMost is the largest jump that is followed at once.
	JumpMost = time.Minute
	// JumpTrust is how long a larger jump must persist before it is trusted.
	JumpTrust = 10 * time.Minute
)

// ClockStatus is what a broker has learned by comparing its clock with those of the others.
type ClockStatus struct {
	// Agreed is set while the clocks match, or if there is no other broker.
	Agreed bool
	// Confirmed is the first reading that other brokers have confirmed, or zero.
	Confirmed partitions.Moment
}

// entryClock provides the AppendTime of the entries that a leader proposes. Replicas expire state
// only by these times, so they all decide alike.
//
// Entry times decrease only with an EntryRedate (redate.go). Otherwise, while the wall clock is behind
// the latest entry time, new entries repeat that time.
//
// A wall clock that jumps ahead would expire everything at once, irreversibly. So until a large
// jump is trusted, the entry time advances with the monotonic clock. If the clock is corrected
// within JumpTrust, entries move ahead by at most JumpMost. If the jump was correct, as after a
// laptop's sleep, expiry is a few minutes late, which is harmless.
//
// A replica starts from the wall clock when it opens, because it cannot know how long it was closed.
// So nothing expires unless the brokers' clocks agree, and the first time that other brokers confirm is
// trusted at once.
type entryClock struct {
	ahead  id.Timestamp  // offset of the last trusted wall clock from the monotonic clock
	jumped bool          // the wall clock has jumped ahead, and is not trusted yet
	since  time.Duration // the monotonic time at which the jump was first seen
	// steady is the monotonic time since which the trusted time has made no large jump.
	steady time.Duration

	confirmed bool // ClockStatus.Confirmed has been taken into account
	used      bool // it has provided an entry time
	misdated  bool // it did so while it was far behind, and no EntryRedate was applied since
	disputed  bool // the clocks did not agree at the last Retain or Compactor.Tick
}

func newEntryClock(now partitions.Moment) entryClock {
	return entryClock{ahead: wallAhead(now), steady: now.Elapsed}
}

// read returns the trusted time. It may be lower than an earlier result.
func (c *entryClock) read(now partitions.Moment) id.Timestamp {
	switch ahead := wallAhead(now); {
	case ahead-c.ahead <= id.Timestamp(JumpMost.Milliseconds()):
		c.ahead, c.jumped = ahead, false
	case c.jumped && now.Elapsed-c.since >= JumpTrust:
		c.ahead, c.jumped, c.steady = ahead, false, now.Elapsed
	case !c.jumped:
		c.jumped, c.since = true, now.Elapsed
	}
	return c.ahead + elapsedMillis(now)
}

// confirm takes ClockStatus.Confirmed.
func (c *entryClock) confirm(at partitions.Moment) {
	c.confirmed = at != partitions.Moment{}
	if c.confirmed && at.Elapsed >= c.steady && wallAhead(at)-c.ahead > id.Timestamp(JumpMost.Milliseconds()) {
		c.ahead, c.jumped, c.steady, c.misdated = wallAhead(at), false, at.Elapsed, c.used
	}
}

// trustedTime reads the entryClock.
func (r *Replica) trustedTime(now partitions.Moment) id.Timestamp {
	if !r.clock.confirmed {
		r.clock.confirm(r.clockStatus().Confirmed)
	}
	return r.clock.read(now)
}

func (r *Replica) clockStatus() ClockStatus {
	if r.options.Clock == nil {
		return ClockStatus{Agreed: !r.clock.disputed}
	}
	return r.options.Clock()
}

// doubtsTime reports whether the time cannot be compared with the times of other leaders.
func (r *Replica) doubtsTime(now partitions.Moment) bool {
	return !r.clockStatus().Agreed || r.Misdated(now)
}

// Believe returns now without any forward jump of the wall clock that is not trusted yet. Use it
// for decisions about expiry.
func (r *Replica) Believe(now partitions.Moment) partitions.Moment {
	now.Time = min(now.Time, r.trustedTime(now))
	return now
}

func elapsedMillis(m partitions.Moment) id.Timestamp { return id.Timestamp(m.Elapsed.Milliseconds()) }

// wallAhead returns the offset of the wall clock from the monotonic clock.
func wallAhead(m partitions.Moment) id.Timestamp { return m.Time - elapsedMillis(m) }
