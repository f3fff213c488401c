package simulation

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/internal/network"
)

// Cluster holds all brokers of a run and schedules their faults.
type Cluster struct {
	world  *World
	random *rand.Rand
	// scope owns the scheduled faults. It lasts as long as the run.
	scope   *engine.Life
	system  *actor.ActorSystem
	brokers []*Broker // never empty
	network *network.Network
	gossip  *Gossip
	renewed int  // the number of node IDs given to machines that came back with an empty disk
	swept   int  // the number of broker starts at the last sweepActors
	founded bool // set once any broker has become ready

	smallDisks map[int]int64 // the bytes of logs that fit on a disk, by the broker's number
}

// The cluster ID, and the node ID of the first broker. The other brokers' IDs are consecutive.
const (
	simulatedCluster id.Cluster = 0xC0FFEE
	firstNode        id.Node    = 0xA11CE
)

func newCluster(w *World) *Cluster {
	c := &Cluster{world: w, random: w.streams.Named("cluster"), scope: &engine.Life{}, smallDisks: map[int]int64{}}
	c.system = actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }))
	c.network = network.New(w.options.Nodes, w.scheduler, w.streams.Named("network"), w.trace, w.plan, w.options.Weather,
		func() bool { return w.injecting })
	c.gossip = newGossip(c)
	for i := range w.options.Nodes {
		c.brokers = append(c.brokers, newBroker(c, i))
		c.brokers[i].absent = i >= w.options.Nodes-w.options.Late
	}
	for _, i := range w.options.Earlier {
		if !c.brokers[i].absent { // a broker that joins later runs the current version
			c.brokers[i].maxLevel = w.options.EarlierLevel
		}
	}
	return c
}

// Start starts all brokers except those that join later.
func (c *Cluster) Start() {
	for _, b := range c.present() {
		b.Start()
	}
}

// present returns the brokers that have joined the cluster, whether up or down.
func (c *Cluster) present() []*Broker {
	return slices.DeleteFunc(slices.Clone(c.brokers), func(b *Broker) bool { return b.absent })
}

// close releases the resources of the brokers' disks at the end of the run.
func (c *Cluster) close() {
	for _, b := range c.brokers {
		b.drive.Close()
	}
}

// Up reports whether every broker that should be running is up.
func (c *Cluster) Up() bool {
	for _, b := range c.present() {
		if !b.dark && !b.Up() {
			return false
		}
	}
	return true
}

// any returns a random broker.
func (c *Cluster) any() *Broker { return c.brokers[c.random.IntN(len(c.brokers))] }

// describe returns the brokers' states for a violation report.
func (c *Cluster) describe() string {
	all := make([]string, len(c.brokers))
	for i, b := range c.brokers {
		all[i] = b.describe()
	}
	return strings.Join(all, "; ")
}

// afterStep checks for violations and crashes after each step.
func (c *Cluster) afterStep() {
	c.world.violate(c.world.trace.Raised())
	c.world.boundSteps(c.world.trace.Steps())
	for _, b := range c.brokers {
		b.afterStep()
	}
	c.world.tiering.afterStep()
	c.world.undeleter.afterStep()
	c.sweepActors()
}

