package actors

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/queueing"
	"troupe/actors/internal/tiering"
	"troupe/partitions"
	"troupe/partitions/id"
)

// IsTick reports whether a message is a replica's tick. Simulations use it to inject failures into
// ticks.
func IsTick(message any) bool {
	_, is := message.(tick)
	return is
}

// ticker is the actor that ticks every replica from one timer per broker. A tick visits only the
// partitions in the agenda. The others cost a few atomic loads, twice a second.
type ticker struct {
	*shared
	routing       *routingTable
	status        *statusBroadcast
	monitor       peerMonitor
	links         linkWatch
	pacer         tickPacer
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

func newTicker(r *root) *ticker {
	return &ticker{
		shared: r.shared, caches: tailCaches{shared: r.shared}, routing: r.routing, status: newStatusBroadcast(r),
		monitor: peerMonitor{shared: r.shared, routing: r.routing, members: r.members},
		links:   linkWatch{shared: r.shared, routing: r.routing, seen: map[id.Node]linkClass{}},
		pacer:   tickPacer{followed: map[id.Node]time.Duration{}},
	}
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
	case peerCrashed:
		t.links.check()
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
	t.checkpoints.tick(t.compactions.Tick())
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
	t.sinceTended = (t.sinceTended + 1) % queueing.TendTicks
	view := t.routing.published.Load()
	visited := t.tickPartitions(view, t.tickLinks())
	if t.sinceRetained == 0 {
		t.checkBacklogs(view.addresses())
		t.scanPartitions(view)
		t.checkTimes(view.addresses())
		t.expireProducers(view.addresses())
	}
	if t.sinceTended == 0 {
		t.tendQueues(view.addresses())
	}
	t.caches.shrink(view.addresses())
	t.ahead.tick()
	t.tierCache.Tick(t.seams.Clock.Now().Elapsed)
	t.indexNext(visited)
	t.sinceLimits = (t.sinceLimits + 1) % limitUsageTicks
	if t.sinceLimits == 0 {
		t.summarizeLimits(t.routing)
	}
	t.status.tick(visited)
	t.monitor.tick()
	for _, p := range t.peers.all() {
		p.load.tick()
		if p.busy.Load() {
			t.send(p.pid, flush{})
		}
	}
}

// tickLinks sends the beats, and returns how many ticks the replicas get.
func (t *ticker) tickLinks() int {
	before := t.last
	ticks := t.replicaTicks()
	allowed := t.pacer.allows(t.last, t.last-before)
	t.links.tick(ticks, t.pacer.pace)
	if !allowed {
		return 0
	}
	t.pacer.follow(t.peers.all(), t.last)
	return ticks
}

// horizon returns the time before which the next scanPartitions comes.
func (t *ticker) horizon() time.Duration {
	return t.last + time.Duration(t.limits.RetainEvery+1)*tickTime
}

// tickPartitions ticks the partitions in the agenda that need it, and returns all that it has visited.
func (t *ticker) tickPartitions(view *routingView, ticks int) []*address {
	visited, renewed := t.agenda.next(view, t.horizon())
	if renewed {
		t.caches.reset(visited)
	}
	for _, a := range visited {
		t.caches.count(a)
		if s := &a.schedule; s.changed.Load() && s.changed.Swap(false) {
			s.changedAt = t.last
		}
		if renewed {
			a.schedule.tendedAt = 0 // a queue's settings may have changed
		}
		if at := a.sleep.wakeAt.Load(); at != 0 && time.Duration(at) <= t.last && a.sleep.wakeAt.CompareAndSwap(at, 0) {
			t.send(a.pid, tick{})
			continue
		}
		if ticks == 0 || !a.ticking.Load() {
			continue
		}
		if t.pacer.ticked++; t.pacer.holds(a) {
			continue
		}
		for range ticks {
			if !a.deferred.add() {
				t.send(a.pid, tick{})
			}
		}
	}
	return visited
}

// scanPartitions lists the partitions whose deadlines are near, and makes leaders check their retention.
func (t *ticker) scanPartitions(view *routingView) {
	horizon, sleeps := t.horizon(), t.sleeps()
	for _, a := range view.addresses() {
		if a.needsTicker(horizon) {
			t.agenda.add(a)
		}
		t.links.checkStuck(view, a)
		if a.retains.Load() && a.leads.Load() != 0 && (!sleeps || a.schedule.retainDue(t.last)) {
			t.send(a.pid, retain{})
		}
	}
}

func (t *ticker) tendQueues(all []*address) {
	sleeps := t.sleeps()
	for _, a := range all {
		if s := &a.schedule; a.queueState.HasQueues.Load() && (!sleeps || s.choreDue(&s.tendedAt, t.last)) {
			t.send(a.pid, queueing.Tend{})
		}
	}
}
