package partitions

import (
	"time"

	"troupe/partitions/id"
)

// Moment is a reading of a broker's two clocks. Durations are measured only with Elapsed.
type Moment struct {
	// Time is the wall clock. It may be set forward or back.
	Time id.Timestamp
	// Elapsed is the monotonic clock. It never decreases, and has no meaning in another process.
	Elapsed time.Duration
}

// Limits on how the entry time follows a wall clock that jumps ahead.
const (
	// JumpMost is the largest jump that is followed at once.
	JumpMost = time.Minute
	// JumpTrust is how long a larger jump must persist before it is trusted.
	JumpTrust = 10 * time.Minute
)

// entryClock provides the AppendTime of the entries that a leader proposes. Replicas expire state
// only by these times, so they all decide alike.
//
// Entry times never decrease, so what has expired stays expired. While the wall clock is behind the
// latest entry time, new entries repeat that time.
//
// A wall clock that jumps ahead would expire everything at once, irreversibly. So until a large
// jump is trusted, the entry time advances with the monotonic clock. If the clock is corrected
// within JumpTrust, entries move ahead by at most JumpMost. If the jump was correct, as after a
// laptop's sleep, expiry is a few minutes late, which is harmless.
//
// One limitation: a replica trusts the wall clock when it opens, because it cannot know how long it
// was closed. So before records are deleted by age, the leader's broker compares its clock with
// those of other brokers (see Replica.Retain).
type entryClock struct {
	ahead  id.Timestamp  // offset of the last trusted wall clock from the monotonic clock
	jumped bool          // the wall clock has jumped ahead, and is not trusted yet
	since  time.Duration // the monotonic time at which the jump was first seen
	// steady is the monotonic time since which the trusted time has made no large jump.
	steady time.Duration
}

func newEntryClock(now Moment) entryClock { return entryClock{ahead: now.ahead(), steady: now.Elapsed} }

// read returns the trusted time. It may be lower than an earlier result.
func (c *entryClock) read(now Moment) id.Timestamp {
	switch ahead := now.ahead(); {
	case ahead-c.ahead <= id.Timestamp(JumpMost.Milliseconds()):
		c.ahead, c.jumped = ahead, false
	case c.jumped && now.Elapsed-c.since >= JumpTrust:
		c.ahead, c.jumped, c.steady = ahead, false, now.Elapsed
	case !c.jumped:
		c.jumped, c.since = true, now.Elapsed
	}
	return c.ahead + now.elapsed()
}

// Believe returns now without any forward jump of the wall clock that is not trusted yet. Use it
// for decisions about expiry.
func (r *Replica) Believe(now Moment) Moment {
	now.Time = min(now.Time, r.clock.read(now))
	return now
}

func (m Moment) elapsed() id.Timestamp { return id.Timestamp(m.Elapsed.Milliseconds()) }

// ahead returns the offset of the wall clock from the monotonic clock.
func (m Moment) ahead() id.Timestamp { return m.Time - m.elapsed() }
