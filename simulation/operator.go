package simulation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Operator changes under load where replicas live and who is in the cluster: it has brokers join that were not there, assigns
// partitions to others by hand, drains brokers and fills them again, and has them leave for ever. Often whoever leads
// something dies while things move.
type Operator struct {
	world  *World
	random *rand.Rand
	drains []*drainTask // begun and not done
}

func newOperator(w *World) *Operator { return &Operator{world: w, random: w.streams.Named("operator")} }

// act does one of these things, once the cluster and its topics are there.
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
		o.decommission(o.anyone())
	default:
		o.join()
	}
}

// settled tells that nothing begun is unfinished, but for what waits for replicas to be mended, or for more brokers.
func (o *Operator) settled() bool {
	return len(o.drains) == 0 || slices.ContainsFunc(o.world.livingPartitions(), func(p id.Partition) bool {
		return o.world.damageMap.sick(p) > 0 || len(o.assignment(p).Replicas) > o.takers()
	})
}

// takers counts the brokers that are there and take replicas.
func (o *Operator) takers() (n int) {
	s := o.catalog()
	for _, b := range o.world.cluster.present() {
		if s != nil && s.Nodes[b.identity] != nil && s.Nodes[b.identity].State == catalog.Active {
			n++
		}
	}
	return n
}

// describe says for a report what is not finished.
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
		if b.absent && o.world.plan.strike(FaultJoin, b.name) {
			b.join()
			return
		}
	}
}

// move assigns a partition to other brokers.
func (o *Operator) move() {
	living, present := o.world.livingPartitions(), o.world.cluster.present()
	p := living[o.random.IntN(len(living))]
	var names []string
	var nodes []id.Node
	for _, i := range o.random.Perm(len(present))[:o.replicas(p, len(present))] {
		names, nodes = append(names, present[i].name), append(nodes, present[i].identity)
	}
	restless := chance(o.random, 40)
	fewer := len(nodes) < len(o.assignment(p).Replicas)
	if fewer && o.world.damageMap.sick(p) > 0 {
		return // what is left might be what is damaged
	}
	if p == catalog.Partition() || !o.world.plan.strike(FaultMove, fmt.Sprintf("%v to %s", p, strings.Join(names, " "))) {
		return
	}
	o.world.trace.event("operator", "move", "%v to %s", p, strings.Join(names, " "))
	o.assign(p, nodes, func(error) {})
	o.disturb(restless)
}

// assign asks some broker to have a partition live on these nodes. The answer may never come.
func (o *Operator) assign(p id.Partition, nodes []id.Node, done func(error)) {
	if len(nodes) < len(o.assignment(p).Replicas) {
		o.world.replicas.narrowed(p, len(nodes))
	}
	if b := o.contact(); b != nil {
		b.node.Router().Assign(catalog.Assign{Partition: p, Nodes: nodes, If: catalog.AnyVersion}, func(t *catalog.Topic, err error) {
			if err == nil {
				o.follow(p, t.Partitions[p.Number].Version)
			}
			done(err)
		})
	}
}

// follow looks until a partition is where an assignment wanted it, for as long as there is load.
func (o *Operator) follow(p id.Partition, version id.Offset) {
	if !o.world.load {
		return
	}
	if a := o.assignment(p); a.Settled >= version {
		o.world.trace.event("operator", "moved", "%v", p)
		o.world.marks.count(MarkMoved)
		return
	}
	o.world.scheduler.At(o.world.cluster.own, lookEvery, func() { o.follow(p, version) })
}

// moving tells whether a partition is on the move.
func (o *Operator) moving(p id.Partition) bool { return o.assignment(p).Moving() }

// replicas draws how many replicas a partition gets: mostly as many as it has.
func (o *Operator) replicas(p id.Partition, brokers int) int {
	most := mostReplicas(brokers)
	if has := len(o.assignment(p).Replicas); has > 0 && chance(o.random, 85) {
		return min(has, most)
	}
	return min(1+2*o.random.IntN(3), most)
}

// assignment is a partition's by the newest catalog; none where that is not known.
func (o *Operator) assignment(p id.Partition) (a catalog.Assignment) {
	if s := o.catalog(); s != nil {
		a, _ = s.Assignment(p)
	}
	return a
}

// drain empties a broker, and takes that back after a while.
func (o *Operator) drain() {
	b, lasts, restless := o.anyone(), time.Duration(o.random.Int64N(int64(8*time.Second))), chance(o.random, 40)
	if b.absent || !o.world.plan.strike(FaultDrain, fmt.Sprintf("%s, for %v", b.name, lasts.Round(time.Millisecond))) {
		return
	}
	o.start(&drainTask{node: b.identity, until: o.world.scheduler.Now() + lasts})
	o.disturb(restless)
}

// decommission has a broker leave for ever, as soon as nothing needs it. Its machine comes back as another.
func (o *Operator) decommission(b *Broker) {
	restless := chance(o.random, 40)
	if b.absent || !o.world.plan.strike(FaultDecommission, b.name) {
		return
	}
	o.start(&drainTask{node: b.identity})
	o.disturb(restless)
}

// writeOff has a broker leave whose disk and name are lost.
func (o *Operator) writeOff(b *Broker, lost id.Node) {
	if chance(o.random, 50) && o.world.plan.strike(FaultDecommission, b.name+" (its former node ID)") {
		o.start(&drainTask{node: lost})
	}
}

// disturb has a broker that leads something die soon.
func (o *Operator) disturb(restless bool) {
	if restless {
		c := o.world.cluster
		c.brokers[c.leading()].crashWithin(400 * time.Millisecond)
	}
}

// anyone draws a broker.
func (o *Operator) anyone() *Broker {
	return o.world.cluster.brokers[o.random.IntN(len(o.world.cluster.brokers))]
}

// contact draws a broker that takes commands; nil: there is none.
func (o *Operator) contact() *Broker {
	up := slices.DeleteFunc(slices.Clone(o.world.cluster.brokers), func(b *Broker) bool { return !b.Up() })
	if len(up) == 0 {
		return nil
	}
	return up[o.random.IntN(len(up))]
}

// catalog is the newest that some broker shows that is up; nil: there is none.
func (o *Operator) catalog() *catalog.State { return o.newestCatalog((*Broker).Up) }

// newestCatalog is the newest one that some of the given brokers shows; nil: there is none.
func (o *Operator) newestCatalog(given func(*Broker) bool) (newest *catalog.State) {
	for _, b := range o.world.cluster.brokers {
		if !given(b) {
			continue
		}
		if s := b.node.Router().Catalog(); s != nil && (newest == nil || s.Version > newest.Version) {
			newest = s
		}
	}
	return newest
}
