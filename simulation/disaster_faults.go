package simulation

import (
	"fmt"
	"slices"

	"troupe/actors/admin"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/disk"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/wal"
)

// smallDisk has a fixed size, if its broker is among sizes.
type smallDisk struct {
	*forkDisk
	sizes map[*Broker]int64
}

// Space implements actors.Disk.
func (d smallDisk) Space() (partitions.Space, error) {
	space, err := d.forkDisk.Space()
	if size := d.sizes[d.broker]; size > 0 {
		space.Total = size * 20 / 19 // with the default reserve
		space.Free = max(0, space.Total-d.logBytes())
	}
	return space, err
}

func (d *forkDisk) logBytes() (bytes int64) {
	for r := range d.Held() { // any order: it only adds
		if l := d.open[r]; l != nil {
			bytes += l.Size().Bytes
		}
	}
	return bytes
}

// shrinkDisks makes any number of disks small. The load fills some of them.
func (x *disaster) shrinkDisks() {
	for _, b := range x.brokers {
		size := x.logs.disks[b].logBytes() + int64(engine.Between(x.random, 5, 150)*disasterValueBytes)
		what := fmt.Sprintf("has room for %d bytes of logs", size)
		if engine.Chance(x.random, 60) && x.world.plan.Strike(fault.DiskFull, b.name+" "+what) {
			x.sizes[b] = size
			x.world.trace.Event(b.name, "small disk", "it %s", what)
		}
	}
}

// expose cuts a broker's power, so that its files can be changed. It reports whether it has any.
func (x *disaster) expose(b *Broker) bool {
	if b.logs == nil {
		return false
	}
	if b.instance.Over() {
		b.cutPower() // it may have been killed, with its page cache intact
	}
	b.losePower("before its files are damaged")
	return true
}

// corrupt damages up to three files of the phase's topics and of the exposed internal ones.
func (x *disaster) corrupt(b *Broker) {
	if !x.expose(b) {
		return
	}
	for range engine.Between(x.random, 1, 3) {
		victims := b.drive.Files(func(p id.Partition) bool { return x.topic(p) != nil || x.exposesInternal(p) })
		if len(victims) == 0 {
			return
		}
		v := drawVictim(victims, x.random)
		before, path := b.drive.BytesIn(v.Directory), v.Directory+"/"+v.Name
		what, low, high := b.drive.Volume().Damage(path, x.random)
		if !x.world.plan.Strike(what, b.name+", "+path) {
			b.drive.Restore(path, before[v.Name])
			continue
		}
		x.world.trace.StorageEvent(b.name, "damage", what.String(), "%s: bytes [%d, %d)", path, low, high)
		first, _ := disk.Unproven(before, v, low, high)
		x.hit(b, v, first > 0 || v.Name == disk.HardStateFile && b.unprovenVote(before, v))
	}
}

// exposesInternal reports whether p belongs to an internal topic that the phase damages. That is the catalog
// in a cluster, and any on a single broker, where the ordinary load spares them all.
func (x *disaster) exposesInternal(p id.Partition) bool {
	if p == catalog.Partition() {
		return !x.sparesCatalog
	}
	return !x.world.several() && p.Topic < catalog.FirstUserTopic
}

// corruptJournal removes a file of the commit journal, or damages any of its groups.
func (x *disaster) corruptJournal(b *Broker) {
	w := x.world
	if !w.realFiles || !x.expose(b) {
		return
	}
	_, journal := b.drive.Journal()
	what := fault.BitFlip + Fault(x.random.IntN(3))
	if len(journal.Groups) == 0 || !w.plan.Strike(what, b.name+", its journal") {
		return
	}
	n := x.random.IntN(len(journal.Groups))
	x.damageGroup(b, what, journal.Groups[n])
	for _, v := range b.drive.Files(func(p id.Partition) bool { return p != catalog.Partition() }) {
		if v.Name == disk.HardStateFile {
			x.hit(b, v, n == len(journal.Groups)-1)
		}
	}
}

func (x *disaster) damageGroup(b *Broker, what Fault, group wal.JournalExtent) {
	if what == fault.CutFile && engine.Chance(x.random, 50) {
		b.removeJournalFile(group.File)
		return
	}
	low, high := b.drive.DamageAt(group.File, what, int(group.At+x.random.Int64N(group.End-group.At)), 0)
	x.world.trace.StorageEvent(b.name, "damage", what.String(), "%s: bytes [%d, %d)", group.File, low, high)
}

// hit records damage to a replica. It is silent if it can look like a torn write. So can a second hit,
// which may destroy the evidence of the first.
func (x *disaster) hit(b *Broker, v disk.File, silent bool) {
	_, again := x.damaged[v.Owner]
	x.damaged[v.Owner] = v.Partition
	x.world.damageMap.markDamaged(v.Partition, v.Owner)
	if !silent && !again {
		return
	}
	x.world.trace.StorageEvent(b.name, "damage", "undetectable", "%v", v.Partition)
	x.torn[v.Partition] = true
	x.logs.rolledBack(b)
	if t := x.topic(v.Partition); t != nil {
		t.tear(b)
	}
}

// loseBroker kills a broker for good, or wipes its disk. The operator may then drain it.
func (x *disaster) loseBroker(b *Broker) {
	w, node, kind := x.world, b.identity, []Fault{fault.Dark, fault.WipedDisk}[x.random.IntN(2)]
	if b.dark || !w.plan.Strike(kind, b.name) {
		return
	}
	x.lost[node] = b
	if kind == fault.Dark {
		b.dark = true
		w.trace.Event(b.name, "dead", "permanently")
		b.losePower("permanently")
	} else {
		w.cluster.replace(b, nil)
	}
	if engine.Chance(x.random, 50) {
		x.within(disasterTime, func() { x.drainNode(node) })
	}
}

// move reassigns one of the phase's partitions through a broker.
func (x *disaster) move(b *Broker) {
	t := x.topics[x.random.IntN(len(x.topics))]
	command := catalog.Assign{Partition: t.partition, Nodes: x.anyNodes(t.replicas), If: catalog.AnyVersion}
	if what := fmt.Sprintf("%v to %v", t.partition, command.Nodes); b.Up() && x.world.plan.Strike(fault.Move, what) {
		x.world.trace.Event("operator", "move", "%s", what)
		b.router().Assign(command, func(*catalog.Topic, error) {})
	}
}

func (x *disaster) drain(b *Broker) { x.drainNode(b.identity) }

// drainNode does what `troupe cluster drain` does, at times with --accept-full-disks.
func (x *disaster) drainNode(node id.Node) {
	w, b := x.world, x.world.operator.contact()
	if b == nil || !w.plan.Strike(fault.Drain, node.String()) {
		return
	}
	router, forced := b.node.Router(), engine.Chance(x.random, 50)
	router.CheckDrainRoom(node, func(err error) {
		w.trace.Event("operator", "drain", "broker %v, forced: %t, check: %v", node, forced, err)
		if err == nil || forced {
			admin.New(router).Drain(catalog.Drain{Node: node, On: true}, func(error) {})
		}
	})
}

func (x *disaster) anyNodes(count int) (nodes []id.Node) {
	for _, i := range x.random.Perm(len(x.brokers))[:count] {
		nodes = append(nodes, x.brokers[i].identity)
	}
	return nodes
}

// topic returns the phase's topic with a partition, or nil.
func (x *disaster) topic(p id.Partition) *disasterTopic {
	if i := slices.IndexFunc(x.topics, func(t *disasterTopic) bool { return t.partition == p }); i >= 0 {
		return x.topics[i]
	}
	return nil
}
