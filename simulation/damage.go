package simulation

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"strings"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/wal"
)

// drawDamage draws the probability, in percent, that a power loss corrupts durable data. It is 0 in
// most runs.
func drawDamage(r *rand.Rand) int {
	if chance(r, 40) {
		return 15
	}
	return 0
}

// victim is a file of a replica that can be corrupted.
type victim struct {
	partition id.Partition
	directory string
	owner     id.Replica
	name      string // relative to directory
}

func (v victim) segment() bool { return v.name[0] >= '0' && v.name[0] <= '9' }

// compacted reports whether the file is a compacted segment or the manifest.
func (v victim) compacted() bool {
	return v.name == manifestFile || strings.HasPrefix(v.name, compaction.SegmentPrefix)
}

// maybeCorrupt may corrupt one durable file of a replica while the power is off. It spares a
// replica that is already damaged: a second corruption may destroy the evidence of the first, which
// would then look like a torn write.
func (b *Broker) maybeCorrupt() {
	w := b.world
	if !w.injecting || w.rollback != nil || b.maybeCorruptJournal() || !chance(b.damage, w.options.Damage) {
		return
	}
	segments, compacted := chance(b.damage, 60), w.options.Compaction && chance(b.damage, 70)
	var victims []victim
	for _, v := range b.victims() {
		wanted := v.compacted() == compacted && (compacted || v.segment() == segments)
		if h := w.damageMap.byReplica[v.owner]; wanted && (h == nil || !h.unhealthy) && w.damageMap.permits(v.partition, v.owner) {
			victims = append(victims, v)
		}
	}
	if len(victims) == 0 {
		return
	}
	v := drawVictim(victims, b.damage)
	b.corrupt(v, func(path string) (Fault, int, int) { return b.volume.Damage(path, b.damage) }, w.plan.strike)
}

// drawVictim draws a topic and then one of its files, so that the many partitions of the coordinators
// do not get nearly all the damage.
func drawVictim(victims []victim, r *rand.Rand) victim {
	var topics []id.TopicID
	for _, v := range victims {
		if !slices.Contains(topics, v.partition.Topic) {
			topics = append(topics, v.partition.Topic)
		}
	}
	topic := topics[r.IntN(len(topics))]
	victims = slices.DeleteFunc(victims, func(v victim) bool { return v.partition.Topic != topic })
	return victims[r.IntN(len(victims))]
}

// corrupt corrupts a file if that is allowed, and reports whether it did. With several brokers, it
// undoes damage that looks like a torn write, unless the other replicas make up for it.
func (b *Broker) corrupt(v victim, hit func(path string) (what Fault, low, high int), strike func(what Fault, where string) bool) bool {
	w := b.world
	before := b.volume.bytesIn(v.directory)
	path := v.directory + "/" + v.name
	what, low, high := hit(path)
	first, from := unproven(before, v, low, high)
	lost := first > 0
	forgotten := v.name == hardStateFile && b.unprovenVote(before, v)
	kind, spare := what, id.Index(0)
	if lost && w.several() && w.injecting {
		kind, spare = FaultTornDamage, b.spareTail(v)
	}
	if w.several() && (lost && spare == 0 || forgotten) || !strike(kind, b.name+", "+path) {
		b.volume.restore(path, before[v.name])
		return false
	}
	h := w.damageMap.markDamaged(v.partition, v.owner)
	h.metadataHit = h.metadataHit || !v.segment() && !v.compacted()
	if v.compacted() {
		h.compacted = true
		w.marks.count(MarkCompactedDamaged)
	}
	w.trace.storageEvent(b.name, "damage", what.String(), "%s: bytes [%d, %d)", path, low, high)
	if forgotten {
		w.replicas.forgetVote(v.owner)
	}
	if spare > 0 {
		h.tornThrough = spare
		w.replicas.forgetTail(v.owner, first)
		return true
	}
	if lost {
		h.undetectable, h.At = true, w.scheduler.Now()
		w.replicas.rewind(v.partition, v.owner, first)
		w.trace.storageEvent(b.name, "damage", "undetectable", "%v from offset %d: no evidence remains that the damaged data was "+
			"ever fsynced",
			v.partition, from)
	}
	if lost && from >= 0 && (!h.Lossy || from < h.From) {
		h.Lossy, h.From = true, from
	}
	return true
}

// unprovenVote reports whether a damaged hard state file now parses to another term or vote. That
// happens if the newest state was stored only once.
func (b *Broker) unprovenVote(before map[string][]byte, v victim) bool {
	was, err := wal.ParseSlots(before[v.name])
	is, damaged := wal.ParseSlots(b.volume.Synced(v.directory + "/" + v.name))
	return err == nil && damaged == nil && (is.HardState.Term != was.HardState.Term || is.HardState.Vote != was.HardState.Vote)
}

// restore undoes damage to a file that has not been read since.
func (v *Volume) restore(name string, b []byte) {
	f := v.files[name]
	f.synced, f.data = b, append([]byte(nil), b...)
}

