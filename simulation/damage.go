package simulation

import (
	"math/rand/v2"
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/disk"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/wal"
)

// drawDamage draws the probability, in percent, that a power loss corrupts durable data. It is 0 in
// most runs.
func drawDamage(r *rand.Rand) int {
	if engine.Chance(r, 40) {
		return 15
	}
	return 0
}

// maybeCorrupt may corrupt one durable file of a replica while the power is off. It spares a
// replica that is already damaged: a second corruption may destroy the evidence of the first, which
// would then look like a torn write.
func (b *Broker) maybeCorrupt() {
	w := b.world
	if !w.injecting || w.rollback != nil || b.maybeCorruptJournal() || !engine.Chance(b.damage, w.options.Damage) {
		return
	}
	segments, compacted := engine.Chance(b.damage, 60), w.options.Compaction && engine.Chance(b.damage, 70)
	var victims []disk.File
	for _, v := range b.victims() {
		wanted := v.Compacted() == compacted && (compacted || v.Segment() == segments)
		if h := w.damageMap.byReplica[v.Owner]; wanted && (h == nil || !h.unhealthy) && w.damageMap.permits(v.Partition, v.Owner) {
			victims = append(victims, v)
		}
	}
	if len(victims) == 0 {
		return
	}
	v := drawVictim(victims, b.damage)
	b.corrupt(v, func(path string) (Fault, int, int) { return b.drive.Volume().Damage(path, b.damage) }, w.plan.Strike)
}

// drawVictim draws a topic and then one of its files, so that the many partitions of the coordinators
// do not get nearly all the damage.
func drawVictim(victims []disk.File, r *rand.Rand) disk.File {
	var topics []id.TopicID
	for _, v := range victims {
		if !slices.Contains(topics, v.Partition.Topic) {
			topics = append(topics, v.Partition.Topic)
		}
	}
	topic := topics[r.IntN(len(topics))]
	victims = slices.DeleteFunc(victims, func(v disk.File) bool { return v.Partition.Topic != topic })
	return victims[r.IntN(len(victims))]
}

// corrupt corrupts a file if that is allowed, and reports whether it did. With several brokers, it
// undoes damage that looks like a torn write, unless the other replicas make up for it.
func (b *Broker) corrupt(v disk.File, hit func(path string) (what Fault, low, high int), strike func(what Fault, where string) bool) bool {
	w := b.world
	before := b.drive.BytesIn(v.Directory)
	path := v.Directory + "/" + v.Name
	what, low, high := hit(path)
	first, from := disk.Unproven(before, v, low, high)
	lost := first > 0
	forgotten := v.Name == disk.HardStateFile && b.unprovenVote(before, v)
	kind, spare := what, id.Index(0)
	if lost && w.several() && w.injecting {
		kind, spare = fault.TornDamage, b.spareTail(v)
	}
	if w.several() && (lost && spare == 0 || forgotten) || !strike(kind, b.name+", "+path) {
		b.drive.Restore(path, before[v.Name])
		return false
	}
	h := w.damageMap.markDamaged(v.Partition, v.Owner)
	h.metadataHit = h.metadataHit || !v.Segment() && !v.Compacted()
	if v.Compacted() {
		h.compacted = true
		w.marks.count(MarkCompactedDamaged)
	}
	w.trace.StorageEvent(b.name, "damage", what.String(), "%s: bytes [%d, %d)", path, low, high)
	if forgotten {
		w.replicas.forgetVote(v.Owner)
	}
	if spare > 0 {
		h.tornThrough = spare
		w.replicas.forgetTail(v.Owner, first)
		return true
	}
	if lost {
		h.undetectable, h.At = true, w.scheduler.Now()
		w.replicas.rewind(v.Partition, v.Owner, first)
		w.trace.StorageEvent(b.name, "damage", "undetectable", "%v from offset %d: no evidence remains that the damaged data was "+
			"ever fsynced",
			v.Partition, from)
	}
	if lost && from >= 0 && (!h.Lossy || from < h.From) {
		h.Lossy, h.From = true, from
	}
	return true
}

// unprovenVote reports whether a damaged hard state file now parses to another term or vote. That
// happens if the newest state was stored only once.
func (b *Broker) unprovenVote(before map[string][]byte, v disk.File) bool {
	was, err := wal.ParseSlots(before[v.Name])
	is, damaged := wal.ParseSlots(b.drive.Volume().Synced(v.Directory + "/" + v.Name))
	return err == nil && damaged == nil && (is.HardState.Term != was.HardState.Term || is.HardState.Vote != was.HardState.Vote)
}

// victims lists the durable files of all live topics. In a cluster, that includes the catalog and the
// other internal topics. A single broker cannot start without its catalog.
func (b *Broker) victims() []disk.File {
	w := b.world
	topics := w.allTopics()
	return b.drive.Files(func(p id.Partition) bool {
		has := func(t *Topic) bool { return t.ID == p.Topic && p.Number < t.Partitions && !t.Deleted }
		return w.several() && p.Topic < catalog.FirstUserTopic || slices.ContainsFunc(topics, has)
	})
}
