package simulation

import (
	"errors"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// epoch is what a right clock shows when a simulation begins: 2026-01-01 00:00 UTC.
const epoch id.Timestamp = 1_767_225_600_000

// Clock shows a life the scheduler's time, as wrong as its broker's wall clock is. It is an actors.Clock.
type Clock struct {
	scheduler *Scheduler
	life      *Life
	began     time.Duration // where its monotonic clock begins: another place in each life
	drift     *Drift        // nil: it is right
}

// Drift is how wrong the clock of a broker is.
type Drift struct {
	ahead time.Duration      // of the wall clock, either way: see setClock
	wrong *oracle.WrongClock // since when; nil: it is right
	pace  int                // in percent: how long its timers take
	burst int                // so many timers of at most a tick fire at once
	// panics, if set, tells the next look at the clock in a partition's tick whether it panics.
	panics func() bool
}

// errInjected is what an actor panics with because the plan of faults says so.
var errInjected = errors.New("simulation: injected panic")

// burstTimer is the longest timer that a burst shortens.
const burstTimer = 60 * time.Millisecond

// rightNow is the true virtual moment in milliseconds.
func (s *Scheduler) rightNow() id.Timestamp { return epoch + id.Timestamp(s.now/time.Millisecond) }

// Now is the virtual moment, as the broker's clocks show it.
func (c Clock) Now() partitions.Moment {
	now := partitions.Moment{Time: c.scheduler.rightNow(), Elapsed: c.scheduler.now - c.began}
	if c.drift == nil {
		return now
	}
	if panics := c.drift.panics; panics != nil && c.scheduler.trace.ticks {
		c.drift.panics = nil
		if panics() {
			c.life.panicked = true
			panic(errInjected)
		}
	}
	now.Time += id.Timestamp(c.drift.ahead / time.Millisecond)
	return now
}

// After calls f once, at d from now or a little later, unless the life is over by then.
func (c Clock) After(d time.Duration, f func()) (cancel func()) {
	if c.drift != nil {
		d = d * time.Duration(c.drift.pace) / 100
		if c.drift.burst > 0 && d <= burstTimer {
			c.drift.burst--
			d = 0
		}
	}
	return c.scheduler.At(c.life, d, f)
}

// setClock makes the broker's wall clock show so much more than is right, in whole milliseconds.
func (b *Broker) setClock(ahead time.Duration) {
	w := b.world
	ahead = ahead.Truncate(time.Millisecond)
	if b.drift.wrong != nil {
		b.drift.wrong.Until = w.scheduler.Now()
	}
	b.drift.ahead, b.drift.wrong = ahead, nil
	if ahead != 0 {
		b.drift.wrong = &oracle.WrongClock{Since: w.scheduler.Now(), Until: oracle.Never, Ahead: ahead}
		w.wrongClocks = append(w.wrongClocks, b.drift.wrong)
	}
}

// sinceEpoch is how long after the beginning of a run a right clock shows a time.
func sinceEpoch(t id.Timestamp) time.Duration { return time.Duration(t-epoch) * time.Millisecond }
