package simulation

import (
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/replica"
	"troupe/simulation/internal/disk"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/timeline"
)

// fill fills the disk for a while, either completely or into its reserve.
func (b *Broker) fill() {
	free := int64(0)
	if engine.Chance(b.random, 35) {
		free = partitions.DefaultReserve(disk.Capacity) / 2
	}
	lasts := time.Duration(b.random.Int64N(int64(4 * time.Second)))
	if !b.world.plan.Strike(fault.DiskFull, fmt.Sprintf("%s has %d free bytes for the next %v", b.name, free,
		lasts.Round(time.Millisecond))) {
		return
	}
	b.free = free
	b.world.trace.Event(b.name, "disk full", "%d bytes are free", b.free)
	b.world.scheduler.At(b.scope, lasts, func() { b.free = disk.Capacity })
}

// crashWithin schedules an additional crash soon, to hit the broker while it bootstraps or
// recovers.
func (b *Broker) crashWithin(limit time.Duration) {
	b.world.scheduler.At(b.scope, time.Duration(b.random.Int64N(int64(limit))), func() {
		if b.world.injecting {
			b.crash("soon after it started")
		}
	})
}

// pause suspends the broker for 10 ms to about 30 s, usually briefly. When it resumes, its timers
// often fire all at once, or frames that were sent meanwhile arrive late, as if retransmitted.
func (b *Broker) pause() {
	if b.instance.Over() || b.instance.Paused() {
		return
	}
	w, instance := b.world, b.instance
	lasts := 10 * time.Millisecond << b.random.IntN(12)
	lasts += time.Duration(b.random.Int64N(int64(lasts)/2 + 1))
	if !w.plan.Strike(fault.Pause, fmt.Sprintf("%s, for %v", b.name, lasts.Round(time.Millisecond))) {
		return
	}
	w.trace.Event(b.name, "paused", "for %v", lasts)
	w.scheduler.Pause(instance)
	w.scheduler.At(b.scope, lasts, func() {
		if instance.Over() || !instance.Paused() {
			return
		}
		switch {
		case engine.Chance(b.random, 30):
			b.cluster.network.Resend(b.number)
		case engine.Chance(b.random, 60) && w.plan.Strike(fault.TickBurst, b.name):
			b.drift.burst = min(400, int(lasts/(50*time.Millisecond)))
		}
		b.resume()
	})
}

// oversleep pauses a leader until shortly after a successor is elected. It then resumes without
// knowing that it is deposed.
func (c *Cluster) oversleep() {
	b := c.brokers[c.leading()]
	if b.instance.Over() || b.instance.Paused() || !c.world.plan.Strike(fault.Oversleep, b.name) {
		return
	}
	w, instance := c.world, b.instance
	w.trace.Event(b.name, "paused", "while it is a leader")
	w.scheduler.Pause(instance)
	c.awaitSuccessor(b.number, func() {
		longer := time.Duration(b.random.Int64N(int64(1500 * time.Millisecond)))
		w.scheduler.At(b.scope, longer, func() {
			if !instance.Over() && instance.Paused() {
				c.network.Resend(b.number)
				b.resume()
			}
		})
	})
}

// resume resumes a paused broker.
func (b *Broker) resume() {
	b.world.trace.Event(b.name, "resumed", "")
	b.world.scheduler.Resume(b.instance)
	b.cluster.network.DialAll(b.number)
}

// missetClock skews, shifts or corrects the broker's clock.
func (b *Broker) missetClock() {
	w := b.world
	switch b.random.IntN(4) {
	case 0:
		if pace := engine.Between(b.random, 85, 115); w.plan.Strike(fault.ClockSkew, fmt.Sprintf(
			"%s, timer durations scaled to %d %%", b.name, pace)) {
			b.drift.pace = pace
		}
	case 1:
		jump := time.Duration(b.random.Int64N(int64(2*time.Hour))) - time.Hour
		if w.plan.Strike(fault.ClockJump, fmt.Sprintf("%s, by %v", b.name, jump.Round(time.Millisecond))) {
			b.setClock(b.drift.ahead + jump)
		}
	case 2:
		b.aheadForAMoment()
	default:
		b.drift.pace = 100
		b.setClock(0)
	}
	w.trace.Event(b.name, "clock", "%v ahead, timer durations scaled to %d %%", b.drift.ahead, b.drift.pace)
}

