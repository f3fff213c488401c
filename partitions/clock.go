package partitions

import (
	"time"

	"troupe/partitions/id"
)

// Moment is what the two clocks of a broker show at one moment. What lasts is measured with Elapsed alone; Time only tells the time.
type Moment struct {
	// Time is what the wall clock shows. Anybody may set it, forward or back.
	Time id.Timestamp
	// Elapsed is what the monotonic clock shows: it never goes back, and means nothing to another process.
	Elapsed time.Duration
}

// How far a wall clock that is set ahead takes the time of entries along.
const (
	// JumpMost is the largest jump that is followed at once.
	JumpMost = time.Minute
	// JumpTrust is how long a larger one has to last until it is believed.
	JumpTrust = 10 * time.Minute
)

// entryClock is the time that a leader gives the entries it proposes: their AppendTime. Replicas decide by these times alone what
// has grown old, so that all decide the same.
//
// They never fall: what was old stays old. While the wall clock is behind the newest of them, entries repeat that one.
//
// A wall clock that is set ahead would make everything old at once, for good. Set right again within JumpTrust, it takes entries
// ahead by JumpMost at most: until it is believed, their time goes on at the pace of the monotonic clock. If the jump was right, as
// after a laptop's sleep, things grow old some minutes late, which harms nobody.
//
// A stated limit: a replica that opens believes the wall clock as it is. How long it was closed nothing else can tell it.
// Before records are deleted by age, their leader's broker compares it with others (Replica.Retain).
type entryClock struct {
	ahead  id.Timestamp  // of the monotonic clock: the wall clock when it was last believed
	jumped bool          // the wall clock has jumped ahead, and is not believed
	since  time.Duration // when that was first seen, by the monotonic clock
	// steady is the monotonic time since which the believed time has made no large jump.
	steady time.Duration
}

func newEntryClock(now Moment) entryClock { return entryClock{ahead: now.ahead(), steady: now.Elapsed} }

// read returns the time that is believed. It may lie below what it returned before.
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

// Believe returns the moment without the part of a jump ahead of the wall clock that is not believed yet: for whoever decides by it what has
// grown old.
func (r *Replica) Believe(now Moment) Moment {
	now.Time = min(now.Time, r.clock.read(now))
	return now
}

func (m Moment) elapsed() id.Timestamp { return id.Timestamp(m.Elapsed.Milliseconds()) }

// ahead is how far the wall clock is ahead of the monotonic one.
func (m Moment) ahead() id.Timestamp { return m.Time - m.elapsed() }
