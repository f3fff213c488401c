package simulation

import (
	"maps"
	"slices"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/wal"
)

// journalLossEvery is the mean time between two calls of exposeJournal.
const journalLossEvery = time.Second

// exposeJournal cuts a broker's power if the cluster could survive the loss of its journal now.
// Few power losses come at such a moment by chance.
func (c *Cluster) exposeJournal() {
	b := c.any()
	if _, permitted := b.journalReplicas(); permitted && b.Up() && c.world.plan.strike(FaultCrash, b.name) {
		b.losePower("while its replicas can be replaced")
	}
}

// injureJournal may damage or remove a file of the commit journal while the power is off, and
// reports whether it did. What the cluster must survive follows from the position of the damage:
//
//   - Within one group it may damage the replicas that have records there.
//   - The last group cannot be told from a torn write, the limit that wal/doc.go states. It is spared.
//   - Anything else may cost every replica on the broker except the catalog's, like a wiped disk.
func (b *Broker) injureJournal() bool {
	w := b.world
	if !w.realFiles || !chance(b.damage, w.options.Journal.Damage) {
		return false
	}
	state, journal := parseJournal(b.volume.Synced)
	// A second stroke could take the evidence of the first.
	if len(journal.Groups) < 2 || journal.Damage != nil || b.mirror.injured == state.ID {
		return false
	}
	group := journal.Groups[b.damage.IntN(len(journal.Groups)-1)]
	at := int(group.At + b.damage.Int64N(group.End-group.At))
	var done bool
	if lost, permitted := b.journalReplicas(); permitted && chance(b.damage, 60) {
		done = b.loseJournal(journal, group, at, lost)
	} else {
		done = b.damageGroup(state, group, at)
	}
	if done {
		b.mirror.injured = state.ID
	}
	return done
}

// damageGroup flips a bit or zeroes a page within one group, if its replicas may be damaged.
func (b *Broker) damageGroup(state wal.JournalState, group wal.JournalExtent, at int) bool {
	w, f := b.world, b.volume.files[group.File]
	// A journal with only this group has its records, and those that it repeats.
	only := make([]byte, len(f.synced))
	copy(only[group.At:], f.synced[group.At:group.End])
	records := wal.ParseJournal(state, [2][]byte{only, only}).Records
	var harmed []victim
	for _, v := range b.victims() {
		if len(records[v.owner]) > 0 && v.name == hardStateFile {
			if h := w.damageMap.harmed[v.owner]; h != nil && h.sick || !w.damageMap.permits(v.partition, v.owner) {
				return false
			}
			harmed = append(harmed, v)
		}
	}
	what := FaultBitFlip + Fault(b.damage.IntN(2))
	if len(harmed) < len(records) || !w.plan.strike(what, b.name+", "+group.File) {
		return false
	}
	low, high := f.damage(what, at, b.damage.IntN(8))
	for _, v := range harmed {
		w.damageMap.harm(v.partition, v.owner)
	}
	w.marks.count(MarkJournalDamaged)
	w.trace.event("damage", what.String(), "%s: bytes [%d, %d)", group.File, low, high)
	return true
}

// journalReplicas lists the replicas that the loss of the journal damages, and reports whether the
// cluster can survive that.
func (b *Broker) journalReplicas() (lost map[id.Replica]id.Partition, permitted bool) {
	w := b.world
	if !w.several() || !b.cluster.founded || b.absent || w.scheduler.Now() < w.lonely {
		return nil, false
	}
	if _, permitted = b.cluster.heldBy(b.identity); !permitted {
		return nil, false
	}
	lost = map[id.Replica]id.Partition{}
	replicas := b.mirror.top.names["replicas"]
	if replicas == nil {
		return nil, false
	}
	for name := range replicas.names { // any order: into a map
		if p, r, ok := parseReplicaDirectory(name); ok && p != catalog.Partition() {
			lost[r] = p
		}
	}
	return lost, true
}

// loseJournal removes a file, truncates it within a group, or zeroes all groups before the last.
func (b *Broker) loseJournal(journal *wal.JournalContents, group wal.JournalExtent, at int, lost map[id.Replica]id.Partition) bool {
	w, how, what := b.world, b.damage.IntN(3), FaultCutFile
	if how == 0 {
		what = FaultZeroPage
	}
	if !w.plan.strike(what, b.name+", "+group.File) {
		return false
	}
	switch how {
	case 0:
		for _, g := range journal.Groups[:len(journal.Groups)-1] {
			b.volume.files[g.File].damage(what, int(g.At), 0)
		}
		w.trace.event("damage", what.String(), "all groups of the journal but the last")
	case 1:
		b.volume.files[group.File].damage(what, at, 0)
		w.trace.event("damage", what.String(), "%s: from byte %d", group.File, at)
	default:
		delete(b.mirror.top.names, group.File)
		delete(b.mirror.top.durable, group.File)
		w.trace.event("damage", "removed", "%s", group.File)
	}
	for _, r := range slices.Sorted(maps.Keys(lost)) {
		w.damageMap.harm(lost[r], r)
	}
	w.marks.count(MarkJournalLost)
	return true
}