// victims lists the durable files of all live topics. In a cluster, that includes the catalog and the
// other internal topics. A single broker cannot start without its catalog.
func (b *Broker) victims() []victim {
	w := b.world
	topics := w.allTopics()
	return b.filesOf(func(p id.Partition) bool {
		has := func(t *Topic) bool { return t.ID == p.Topic && p.Number < t.Partitions && !t.Deleted }
		return w.several() && p.Topic < catalog.FirstUserTopic || slices.ContainsFunc(topics, has)
	})
}

// filesOf lists the durable files of some partitions.
func (b *Broker) filesOf(wanted func(id.Partition) bool) (all []victim) {
	for _, path := range sortedKeys(b.volume.durable) {
		directory := directoryOf(path)
		name := strings.TrimPrefix(path[len(directory):], "/")
		if strings.HasSuffix(name, tempSuffix) || len(b.volume.durable[path].synced) == 0 {
			continue
		}
		p, r, ok := parseReplicaDirectory(strings.TrimPrefix(directory, "replicas/"))
		if ok && wanted(p) {
			all = append(all, victim{p, directory, r, name})
		}
	}
	return all
}

// Damage corrupts a file's durable contents by flipping a bit, zeroing a page or truncating it. It
// returns the affected byte range. No data may be dirty when it is called.
func (v *Volume) Damage(name string, random *rand.Rand) (what Fault, low, high int) {
	f := v.files[name]
	low = random.IntN(len(f.synced))
	if chance(random, 40) { // the end matters most
		low = len(f.synced) - 1 - random.IntN(min(len(f.synced), pageSize))
	}
	bit := 0
	what = FaultBitFlip + Fault(random.IntN(3))
	if what == FaultBitFlip {
		bit = random.IntN(8)
	}
	low, high = f.damage(what, low, bit)
	return what, low, high
}

// damage applies a fault at the given byte.
func (f *file) damage(what Fault, at, bit int) (low, high int) {
	low, high = at, at+1
	switch what {
	case FaultBitFlip:
		f.synced[low] ^= 1 << bit
	case FaultZeroPage:
		low -= low % pageSize
		high = min(low+pageSize, len(f.synced))
		clear(f.synced[low:high])
	case FaultCutFile:
		high = len(f.synced)
		f.synced = f.synced[:low]
	}
	f.data = append([]byte(nil), f.synced...)
	return low, high
}

// bytesIn copies a directory's files.
func (v *Volume) bytesIn(directory string) map[string][]byte {
	files := map[string][]byte{}
	for _, name := range v.List(directory) {
		files[name] = append([]byte(nil), v.files[directory+"/"+name].data...)
	}
	return files
}

// unproven finds out whether the damaged frames of a segment are the only evidence of their own
// durability: no other frame, slot or checkpoint proves it. The damage then looks like a torn
// write, and recovery may drop everything from there on. It returns the first entry that may be
// lost, or 0, and the first such offset, or -1 if no record is affected.
func unproven(before map[string][]byte, v victim, low, high int) (first id.Index, from id.Offset) {
	if !v.segment() {
		return 0, -1
	}
	proven := id.Index(0)
	if slot, err := wal.ParseSlots(before[hardStateFile]); err == nil {
		proven = slot.Durable
	}
	type held struct {
		index id.Index
		base  id.Offset
	}
	var hit id.Index
	var batches []held
	for _, name := range sortedKeys(before) {
		if strings.HasSuffix(name, tempSuffix) { // recovery does not read these
			continue
		}
		if c, err := wal.ParseCheckpoint(before[name], v.owner); err == nil && !strings.HasPrefix(name, snapshotPrefix) {
			proven = max(proven, c.Index)
		}
		if !(victim{name: name}).segment() {
			continue
		}
		eachFrame(before[name], v.owner, func(at, end int, f wal.Frame) {
			if name == v.name && at < high && end > low {
				if hit == 0 {
					hit = f.Entry.Index
				}
			} else {
				proven = max(proven, f.Synced)
			}
			if h, err := batch.ParseHeader(f.Entry.Payload); f.Entry.Type == partitions.EntryBatch && err == nil {
				batches = append(batches, held{f.Entry.Index, h.BaseOffset})
			}
		})
	}
	if hit == 0 || hit <= proven {
		return 0, -1
	}
	for _, b := range batches {
		if b.index >= hit {
			return hit, b.base
		}
	}
	return hit, -1
}

// eachFrame visits every valid frame of a segment, including those after invalid bytes, because
// they still prove what was durable.
func eachFrame(b []byte, owner id.Replica, visit func(at, end int, f wal.Frame)) {
	for at := 0; at < len(b); {
		size, n := binary.Uvarint(b[at:])
		if n <= 0 || size > uint64(len(b)-at-n) {
			at++
			continue
		}
		end := at + n + int(size)
		f, err := wal.ParseFrame(b[at+n:end], owner)
		if err != nil {
			at++
			continue
		}
		visit(at, end, f)
		at = end
	}
}