// Trouble schedules recurring faults until the world stops injecting them.
func (c *Cluster) Trouble() {
	o := &c.world.options
	c.repeat(o.CrashEvery, func() {
		b := c.any()
		switch {
		case b.Up() && engine.Chance(c.random, 15):
			if c.world.plan.Strike(fault.Stop, b.name) {
				b.stop()
			}
		default:
			b.crash("at a random moment")
		}
		if engine.Chance(c.random, 25) { // a crash loop
			b.crashWithin(maxDowntime + 200*time.Millisecond)
		}
	})
	c.repeat(o.PauseEvery, func() { c.any().pause() })
	c.repeat(o.ClockEvery, func() { c.any().missetClock() })
	c.repeat(o.PanicEvery, func() { c.any().panicSoon() })
	c.world.store.trouble()
	if len(o.Earlier) > 0 {
		c.repeat(o.UpgradeEvery, func() { c.upgrade(true) })
	}
	if len(c.brokers) > 1 {
		c.repeat(o.PauseEvery, c.oversleep)
		c.repeat(o.RestartEvery, c.blackout)
		c.repeat(o.RestartEvery, c.roll)
		c.repeat(o.WipeEvery, func() { c.wipe(c.any()) })
		c.repeat(o.GossipEvery, c.gossip.injectFault)
		c.repeat(o.ChangeEvery, c.world.operator.act)
		c.network.Trouble(c.repeat, leadersOf(c))
		if o.DegradeEvery > 0 {
			c.repeat(o.DegradeEvery, c.degrade)
		}
		if o.Damage > 0 || o.Journal.Damage > 0 {
			startLastCopies(c.world)
		}
		if o.Journal.Damage > 0 {
			c.repeat(journalLossEvery, c.exposeJournal)
		}
		if o.Compaction {
			c.repeat(absenceEvery, c.keepAway)
		}
	}
	if o.hasSmallDisks() {
		c.shrinkDisks()
	}
	if o.FullEvery > 0 {
		c.repeat(o.FullEvery, func() { c.any().fill() })
	}
	c.repeat(o.CutEvery, func() {
		b := c.any()
		if n := len(b.wires); n > 0 {
			if wire := b.wires[c.random.IntN(n)]; c.world.plan.Strike(fault.CutConnection, b.name) {
				wire.Cut()
			}
		}
	})
}

// leading returns the number of a random broker that leads a partition, or of any broker if there
// is no leader.
func (c *Cluster) leading() int {
	if led := c.world.replicas.led(); len(led) > 0 {
		node := c.world.replicas.nodeOf(led[c.random.IntN(len(led))])
		for _, b := range c.brokers {
			if b.identity == node {
				return b.number
			}
		}
	}
	return c.any().number
}

// awaitSuccessor calls then once another broker takes over one of this broker's partitions, or
// after successorTimeout.
func (c *Cluster) awaitSuccessor(number int, then func()) {
	w, node := c.world, c.brokers[number].identity
	before, until := w.replicas.deposed[node], w.scheduler.Now()+successorTimeout
	var watch func()
	watch = func() {
		if w.replicas.deposed[node] != before || w.scheduler.Now() > until {
			then()
			return
		}
		w.scheduler.At(c.scope, 20*time.Millisecond, watch)
	}
	watch()
}

// successorTimeout is longer than it usually takes to replace an unreachable leader.
const successorTimeout = 4 * time.Second

// Heal ends all ongoing faults.
func (c *Cluster) Heal() {
	c.network.Heal()
	c.gossip.heal()
	clear(c.smallDisks)
	c.world.store.heal()
	for _, b := range c.brokers {
		if !b.dark {
			b.Heal()
		}
	}
}

// repeat calls f at random intervals with the given mean, while faults are being injected.
func (c *Cluster) repeat(mean time.Duration, f func()) {
	c.world.scheduler.At(c.scope, time.Duration(c.random.Int64N(int64(2*mean))), func() {
		if c.world.injecting {
			f()
			c.repeat(mean, f)
		}
	})
}

// leadership is the part of a Cluster that network faults need.
type leadership interface {
	leading() int
	awaitSuccessor(number int, then func())
}

func leadersOf(l leadership) network.Leaders {
	return network.Leaders{Leading: l.leading, AwaitSuccessor: l.awaitSuccessor}
}

// sweepEvery is the number of broker starts between two sweeps of the actor registry.
const sweepEvery = 16

// sweepActors unregisters the actors of earlier broker instances. A crashed instance never stops
// them, so the registry that all brokers share would keep its whole memory.
func (c *Cluster) sweepActors() {
	starts := 0
	for _, b := range c.brokers {
		starts += b.starts
	}
	if starts < c.swept+sweepEvery {
		return
	}
	c.swept = starts
	current := map[string]bool{}
	for _, b := range c.brokers {
		current[fmt.Sprintf("%s-%d", b.name, b.starts)] = true
	}
	for _, bucket := range c.system.ProcessRegistry.LocalPIDs.LocalPIDs {
		var dead []string
		bucket.IterCb(func(name string, _ any) {
			if node, _, _ := strings.Cut(name, "/"); strings.HasPrefix(node, "broker-") && !current[node] {
				dead = append(dead, name)
			}
		})
		for _, name := range dead { // any order: they never run again
			bucket.Remove(name)
		}
	}
}
