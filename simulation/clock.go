package simulation

import (
	"errors"
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// Clock implements actors.Clock for one broker instance. It shows the scheduler's time plus the
// broker's drift.
type Clock struct {
	scheduler *engine.Scheduler
	instance  *engine.Life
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
	panics       func() bool
	panicsAsleep bool // see Broker.mayPanicAsleep
}

// errInjected is the value of an injected panic.
var errInjected = errors.New("simulation: injected panic")

// burstTimer is the longest timer that a burst shortens.
const burstTimer = 60 * time.Millisecond

// Now returns the virtual time as the broker's clocks show it.
func (c Clock) Now() partitions.Moment {
	now := partitions.Moment{Time: c.scheduler.Time(), Elapsed: c.scheduler.Now() - c.began}
	if c.drift == nil {
		return now
	}
	if panics := c.drift.panics; panics != nil && c.scheduler.InTick() {
		c.drift.panics = nil
		if panics() {
			c.instance.NotePanic()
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
func sinceEpoch(t id.Timestamp) time.Duration {
	return time.Duration(t-engine.Epoch) * time.Millisecond
}

// drawFarOffset returns a clock offset and how long it lasts, or 0 with a probability of 100-percent.
// Clocks are up to a year ahead, or up to a day behind. A broker that is further behind rejects its peers'
// certificates, which the simulated network does not have.
func (w *World) drawFarOffset(what string, percent int) (offset, lasts time.Duration) {
	if !w.injecting || w.options.ClockEvery == 0 || w.host != nil { // an application could not cope with it
		return 0, 0
	}
	r := w.streams.Named(fmt.Sprintf("the clock of %s at %v", what, w.scheduler.Now()))
	if !engine.Chance(r, percent) {
		return 0, 0
	}
	offset = time.Duration(engine.Between(r, 5, 365*24*60)) * time.Minute
	if engine.Chance(r, 35) {
		offset = -time.Duration(engine.Between(r, 5, 24*60)) * time.Minute
	}
	lasts = time.Duration(engine.Between(r, 500, 10_000)) * time.Millisecond
	if !w.plan.Strike(fault.ClockJump, fmt.Sprintf("%s at the start, by %v, for %v", what, offset, lasts)) {
		return 0, 0
	}
	return offset, lasts
}

// setClockFor sets the offset of the broker's clock for a while, unless it is 0.
func (b *Broker) setClockFor(offset, lasts time.Duration) {
	if offset != 0 {
		b.world.trace.Event(b.name, "clock", "%v ahead, for %v", offset, lasts)
		b.setClock(offset)
		b.world.scheduler.At(b.scope, lasts, func() { b.setClock(0) })
	}
}

// startClock sometimes makes a broker start with a clock that is far off.
func (b *Broker) startClock() {
	b.setClockFor(b.world.drawFarOffset(b.name, 15))
}

// missetAllClocks sometimes gives all brokers the same wrong time, which then reaches the logs.
func (c *Cluster) missetAllClocks() {
	offset, lasts := c.world.drawFarOffset("all brokers", 30)
	for _, b := range c.brokers {
		b.setClockFor(offset, lasts)
	}
}
