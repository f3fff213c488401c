package simulation

import (
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// DamageMap is the map of what is damaged where. It bounds the plan of faults by what the brokers must survive: of a partition's
// replicas at most a quorum less one are damaged at a time, and none while its voters change or there is one only. Where there
// is one broker only, damage must be told; where there are several, it must be repaired or refused, and excuses nothing.
type DamageMap struct {
	world  *World
	harmed map[id.Replica]*damagedReplica
	// byPartition lists the same, in the order in which they were first harmed.
	byPartition map[id.Partition][]*damagedReplica
	// writtenOff are the replicas that the catalog's leader wants replaced: should they come back, they are not wanted.
	writtenOff map[id.Partition][]id.Replica
}

func newDamageMap(w *World) *DamageMap {
	return &DamageMap{world: w, harmed: map[id.Replica]*damagedReplica{}, byPartition: map[id.Partition][]*damagedReplica{}, writtenOff: map[id.Partition][]id.Replica{}}
}

// permits tells whether one more replica of a partition may be damaged.
func (a *DamageMap) permits(p id.Partition, r id.Replica) bool {
	if !a.world.several() {
		return true
	}
	// What hides in a replica must not be all that is left when the others leave, as they may be told to at any time.
	size := a.world.replicas.firm(p)
	if fewest := a.world.replicas.group(p).fewest; fewest > 0 {
		size = min(size, fewest)
	}
	if p == catalog.Partition() && len(a.world.operator.drains) > 0 {
		return false
	}
	return size > 1 && 1+a.without(p, r) < size/2+1
}

// writeOff notes that a replica is to be replaced, as soon as anybody holds the command: it may yet be decided.
func (a *DamageMap) writeOff(p id.Partition, r id.Replica) {
	if !slices.Contains(a.writtenOff[p], r) {
		a.writtenOff[p] = append(a.writtenOff[p], r)
	}
}

// harm notes that a replica is damaged now.
func (a *DamageMap) harm(p id.Partition, r id.Replica) *damagedReplica {
	h := a.harmed[r]
	if h == nil {
		h = &damagedReplica{partition: p, replica: r}
		a.harmed[r] = h
		a.byPartition[p] = append(a.byPartition[p], h)
	}
	h.sick = true
	return h
}

// any tells whether some replica of a partition was ever damaged.
func (a *DamageMap) any(p id.Partition) bool { return len(a.byPartition[p]) > 0 }

// sole is what was done to the only replica of a partition of the only broker; nil where it was spared, and where there are
// several brokers: those excuse nothing.
func (a *DamageMap) sole(p id.Partition) *oracle.Harm {
	if a.world.several() || !a.any(p) {
		return nil
	}
	return &a.byPartition[p][0].Harm
}

// excuses lists the harm to partitions that have one replica.
func (a *DamageMap) excuses() map[id.Partition]*oracle.Harm {
	all := map[id.Partition]*oracle.Harm{}
	for p := range a.byPartition {
		if h := a.sole(p); h != nil {
			all[p] = h
		}
	}
	return all
}

// sick counts the replicas of a partition that are damaged now, or written off.
func (a *DamageMap) sick(p id.Partition) int { return a.without(p, 0) }

// without is sick but for one replica.
func (a *DamageMap) without(p id.Partition, r id.Replica) int {
	sick := a.damaged(p)
	for _, r := range a.writtenOff[p] {
		if !slices.Contains(sick, r) {
			sick = append(sick, r)
		}
	}
	return len(slices.DeleteFunc(sick, func(s id.Replica) bool { return s == r }))
}

// damaged lists the replicas of a partition that are damaged now.
func (a *DamageMap) damaged(p id.Partition) (all []id.Replica) {
	for _, h := range a.byPartition[p] {
		if h.sick {
			all = append(all, h.replica)
		}
	}
	return all
}

// settled notes that a partition's replicas are these, and all of them have caught up: whatever was damaged and is no longer
// among them does not matter any more.
func (a *DamageMap) settled(p id.Partition, among func(id.Replica) bool) {
	a.writtenOff[p] = slices.DeleteFunc(a.writtenOff[p], func(r id.Replica) bool { return !among(r) })
	for _, h := range a.byPartition[p] {
		if h.sick && !among(h.replica) {
			h.sick, h.needless = false, true
			a.world.marks.count(MarkReplaced)
			a.world.trace.event("damage", "replaced", "replica %d of %v is no longer needed", h.replica, p)
		}
	}
}

// whole notes that a replica's log was found whole.
func (a *DamageMap) whole(r id.Replica) {
	if h := a.harmed[r]; h != nil && h.sick {
		if h.compacted && a.world.several() {
			a.world.marks.count(MarkCompactedRepaired)
		}
		h.sick, h.compacted = false, false
	}
}
