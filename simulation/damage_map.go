package simulation

import (
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// DamageMap tracks which replicas are damaged, and limits faults to what the brokers must survive.
// Less than a quorum of a partition's replicas may be damaged at a time, and none while its voters
// change or if it has only one. A single broker must report damage. With several brokers, damage
// must be repaired or cause errors, and excuses nothing.
type DamageMap struct {
	world     *World
	byReplica map[id.Replica]*damagedReplica
	// byPartition lists the same replicas, in the order in which they were first damaged.
	byPartition map[id.Partition][]*damagedReplica
	// writtenOff holds the replicas that the catalog's leader wants to replace. They no longer
	// count, even if they come back.
	writtenOff map[id.Partition][]id.Replica
}

func newDamageMap(w *World) *DamageMap {
	return &DamageMap{world: w, byReplica: map[id.Replica]*damagedReplica{}, byPartition: map[id.Partition][]*damagedReplica{}, writtenOff: map[id.Partition][]id.Replica{}}
}

// permits reports whether replica r of a partition may be damaged.
func (a *DamageMap) permits(p id.Partition, r id.Replica) bool {
	if !a.world.several() {
		return !a.world.long.spares(p)
	}
	// The replica set may shrink at any time, and must not be left with only undetected damage.
	size := a.world.replicas.stableVoters(p)
	if minReplicas := a.world.replicas.group(p).minReplicas; minReplicas > 0 {
		size = min(size, minReplicas)
	}
	if p == catalog.Partition() && len(a.world.operator.drains) > 0 {
		return false
	}
	return size > 1 && 1+a.without(p, r) < size/2+1
}

// writeOff records that a replica is to be replaced. It is called as soon as any replica holds the
// command, because the command may still commit.
func (a *DamageMap) writeOff(p id.Partition, r id.Replica) {
	if !slices.Contains(a.writtenOff[p], r) {
		a.writtenOff[p] = append(a.writtenOff[p], r)
	}
}

// markDamaged records that a replica is damaged.
func (a *DamageMap) markDamaged(p id.Partition, r id.Replica) *damagedReplica {
	h := a.byReplica[r]
	if h == nil {
		h = &damagedReplica{partition: p, replica: r}
		a.byReplica[r] = h
		a.byPartition[p] = append(a.byPartition[p], h)
	}
	h.unhealthy = true
	return h
}

// any reports whether any replica of a partition was ever damaged.
func (a *DamageMap) any(p id.Partition) bool { return len(a.byPartition[p]) > 0 }

// sole returns the damage to a partition in a single-broker run. It returns nil if there is none,
// or if there are several brokers, where damage excuses nothing.
func (a *DamageMap) sole(p id.Partition) *oracle.Harm {
	if a.world.several() || !a.any(p) {
		return nil
	}
	return &a.byPartition[p][0].Harm
}

// excuses returns the damage to each partition in a single-broker run.
func (a *DamageMap) excuses() map[id.Partition]*oracle.Harm {
	all := map[id.Partition]*oracle.Harm{}
	for p := range a.byPartition {
		if h := a.sole(p); h != nil {
			all[p] = h
		}
	}
	return all
}

// unhealthy counts the replicas of a partition that are damaged or written off.
func (a *DamageMap) unhealthy(p id.Partition) int { return a.without(p, 0) }

// without is like unhealthy, but does not count replica r.
func (a *DamageMap) without(p id.Partition, r id.Replica) int {
	all := a.damaged(p)
	for _, r := range a.writtenOff[p] {
		if !slices.Contains(all, r) {
			all = append(all, r)
		}
	}
	return len(slices.DeleteFunc(all, func(s id.Replica) bool { return s == r }))
}

// damaged lists the replicas of a partition that are currently damaged.
func (a *DamageMap) damaged(p id.Partition) (all []id.Replica) {
	for _, h := range a.byPartition[p] {
		if h.unhealthy {
			all = append(all, h.replica)
		}
	}
	return all
}

// settled records that all of a partition's current replicas have caught up. Damage to former
// replicas no longer matters.
func (a *DamageMap) settled(p id.Partition, among func(id.Replica) bool) {
	a.writtenOff[p] = slices.DeleteFunc(a.writtenOff[p], func(r id.Replica) bool { return !among(r) })
	for _, h := range a.byPartition[p] {
		if h.unhealthy && !among(h.replica) {
			h.unhealthy, h.removed = false, true
			a.world.marks.count(MarkReplaced)
			a.world.trace.Event("damage", "replaced", "replica %d of %v is no longer needed", h.replica, p)
		}
	}
}

// markIntact records that a replica's log was found undamaged.
func (a *DamageMap) markIntact(r id.Replica) {
	if h := a.byReplica[r]; h != nil && h.unhealthy && h.tornThrough == 0 {
		if h.compacted && a.world.several() {
			a.world.marks.count(MarkCompactedRepaired)
		}
		h.unhealthy, h.compacted = false, false
	}
}
