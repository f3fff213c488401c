package simulation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// slowness holds a broker's lasting faults. They outlast its restarts.
type slowness struct {
	disk    time.Duration // added to each storage job
	process time.Duration // see engine.Life.SetThrottle
}

// drawDegradeEvery draws Options.DegradeEvery.
func drawDegradeEvery(r *rand.Rand) time.Duration {
	if !engine.Chance(r, 30) {
		return 0
	}
	return time.Duration(engine.Between(r, 2000, 8000)) * time.Millisecond
}

// drawLeaderDelay draws Options.LeaderDelay.
func drawLeaderDelay(r *rand.Rand) time.Duration {
	if !engine.Chance(r, 20) {
		return 0
	}
	return time.Duration(engine.Between(r, 1, 40)) * time.Second
}

// demoteAfter returns both actors.Limits.DemoteAfter and PromoteAfter. With the defaults, a run of the
// usual length would hardly ever demote a broker.
func (o *Options) demoteAfter() time.Duration {
	if o.DegradeEvery == 0 {
		return 0
	}
	return time.Second
}

// slowDown starts a lasting fault of a broker's disk, links or process. A delay of 0 ends it.
func (b *Broker) slowDown(kind Fault, delay time.Duration) {
	var before time.Duration
	switch kind {
	case fault.DegradedLink:
		before = b.cluster.network.Delay(b.number)
		b.cluster.network.SetDelay(b.number, delay)
	case fault.DegradedProcess:
		before, b.slow.process = b.slow.process, delay
	default:
		before, b.slow.disk = b.slow.disk, delay
	}
	if delay > 0 {
		b.world.trace.Event(b.name, "slow", "%v, by %v", kind, delay)
	} else if before > 0 {
		b.world.trace.Event(b.name, "healed", "%v", kind)
	}
	b.instance.SetThrottle(b.slow.process)
}

// speedUp ends all of a broker's lasting faults.
func (b *Broker) speedUp() {
	for kind := fault.DegradedDisk; kind <= fault.DegradedProcess; kind++ {
		b.slowDown(kind, 0)
	}
}

// degrade injects one fault that should move leadership away from a running broker.
func (c *Cluster) degrade() {
	w, b := c.world, c.any()
	kind := Fault(engine.Between(c.random, int(fault.DegradedDisk), int(fault.Demotion)))
	delay := time.Duration(engine.Between(c.random, 40, 300)) * time.Millisecond
	lasts := time.Duration(engine.Between(c.random, 3, 15)) * time.Second
	if b.absent || !w.plan.Strike(kind, fmt.Sprintf("%s, for %v", b.name, lasts)) {
		return
	}
	switch n := c.network; kind {
	case fault.CutLink:
		other := (b.number + engine.Between(c.random, 1, len(c.brokers)-1)) % len(c.brokers)
		n.CutLink(b.number, other, lasts)
	case fault.Demotion:
		w.operator.demote(b, true, func(error) {})
		w.scheduler.At(n.Faults(), lasts, func() { w.operator.demote(b, false, func(error) {}) }) // unless the faults end first
	default:
		b.slowDown(kind, delay)
		w.scheduler.At(n.Faults(), lasts, func() { b.slowDown(kind, 0) })
	}
}

// demote asks a random broker to demote or promote b. The response may never come.
func (o *Operator) demote(b *Broker, on bool, done func(error)) {
	if contact := o.contact(); contact != nil {
		o.world.trace.Event("operator", "demote", "%s: %v", b.name, on)
		contact.router().Demote(catalog.Demote{Node: b.identity, On: on}, done)
	}
}

// demotedLeadNothing reports whether the brokers that the operator has demoted lead only partitions that
// have no other reachable voter, or are damaged.
func (w *World) demotedLeadNothing() bool {
	s := w.operator.catalog()
	demoted := func(b *Broker) bool {
		return s != nil && s.Nodes[b.identity] != nil && s.Nodes[b.identity].Demotion.Cause == partitions.DemotedByOperator
	}
	fit := func(v partitions.Placed) bool {
		return slices.ContainsFunc(w.cluster.brokers, func(b *Broker) bool {
			return b.identity == v.Node && !b.dark && !demoted(b)
		})
	}
	for _, p := range w.livePartitions() {
		b, _ := w.cluster.leads(p)
		if b != nil && demoted(b) && w.damageMap.unhealthy(p) == 0 && slices.ContainsFunc(w.cluster.voters(p), fit) {
			return false
		}
	}
	return true
}
