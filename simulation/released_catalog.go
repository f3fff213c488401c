package simulation

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/oracle"
)

// Some runs start from the catalog that a release below catalog.MinLevel has left. All brokers run the
// current version, and must raise the level under faults before they do anything else.

// topicLevel returns a feature level that the cluster has when a topic is created.
func (w *World) topicLevel(topic string) id.Level {
	if w.options.OldLevel != 0 && strings.HasPrefix(topic, "steady-") {
		return w.options.OldLevel
	}
	return catalog.MinLevel
}

// buildOldCatalog returns a catalog of the old level, with the first brokers and the steady topics.
func (c *Cluster) buildOldCatalog() *catalog.State {
	w, machine := c.world, c.world.replicas.placements.machine
	level, now := w.options.OldLevel, w.scheduler.Time()
	apply := func(command catalog.Command) {
		panicOnError(machine.Apply(machine.State().Version, catalog.Batch(command, now)).(catalog.Result).Err)
	}
	apply(catalog.Bootstrap{Cluster: simulatedCluster, Node: firstNode, At: now})
	var reported id.Level // the first release reports none
	if level > catalog.FirstLevel {
		apply(catalog.Raise{Level: level})
		reported = level
	}
	var nodes []id.Node
	for _, b := range c.present() {
		apply(catalog.Enlist{Node: b.identity, Rack: b.rack(), Level: reported})
		nodes = append(nodes, b.identity)
	}
	apply(catalog.Assign{Partition: catalog.Partition(), Nodes: nodes[:min(3, maxReplicas(len(nodes)))], If: catalog.AnyVersion})
	own, _ := machine.State().Assignment(catalog.Partition())
	apply(catalog.Moved{Partition: catalog.Partition(), Version: own.Version})
	admin := &Admin{world: w, random: c.random}
	for i := range w.options.Topics {
		name, n := "steady-"+strconv.Itoa(i), int32(engine.Between(c.random, 1, w.options.Partitions))
		apply(catalog.CreateTopic{
			Name: id.Topic(name), Partitions: n, Settings: admin.settings(name), Placements: admin.placements(n, admin.replicas()), At: now,
		})
	}
	return machine.State()
}

// storeOldCatalog gives the old catalog to the brokers that have its replicas, as their initial checkpoint.
// One broker may then lose its disk, if that costs no partition its majority. With RoughBirth none does, because
// the other two would too rarely be up together.
func (c *Cluster) storeOldCatalog() {
	w, s := c.world, c.buildOldCatalog()
	own, _ := s.Assignment(catalog.Partition())
	initial, state := replica.Birth(own.Replicas)
	initial.Fold, initial.NextOffset, initial.LogStart, initial.Assignment = s.Snapshot(), s.Version, s.Version, own.Version
	for i, r := range own.Replicas {
		b := c.brokers[i]
		panicOnError(b.openDisk())
		panicOnError(b.drive.Logs().Create(catalog.Partition(), r.Replica, &initial, state))
		b.drive.Close()
		w.replicas.created(catalog.Partition(), r.Replica, r.Node)
	}
	c.founded = true
	c.disturbRaise(2 * time.Second)
	b, lost := c.brokers[c.random.IntN(len(own.Replicas))], map[id.Partition]id.Replica{}
	for t := range s.Topics.Values() {
		for n, a := range t.Partitions {
			i := slices.IndexFunc(a.Replicas, func(p partitions.Placed) bool { return p.Node == b.identity })
			if i >= 0 && len(a.Replicas) == 1 {
				return
			} else if i >= 0 {
				lost[id.Partition{Topic: t.ID, Number: int32(n)}] = a.Replicas[i].Replica
			}
		}
	}
	if was := b.identity; !w.options.RoughBirth && engine.Chance(c.random, 40) && w.plan.Strike(fault.WipedDisk, b.name) {
		c.replace(b, lost)
		w.operator.writeOff(b, was)
	}
}

// disturbedUntil limits disturbRaise, so that the raise must succeed in the end.
const disturbedUntil = 15 * time.Second

// disturbRaise often schedules one fault within a time, unless the catalog is past the raise. It is called at the
// start, for each leader of the catalog and for each proposal of the raise.
func (c *Cluster) disturbRaise(within time.Duration) {
	w := c.world
	raised := w.options.OldLevel == 0 || w.replicas.placements.machine.State().Level >= catalog.MinLevel
	if raised || w.scheduler.Now() > disturbedUntil || !engine.Chance(c.random, 60) {
		return
	}
	faults := []func(){
		func() { c.brokers[c.leading()].crash("during the raise") }, c.blackout, func() { c.network.Cut(leadersOf(c)) },
	}
	w.scheduler.At(c.scope, time.Duration(c.random.Int64N(int64(within>>c.random.IntN(8)))), faults[c.random.IntN(len(faults))])
}

// raiseProposed is called when the first log gets a command that raises the feature level.
func (c *Cluster) raiseProposed(to id.Level) {
	if w := c.world; w.options.OldLevel != 0 && to == catalog.MinLevel {
		w.marks.count(MarkOldRaised)
		c.disturbRaise(w.options.SlowDisk)
	}
}

// checkGate checks that the broker's instance has seen catalog.MinLevel before it does something.
func (b *Broker) checkGate(does string) {
	if level := b.logs.level; level < catalog.MinLevel && b.world.rollback == nil {
		b.world.violate(oracle.NewViolation("below-min-level", "%s %s at feature level %d", b.name, does, level))
	}
}
