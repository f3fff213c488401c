package simulation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// Operator changes placements and cluster membership under load. It adds brokers, reassigns
// partitions, drains brokers temporarily and decommissions them. It often crashes a leader while
// replicas move.
type Operator struct {
	world  *World
	random *rand.Rand
	drains []*drainTask // in progress
}

func newOperator(w *World) *Operator { return &Operator{world: w, random: w.streams.Named("operator")} }

// act performs one random operation while the load is running.
func (o *Operator) act() {
	if !o.world.load {
		return
	}
	switch draw := o.random.IntN(100); {
	case draw < 40:
		o.move()
	case draw < 55:
		o.drain()
	case draw < 85:
		o.decommission(o.randomBroker())
	default:
		o.join()
	}
}

// settled reports whether all drains are finished, or may be waiting for a repair or for more
// brokers.
func (o *Operator) settled() bool {
	return len(o.drains) == 0 || slices.ContainsFunc(o.world.livePartitions(), func(p id.Partition) bool {
		return o.world.damageMap.unhealthy(p) > 0 || len(o.assignment(p).Replicas) > o.activeBrokers()
	})
}

// activeBrokers counts the present brokers that accept replicas.
func (o *Operator) activeBrokers() (n int) {
	s := o.catalog()
	for _, b := range o.world.cluster.present() {
		if s != nil && s.Nodes[b.identity] != nil && s.Nodes[b.identity].State == catalog.Active {
			n++
		}
	}
	return n
}

// describe returns the unfinished drains for a violation report.
func (o *Operator) describe() (s string) {
	for _, t := range o.drains {
		s += fmt.Sprintf("; broker %v: %s in progress", t.node, t.purpose())
	}
	if state := o.catalog(); len(o.drains) > 0 && state != nil {
		s += fmt.Sprintf("; catalog at version %d:", state.Version)
		for _, n := range state.NodeIDs() {
			s += fmt.Sprintf(" %v is %v", n, state.Nodes[n].State)
		}
		for t, topic := range state.Topics.All() {
			for n, a := range topic.Partitions {
				s += fmt.Sprintf(", %v/%d has replicas %v (leaving: %v, moving: %v)", t, n, a.Replicas, a.Leaving,
					a.Moving())
			}
		}
	}
	return s
}

// join starts a broker that is not in the cluster yet.
func (o *Operator) join() {
	for _, b := range o.world.cluster.brokers {
		if b.absent && o.world.plan.Strike(fault.Join, b.name) {
			b.join()
			return
		}
	}
}

// move assigns a partition to other brokers.
func (o *Operator) move() {
	live, present := o.world.livePartitions(), o.world.cluster.present()
	p := live[o.random.IntN(len(live))]
	var names []string
	var nodes []id.Node
	for _, i := range o.random.Perm(len(present))[:o.replicas(p, len(present))] {
		names, nodes = append(names, present[i].name), append(nodes, present[i].identity)
	}
	crash := engine.Chance(o.random, 40)
	if p == catalog.Partition() || !o.world.plan.Strike(fault.Move, fmt.Sprintf("%v to %s", p, strings.Join(names, " "))) {
		return
	}
	o.world.trace.Event("operator", "move", "%v to %s", p, strings.Join(names, " "))
	o.assign(p, nodes, func(error) {})
	o.disturb(crash)
}

// assign asks a random broker to reassign a partition to nodes. The response may never come.
func (o *Operator) assign(p id.Partition, nodes []id.Node, done func(error)) {
	if len(nodes) < len(o.assignment(p).Replicas) {
		o.world.replicas.recordReplicationFactor(p, len(nodes))
	}
	if b := o.contact(); b != nil {
		b.router().Assign(catalog.Assign{Partition: p, Nodes: nodes, If: catalog.AnyVersion}, func(t *catalog.Topic, err error) {
			if err == nil {
				o.follow(p, t.Partitions[p.Number].Version)
			}
			done(err)
		})
	}
}

