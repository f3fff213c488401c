package simulation

import (
	"errors"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// epoch is the true time at which a simulation starts: 2026-01-01 00:00 UTC.
const epoch id.Timestamp = 1_767_225_600_000

// Clock implements actors.Clock for one broker instance. It shows the scheduler's time plus the
// broker's drift.
type Clock struct {
	scheduler *Scheduler
	instance  *Life
	began     time.Duration // the origin of the monotonic clock, which differs for each instance
	drift     *Drift        // nil for an accurate clock
}

// Drift describes the errors of a broker's clock.
type Drift struct {
	ahead time.Duration // the wall clock's offset, which may be negative; see setClock
	wrong *wrongClock   // the record of that offset; nil if there is none
	pace  int           // scales timer durations, in percent
	burst int           // the number of upcoming short timers that fire immediately
	// panics, if set, decides whether the next call of Now in a partition's tick panics.
	panics func() bool
}

// errInjected is the value of an injected panic.
var errInjected = errors.New("simulation: injected panic")

// burstTimer is the longest timer that a burst shortens.
const burstTimer = 60 * time.Millisecond

// rightNow returns the true virtual time in milliseconds.
func (s *Scheduler) rightNow() id.Timestamp {
	return epoch + id.Timestamp((s.shift+s.now)/time.Millisecond)
}

// Now returns the virtual time as the broker's clocks show it.
func (c Clock) Now() partitions.Moment {
	now := partitions.Moment{Time: c.scheduler.rightNow(), Elapsed: c.scheduler.now - c.began}
	if c.drift == nil {
		return now
	}
	if panics := c.drift.panics; panics != nil && c.scheduler.trace.ticks {
		c.drift.panics = nil
		if panics() {
			c.instance.panicked = true
			panic(errInjected)
		}
	}
	if c.drift.wrong != nil {
		c.drift.wrong.read(now.Elapsed)
	}
	now.Time += id.Timestamp(c.drift.ahead / time.Millisecond)
	return now
}

// After calls f once, after d or a little later, unless the instance has ended by then.
func (c Clock) After(d time.Duration, f func()) (cancel func()) {
	if c.drift != nil {
		d = d * time.Duration(c.drift.pace) / 100
		if c.drift.burst > 0 && d <= burstTimer {
			c.drift.burst--
			d = 0
		}
	}
	return c.scheduler.At(c.instance, d, f)
}

// setClock sets the offset of the broker's wall clock, truncated to milliseconds.
func (b *Broker) setClock(ahead time.Duration) {
	b.drift.ahead = ahead.Truncate(time.Millisecond)
	b.world.noteClock(b)
}

// sinceEpoch converts a timestamp to the time since the start of the run.
func sinceEpoch(t id.Timestamp) time.Duration { return time.Duration(t-epoch) * time.Millisecond }
