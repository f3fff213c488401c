package actors

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/tiering"
	"troupe/partitions"
)

// IsTick reports whether a message is a replica's tick. Simulations use it to inject failures into
// ticks.
func IsTick(message any) bool {
	_, is := message.(tick)
	return is
}

// ticker is the actor that ticks every replica from one timer per broker. An idle partition costs a
// few atomic loads per tick.
type ticker struct {
	*shared
	routing       *routingTable
	status        *statusBroadcast
	monitor       peerMonitor
	caches        tailCaches
	pressure      tiering.Pressure
	cancel        func()
	sinceRetained int           // ticks since the last retain
	sinceTended   int           // ticks since the last tendQueues
	sinceLimits   int           // ticks since the last summarizeLimits
	sinceJournal  int           // ticks since the last tickJournal
	last          time.Duration // the monotonic time of the last tick
	timeAhead     bool          // the last checkTimes found a partition with a time in the future
}

// nextTick is the ticker's own timer.
type nextTick struct{ unlogged }

// Receive handles the timer.
func (t *ticker) Receive(c actor.Context) {
	defer t.RecoverPanic("ticker", func(error) {})
	switch c.Message().(type) {
	case *actor.Started:
		t.cancel = t.sendAfter(tickTime, c.Self(), nextTick{})
	case nextTick:
		t.cancel = t.sendAfter(tickTime, c.Self(), nextTick{})
		t.tick()
	case *actor.Stopping:
		t.cancel()
	}
}

// replicaTicks returns how many ticks the replicas get now. Ticks that a stall has swallowed are normally
// dropped, so that overload causes no elections. A demoted broker makes up for a few, because it would
// otherwise notice a leader's failure many seconds late, and withhold its votes until then.
func (t *ticker) replicaTicks() int {
	before := t.last
	t.last = t.seams.Clock.Now().Elapsed
	if t.demoted(t.node) == partitions.NotDemoted {
		return 1
	}
	return min(max(int((t.last-before)/tickTime), 1), 2*partitions.HeartbeatTicks)
}

// tick runs the broker's periodic work, and ticks every replica and sender that needs it.
func (t *ticker) tick() {
	if read, withheld := t.catchUp.Tick(t.roundTrip); read > 0 || withheld > 0 {
		t.meter.CaughtUp(read, withheld)
	}
	t.compactions.tick()
	t.checkpoints.tick(t.compactions.recent.Load() > 0)
	t.sinceJournal = (t.sinceJournal + 1) % journalTicks
	if t.sinceJournal == 0 {
		t.tickJournal()
	}
	if t.catchUp.HasWrites() {
		t.openings.Resize(t.limits.OpeningsBeside)
		t.openings.Pace(t.limits.OpeningsASecond)
		t.creations.Pace(t.limits.BirthsASecond)
		t.removals.Pace(t.limits.RemovalsASecond)
	} else {
		t.openings.Resize(t.limits.Openings)
		t.openings.Pace(0)
		t.creations.Pace(0)
		t.removals.Pace(0)
	}
	t.sinceRetained = (t.sinceRetained + 1) % t.limits.RetainEvery
	if t.sinceRetained == 0 || t.clocks.verdict.Load() == nil {
		t.compareClocks()
	}
	t.sinceTended = (t.sinceTended + 1) % tendTicks
	all, cached := t.routing.published.Load().addresses(), int64(0)
	if t.sinceRetained == 0 {
		t.checkBacklogs(all)
	}
	ticks := t.replicaTicks()
	for _, a := range all {
		cached += a.cached.Load()
		for range ticks {
			if a.ticking.Load() && !a.deferred.add() {
				t.send(a.pid, tick{})
			}
		}
		if t.sinceRetained == 0 && a.retains.Load() && a.leads.Load() != 0 {
			t.send(a.pid, retain{})
		}
		if t.sinceTended == 0 && a.hasQueues.Load() {
			t.send(a.pid, tendQueues{})
		}
	}
	if t.sinceRetained == 0 {
		t.checkTimes(all)
		t.expireProducers(all)
	}
	t.caches.shrink(all, cached)
	t.ahead.tick()
	t.tierCache.Tick(t.seams.Clock.Now().Elapsed)
	t.indexNext(all)
	t.sinceLimits = (t.sinceLimits + 1) % limitUsageTicks
	if t.sinceLimits == 0 {
		t.summarizeLimits(t.routing)
	}
	t.status.tick()
	t.monitor.tick()
	for _, p := range t.peers.all() {
		p.load.tick()
		if p.busy.Load() {
			t.send(p.pid, flush{})
		}
	}
}