// rebuild replaces the replicas whose base checkpoint is damaged, as the manual says. They serve, but
// never delete old data.
func (o *Operator) rebuild() {
	for _, p := range o.world.livePartitions() {
		a := o.assignment(p)
		command := catalog.Assign{Partition: p, If: a.Version, Pinned: a.Pinned}
		for _, r := range a.Replicas {
			command.Nodes = append(command.Nodes, r.Node)
			if h := o.world.damageMap.byReplica[r.Replica]; h != nil && h.unhealthy && h.baseless {
				command.Replace = append(command.Replace, r.Replica)
			}
		}
		if len(command.Replace) == 0 || 2*o.world.damageMap.unhealthy(p) >= len(a.Replicas) || a.Moving() {
			continue
		}
		if b := o.contact(); b != nil {
			o.world.trace.Event("operator", "rebuild", "replicas %v of %v", command.Replace, p)
			b.router().Assign(command, func(*catalog.Topic, error) {})
		}
	}
}

// follow polls until a reassignment has completed or the load ends.
func (o *Operator) follow(p id.Partition, version id.Offset) {
	if !o.world.load {
		return
	}
	if a := o.assignment(p); a.Settled >= version {
		o.world.trace.Event("operator", "moved", "%v", p)
		o.world.marks.count(MarkMoved)
		return
	}
	o.world.scheduler.At(o.world.cluster.scope, pollInterval, func() { o.follow(p, version) })
}

// moving reports whether a partition is being reassigned.
func (o *Operator) moving(p id.Partition) bool { return o.assignment(p).Moving() }

// replicas draws a partition's new replication factor, which is usually the current one.
func (o *Operator) replicas(p id.Partition, brokers int) int {
	limit := maxReplicas(brokers)
	if has := len(o.assignment(p).Replicas); has > 0 && engine.Chance(o.random, 85) {
		return min(has, limit)
	}
	return min(1+2*o.random.IntN(3), limit)
}

// assignment returns a partition's assignment in the newest catalog, or the zero value.
func (o *Operator) assignment(p id.Partition) (a catalog.Assignment) {
	if s := o.catalog(); s != nil {
		a, _ = s.Assignment(p)
	}
	return a
}

// drain drains a broker, and undoes that after a while.
func (o *Operator) drain() {
	b, lasts, crash := o.randomBroker(), time.Duration(o.random.Int64N(int64(8*time.Second))), engine.Chance(o.random, 40)
	if b.absent || !o.world.plan.Strike(fault.Drain, fmt.Sprintf("%s, for %v", b.name, lasts.Round(time.Millisecond))) {
		return
	}
	o.start(&drainTask{node: b.identity, until: o.world.scheduler.Now() + lasts})
	o.disturb(crash)
}

// decommission removes a broker permanently once it holds no replicas. Its machine returns as a new
// broker.
func (o *Operator) decommission(b *Broker) {
	crash := engine.Chance(o.random, 40)
	if b.absent || !o.world.plan.Strike(fault.Decommission, b.name) {
		return
	}
	o.start(&drainTask{node: b.identity})
	o.disturb(crash)
}

// writeOff sometimes decommissions the former node ID of a broker that lost its disk.
func (o *Operator) writeOff(b *Broker, lost id.Node) {
	if engine.Chance(o.random, 50) && o.world.plan.Strike(fault.Decommission, b.name+" (its former node ID)") {
		o.start(&drainTask{node: lost})
	}
}

// disturb crashes a leader soon if crash is set.
func (o *Operator) disturb(crash bool) {
	if crash {
		c := o.world.cluster
		c.brokers[c.leading()].crashWithin(400 * time.Millisecond)
	}
}

// randomBroker returns a random broker.
func (o *Operator) randomBroker() *Broker {
	return o.world.cluster.brokers[o.random.IntN(len(o.world.cluster.brokers))]
}

// contact returns a random broker that is up, or nil.
func (o *Operator) contact() *Broker {
	up := slices.DeleteFunc(slices.Clone(o.world.cluster.brokers), func(b *Broker) bool { return !b.Up() })
	if len(up) == 0 {
		return nil
	}
	return up[o.random.IntN(len(up))]
}

// catalog returns the newest catalog of any broker that is up, or nil.
func (o *Operator) catalog() *catalog.State { return o.newestCatalog((*Broker).Up) }

// newestCatalog returns the newest catalog among the brokers that match a filter, or nil.
func (o *Operator) newestCatalog(include func(*Broker) bool) (newest *catalog.State) {
	for _, b := range o.world.cluster.brokers {
		if !include(b) {
			continue
		}
		if s := b.node.Router().Catalog(); s != nil && (newest == nil || s.Version > newest.Version) {
			newest = s
		}
	}
	return newest
}
