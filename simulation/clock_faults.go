package simulation

import (
	"fmt"
	"time"
)

// drawFarOffset returns a clock offset and how long it lasts, or 0 with a probability of 100-percent.
// Clocks are up to a year ahead, or up to a day behind. A broker that is further behind rejects its peers'
// certificates, which the simulated network does not have.
func (w *World) drawFarOffset(what string, percent int) (offset, lasts time.Duration) {
	if !w.injecting || w.options.ClockEvery == 0 || w.host != nil { // an application could not cope with it
		return 0, 0
	}
	r := w.streams.Named(fmt.Sprintf("the clock of %s at %v", what, w.scheduler.Now()))
	if !chance(r, percent) {
		return 0, 0
	}
	offset = time.Duration(between(r, 5, 365*24*60)) * time.Minute
	if chance(r, 35) {
		offset = -time.Duration(between(r, 5, 24*60)) * time.Minute
	}
	lasts = time.Duration(between(r, 500, 10_000)) * time.Millisecond
	if !w.plan.strike(FaultClockJump, fmt.Sprintf("%s at the start, by %v, for %v", what, offset, lasts)) {
		return 0, 0
	}
	return offset, lasts
}

// setClockFor sets the offset of the broker's clock for a while, unless it is 0.
func (b *Broker) setClockFor(offset, lasts time.Duration) {
	if offset != 0 {
		b.world.trace.event(b.name, "clock", "%v ahead, for %v", offset, lasts)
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
