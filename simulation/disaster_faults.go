package simulation

import (
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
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
		size := x.logs.disks[b].logBytes() + int64(between(x.random, 5, 150)*disasterValueBytes)
		what := fmt.Sprintf("has room for %d bytes of logs", size)
		if chance(x.random, 60) && x.world.plan.strike(FaultDiskFull, b.name+" "+what) {
			x.sizes[b] = size
			x.world.trace.event(b.name, "small disk", "it %s", what)
		}
	}
}

// expose cuts a broker's power, so that its files can be changed. It reports whether it has any.
func (x *disaster) expose(b *Broker) bool {
	if b.logs == nil {
		return false
	}
	if b.instance.over {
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
	for range between(x.random, 1, 3) {
		victims := b.filesOf(func(p id.Partition) bool { return x.topic(p) != nil || x.exposesInternal(p) })
		if len(victims) == 0 {
			return
		}
		v := drawVictim(victims, x.random)
		before, path := b.volume.bytesIn(v.directory), v.directory+"/"+v.name
		what, low, high := b.volume.Damage(path, x.random)
		if !x.world.plan.strike(what, b.name+", "+path) {
			b.volume.restore(path, before[v.name])
			continue
		}
		x.world.trace.storageEvent(b.name, "damage", what.String(), "%s: bytes [%d, %d)", path, low, high)
		first, _ := unproven(before, v, low, high)
		x.hit(b, v, first > 0 || v.name == hardStateFile && b.unprovenVote(before, v))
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
	_, journal := parseJournal(b.volume.Synced)
	what := FaultBitFlip + Fault(x.random.IntN(3))
	if len(journal.Groups) == 0 || !w.plan.strike(what, b.name+", its journal") {
		return
	}
	n := x.random.IntN(len(journal.Groups))
	x.damageGroup(b, what, journal.Groups[n])
	for _, v := range b.filesOf(func(p id.Partition) bool { return p != catalog.Partition() }) {
		if v.name == hardStateFile {
			x.hit(b, v, n == len(journal.Groups)-1)
		}
	}
}

func (x *disaster) damageGroup(b *Broker, what Fault, group wal.JournalExtent) {
	if what == FaultCutFile && chance(x.random, 50) {
		b.removeJournalFile(group.File)
		return
	}
	low, high := b.volume.files[group.File].damage(what, int(group.At+x.random.Int64N(group.End-group.At)), 0)
	x.world.trace.storageEvent(b.name, "damage", what.String(), "%s: bytes [%d, %d)", group.File, low, high)
}

// hit records damage to a replica. It is silent if it can look like a torn write. So can a second hit,
// which may destroy the evidence of the first.
func (x *disaster) hit(b *Broker, v victim, silent bool) {
	_, again := x.damaged[v.owner]
	x.damaged[v.owner] = v.partition
	x.world.damageMap.markDamaged(v.partition, v.owner)
	if !silent && !again {
		return
	}
	x.world.trace.storageEvent(b.name, "damage", "undetectable", "%v", v.partition)
	x.torn[v.partition] = true
	x.logs.rolledBack(b)
	if t := x.topic(v.partition); t != nil {
		t.tear(b)
	}
}

// loseBroker kills a broker for good, or wipes its disk. The operator may then drain it.
func (x *disaster) loseBroker(b *Broker) {
	w, node, kind := x.world, b.identity, []Fault{FaultDark, FaultWipedDisk}[x.random.IntN(2)]
	if b.dark || !w.plan.strike(kind, b.name) {
		return
	}
	x.lost[node] = b
	if kind == FaultDark {
		b.dark = true
		w.trace.event(b.name, "dead", "permanently")
		b.losePower("permanently")
	} else {
		w.cluster.replace(b, nil)
	}
	if chance(x.random, 50) {
		x.within(disasterTime, func() { x.drainNode(node) })
	}
}

// move reassigns one of the phase's partitions through a broker.
func (x *disaster) move(b *Broker) {
	t := x.topics[x.random.IntN(len(x.topics))]
	command := catalog.Assign{Partition: t.partition, Nodes: x.anyNodes(t.replicas), If: catalog.AnyVersion}
	if what := fmt.Sprintf("%v to %v", t.partition, command.Nodes); b.Up() && x.world.plan.strike(FaultMove, what) {
		x.world.trace.event("operator", "move", "%s", what)
		b.node.Router().Assign(command, func(*catalog.Topic, error) {})
	}
}

func (x *disaster) drain(b *Broker) { x.drainNode(b.identity) }

// drainNode does what `troupe cluster drain` does, at times with --accept-full-disks.
func (x *disaster) drainNode(node id.Node) {
	w, b := x.world, x.world.operator.contact()
	if b == nil || !w.plan.strike(FaultDrain, node.String()) {
		return
	}
	router, forced := b.node.Router(), chance(x.random, 50)
	router.CheckDrainRoom(node, func(err error) {
		w.trace.event("operator", "drain", "broker %v, forced: %t, check: %v", node, forced, err)
		if err == nil || forced {
			router.Drain(catalog.Drain{Node: node, On: true}, func(error) {})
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