// aheadForAMoment sets the broker's clock ahead by up to a month, and corrects it soon after.
func (b *Broker) aheadForAMoment() {
	ahead := time.Duration(b.random.Int64N(int64(30 * 24 * time.Hour)))
	lasts := time.Duration(b.random.Int64N(int64(2 * time.Second)))
	if b.world.plan.Strike(fault.ClockAhead, fmt.Sprintf("%s, by %v, for %v", b.name, ahead.Round(time.Second), lasts.Round(time.Millisecond))) {
		b.setClock(ahead)
		b.world.scheduler.At(b.scope, lasts, func() { b.setClock(0) })
	}
}

// panicSoon makes the next partition that handles a tick panic. In a run with idle spells, so does the
// next one that takes a turn in its sleep.
func (b *Broker) panicSoon() {
	b.drift.panicsAsleep = b.world.idle != nil
	b.drift.panics = func() bool {
		if !b.world.plan.Strike(fault.ActorPanic, b.name) {
			return false
		}
		b.world.trace.Event(b.name, "panics", "while a partition handles a timer tick")
		return true
	}
}

// mayPanicAsleep is called at the end of a replica's turn.
func (b *Broker) mayPanicAsleep(r *replica.Replica) {
	if !b.drift.panicsAsleep || !r.Sleep().Status().Asleep {
		return
	}
	if b.drift.panicsAsleep = false; b.world.plan.Strike(fault.ActorPanic, b.name) {
		b.world.trace.Event(b.name, "panics", "while a partition sleeps")
		b.instance.NotePanic()
		panic(errInjected)
	}
}

// blackout cuts the power of all brokers at once.
func (c *Cluster) blackout() {
	if !c.world.plan.Strike(fault.Blackout, "all brokers") {
		return
	}
	c.world.trace.Event("cluster", "blackout", "all brokers lose power")
	for _, b := range c.brokers {
		b.losePower("on all brokers")
	}
	c.missetAllClocks()
}

// roll restarts the brokers gracefully, each once the previous one is back.
func (c *Cluster) roll() {
	order := c.random.Perm(len(c.brokers))
	if !c.world.plan.Strike(fault.Rolling, "all brokers") {
		return
	}
	c.world.trace.Event("cluster", "rolling restart", "")
	var next func(i int)
	next = func(i int) {
		if i == len(order) || !c.world.injecting {
			return
		}
		b := c.brokers[order[i]]
		if b.absent {
			next(i + 1)
			return
		}
		instance := b.instance
		if b.Up() && !instance.Paused() {
			b.stop()
		}
		var wait func()
		wait = func() {
			if b.Up() && b.instance != instance {
				next(i + 1)
			} else if c.world.injecting {
				c.world.scheduler.At(c.scope, 200*time.Millisecond, wait)
			}
		}
		c.world.scheduler.At(c.scope, 200*time.Millisecond, wait)
	}
	next(0)
}

// Heal ends the broker's faults. It crashes the broker once more in half of the runs, and always if
// its register rejects writes, for which the broker asks its operator for a restart.
func (b *Broker) Heal() {
	b.free = disk.Capacity
	b.speedUp()
	b.setClock(0)
	b.drift = Drift{pace: 100}
	if b.instance.Paused() {
		b.world.trace.Record(timeline.Event{Kind: timeline.KindResume, Source: b.name, What: "resumed"})
		b.world.scheduler.Resume(b.instance)
	}
	if b.staysDown && b.instance.Over() && !b.absent {
		b.Start()
	}
	b.staysDown = false
	if again := engine.Chance(b.random, 50); b.drive.Rejecting() || again && !b.instance.Over() && b.world.plan.Strike(fault.Crash, b.name) {
		b.die("for the last time in this run")
	}
}
