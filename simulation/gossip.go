package simulation

import (
	"fmt"
	"math/rand/v2"
	"time"

	"troupe/membership"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// Gossip simulates serf's membership updates, which are late and sometimes wrong.
type Gossip struct {
	cluster *Cluster
	random  *rand.Rand
	scope   *engine.Life // owns the scheduled gossip faults
	feeds   []*feed
}

// feed is one broker's view of the membership. It implements membership.Feed.
type feed struct {
	view  *membership.View
	known map[id.Node]membership.Member
	// frozen stops updates to the view.
	frozen bool
}

// View returns the newest view.
func (f *feed) View() *membership.View { return f.view }

func newGossip(c *Cluster) *Gossip {
	g := &Gossip{cluster: c, random: c.world.streams.Named("gossip"), scope: &engine.Life{}}
	for range c.world.options.Nodes {
		f := &feed{known: map[id.Node]membership.Member{}}
		f.publish()
		g.feeds = append(g.feeds, f)
	}
	return g
}

// publish builds a new view from the known members.
func (f *feed) publish() {
	members := make([]membership.Member, 0, len(f.known))
	for _, m := range f.known { // in any order: a view is sorted
		members = append(members, m)
	}
	version := uint64(1)
	if f.view != nil {
		version = f.view.Version() + 1
	}
	f.view = membership.NewView(version, members)
}

// update applies an update about a member. Updates from an earlier incarnation are ignored.
func (f *feed) update(m membership.Member) {
	if known, ok := f.known[m.Node]; ok && (known.Incarnation > m.Incarnation || known == m) {
		return
	}
	f.known[m.Node] = m
	if !f.frozen {
		f.publish()
	}
}

func (b *Broker) member(alive bool) membership.Member {
	return membership.Member{
		Node: b.identity, Incarnation: uint64(b.starts), Gateway: b.gateway(), Peer: b.name + ":2", Version: "simulated", Alive: alive,
		Level: b.maxLevel, Rack: b.rack(),
	}
}

// joined announces a broker that has started. It first knows only itself, and learns of the others
// later.
func (g *Gossip) joined(b *Broker) {
	f := g.feeds[b.number]
	clear(f.known)
	f.update(b.member(true))
	for _, other := range g.cluster.brokers {
		if other != b && !other.absent {
			g.notify(other, b.member(true))
			g.later(b, func() { f.update(other.member(!other.instance.Over())) })
		}
	}
}

// left announces a broker that has died or stopped.
func (g *Gossip) left(b *Broker) {
	for _, other := range g.cluster.brokers {
		if other != b {
			g.notify(other, b.member(false))
		}
	}
}

// notify delivers an update to b after a delay.
func (g *Gossip) notify(b *Broker, m membership.Member) {
	g.later(b, func() { g.feeds[b.number].update(m) })
}

// later calls f after a gossip delay, which is usually under a second but sometimes much longer.
func (g *Gossip) later(b *Broker, f func()) {
	wait := time.Duration(g.random.Int64N(int64(time.Second)))
	if g.cluster.world.injecting && engine.Chance(g.random, 5) {
		if late := time.Duration(g.random.Int64N(int64(15 * time.Second))); g.cluster.world.plan.Strike(fault.LateView, b.name) {
			wait = late
		}
	}
	g.cluster.world.scheduler.At(b.instance, wait, f)
}

// injectFault makes one broker's view of another wrong for a while.
func (g *Gossip) injectFault() {
	w := g.cluster.world
	i, j := g.cluster.network.Pair()
	f, about := g.feeds[i], g.cluster.brokers[j]
	if g.cluster.brokers[i].instance.Over() || about.instance.Over() {
		return
	}
	wrong := func() { f.update(about.member(false)) }
	right := func() { f.update(about.member(!about.instance.Over())) }
	lasts := time.Duration(g.random.Int64N(int64(4 * time.Second)))
	switch where := fmt.Sprintf("%s's view of %s, for %v", engine.BrokerName(i), engine.BrokerName(j), lasts.Round(time.Millisecond)); g.random.IntN(3) {
	case 0:
		if !w.plan.Strike(fault.FalseDeath, where) {
			return
		}
		w.trace.Event("gossip", "presumed dead", "%s considers %s dead for %v",
			engine.BrokerName(i), engine.BrokerName(j), lasts)
		wrong()
		w.scheduler.At(g.scope, lasts, right)
	case 1:
		times := engine.Between(g.random, 2, 6)
		if !w.plan.Strike(fault.Flap, where) {
			return
		}
		w.trace.Event("gossip", "flap", "%s sees %s repeatedly go down and come back", engine.BrokerName(i), engine.BrokerName(j))
		for n := range times {
			w.scheduler.At(g.scope, time.Duration(2*n)*lasts/10, wrong)
			w.scheduler.At(g.scope, time.Duration(2*n+1)*lasts/10, right)
		}
	default:
		if !w.plan.Strike(fault.StaleView, where) {
			return
		}
		w.trace.Event("gossip", "stale view", "on %s, for %v", engine.BrokerName(i), lasts)
		f.frozen = true
		w.scheduler.At(g.scope, lasts, func() { f.frozen = false; f.publish() })
	}
}

// heal ends all gossip faults and sends every broker the true membership.
func (g *Gossip) heal() {
	g.scope.End()
	g.scope = &engine.Life{}
	for i, f := range g.feeds {
		f.frozen = false
		f.publish()
		for _, about := range g.cluster.present() {
			g.notify(g.cluster.brokers[i], about.member(!about.instance.Over()))
		}
	}
}
