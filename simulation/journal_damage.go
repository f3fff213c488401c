package simulation

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/disk"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/wal"
)

// journalLossEvery is the mean time between two calls of exposeJournal.
const journalLossEvery = time.Second

// exposeJournal cuts a broker's power if the cluster could survive the loss of its journal now.
// Few power losses come at such a moment by chance.
func (c *Cluster) exposeJournal() {
	b := c.any()
	if _, permitted := b.journalReplicas(); permitted && b.Up() && c.world.plan.Strike(fault.Crash, b.name) {
		b.losePower("at a moment when the cluster could survive the loss of this broker's journal")
	}
}

// maybeCorruptJournal may damage or remove a file of the commit journal while the power is off, and
// reports whether it did. What the cluster must survive depends on the position of the damage:
//   - Damage within one group may affect the replicas that have records there.
//   - Damage to the last group looks like a torn write (the limitation described in wal/doc.go), so
//     that group is spared.
//   - Any other damage may destroy every replica on the broker except the catalog's, like a wiped
//     disk.
func (b *Broker) maybeCorruptJournal() bool {
	w := b.world
	if !w.realFiles || !engine.Chance(b.damage, w.options.Journal.Damage) {
		return false
	}
	state, journal := b.drive.Journal()
	// A second corruption could destroy the evidence of the first.
	if len(journal.Groups) < 2 || journal.Damage != nil || b.corruptedJournal == state.ID {
		return false
	}
	group := journal.Groups[b.damage.IntN(len(journal.Groups)-1)]
	at := int(group.At + b.damage.Int64N(group.End-group.At))
	var done bool
	if lost, permitted := b.journalReplicas(); permitted && engine.Chance(b.damage, 60) {
		done = b.loseJournal(journal, group, at, lost)
	} else {
		done = b.damageGroup(state, group, at)
	}
	if done {
		b.corruptedJournal = state.ID
	}
	return done
}

// damageGroup flips a bit or zeroes a page within one group, if its replicas may be damaged.
func (b *Broker) damageGroup(state wal.JournalState, group wal.JournalExtent, at int) bool {
	w, synced := b.world, b.drive.Volume().Synced(group.File)
	// A journal with only this group has its records, and those that it repeats.
	only := make([]byte, len(synced))
	copy(only[group.At:], synced[group.At:group.End])
	records := wal.ParseJournal(state, [2][]byte{only, only}).Records
	var affected []disk.File
	for _, v := range b.victims() {
		if len(records[v.Owner]) > 0 && v.Name == disk.HardStateFile {
			if h := w.damageMap.byReplica[v.Owner]; h != nil && h.unhealthy || !w.damageMap.permits(v.Partition, v.Owner) {
				return false
			}
			affected = append(affected, v)
		}
	}
	what := fault.BitFlip + Fault(b.damage.IntN(2))
	if len(affected) < len(records) || !w.plan.Strike(what, b.name+", "+group.File) {
		return false
	}
	low, high := b.drive.DamageAt(group.File, what, at, b.damage.IntN(8))
	for _, v := range affected {
		w.damageMap.markDamaged(v.Partition, v.Owner)
	}
	w.marks.count(MarkJournalDamaged)
	w.trace.StorageEvent(b.name, "damage", what.String(), "%s: bytes [%d, %d)", group.File, low, high)
	return true
}

// journalReplicas lists the replicas that the loss of the journal damages, and reports whether the
// cluster can survive that. It sees the directory as it was last synced or captured.
func (b *Broker) journalReplicas() (lost map[id.Replica]id.Partition, permitted bool) {
	w := b.world
	if !w.several() || !b.cluster.founded || b.absent || w.scheduler.Now() < w.unseenTopicUntil {
		return nil, false
	}
	replicas := b.drive.Replicas()
	if replicas == nil {
		return nil, false
	}
	lost, live := map[id.Replica]id.Partition{}, w.livePartitions()
	for r, p := range replicas { // all or nothing: the order does not matter
		if p == catalog.Partition() {
			continue
		}
		if !w.deleted[id.Partition{Topic: p.Topic}] && !(slices.Contains(live, p) && w.mayLose(p, r)) {
			return nil, false
		}
		lost[r] = p
	}
	return lost, true
}

// mayLose is DamageMap.permits, but does not wait for the voters of a new partition to settle: they
// have never changed. Otherwise nearly every broker would have one replica that must be spared.
func (w *World) mayLose(p id.Partition, r id.Replica) bool {
	g := w.replicas.group(p)
	unchanged := g.prevVoters == 0 && !g.joint && g.minReplicas == 0 && g.replicas == g.voters
	return w.damageMap.permits(p, r) || unchanged && g.voters >= 3 && w.damageMap.without(p, r) == 0
}

// loseJournal removes a file, truncates it within a group, or zeroes all groups before the last.
func (b *Broker) loseJournal(journal *wal.JournalContents, group wal.JournalExtent, at int, lost map[id.Replica]id.Partition) bool {
	w, how, what := b.world, b.damage.IntN(3), fault.CutFile
	if how == 0 {
		what = fault.ZeroPage
	}
	if !w.plan.Strike(what, b.name+", "+group.File) {
		return false
	}
	switch how {
	case 0:
		for _, g := range journal.Groups[:len(journal.Groups)-1] {
			b.drive.DamageAt(g.File, what, int(g.At), 0)
		}
		w.trace.StorageEvent(b.name, "damage", what.String(), "all groups of the journal but the last")
	case 1:
		b.drive.DamageAt(group.File, what, at, 0)
		w.trace.StorageEvent(b.name, "damage", what.String(), "%s: from byte %d", group.File, at)
	default:
		b.removeJournalFile(group.File)
	}
	w.lostJournal(lost)
	return true
}

func (b *Broker) removeJournalFile(name string) {
	b.drive.Remove(name)
	b.world.trace.StorageEvent(b.name, "damage", "removed", "%s", name)
}

// lostJournal records the replicas that the loss of a journal has damaged.
func (w *World) lostJournal(lost map[id.Replica]id.Partition) {
	for _, r := range slices.Sorted(maps.Keys(lost)) {
		w.damageMap.markDamaged(lost[r], r)
	}
	w.marks.count(MarkJournalLost)
}

// droppingJournal parses the scenario action that removes the journal of a broker that is down.
func (w *words) droppingJournal() (action, error) {
	w.scenario.needsFiles = true
	return each(func(p *script, b *Broker) error {
		if !b.instance.Over() {
			return fmt.Errorf("%s is running: kill or unplug it first", b.name)
		}
		b.cutPower() // real files are accessible only after a power loss
		if state, _ := b.drive.Journal(); state.ID == 0 {
			return fmt.Errorf("%s has no commit journal: produce records first, and do not stop the broker gracefully", b.name)
		}
		lost, permitted := b.journalReplicas()
		if !permitted {
			return fmt.Errorf("cannot drop the journal of %s: a quorum of replicas would be damaged, or the voters "+
				"are changing", b.name)
		}
		for _, name := range wal.JournalFiles() {
			b.removeJournalFile(name)
		}
		p.world.lostJournal(lost)
		return nil
	})(w)
}
