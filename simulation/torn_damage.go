package simulation

import (
	"slices"

	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/simulation/internal/disk"
	"troupe/simulation/internal/fault"
)

// Damage that destroys the only evidence of its data's durability looks like a torn write. The replica
// then rejoins without entries that it has acknowledged. Under the ordinary load, a cluster gets such
// damage while a quorum of the other voters has those entries, so it excuses nothing. The last phase
// (rollback.go) injects it regardless.

// spareTail returns the last entry of a replica if a quorum of the other voters has made it durable,
// and otherwise 0.
func (b *Broker) spareTail(v disk.File) id.Index {
	w := b.world
	if b.logs == nil || b.logs.logs[v.Owner] == nil {
		return 0
	}
	l, voters, holders := b.logs.logs[v.Owner], b.cluster.voters(v.Partition), 0
	last := l.first + id.Index(len(l.terms)) - 1
	for _, other := range voters {
		c := w.replicas.replicas[other.Replica]
		sound := c != nil && other.Replica != v.Owner && !w.damageMap.unrepaired(other.Replica)
		if sound && c.last.term == l.term(last) && c.last.index >= last {
			holders++
		}
	}
	if 2*holders <= len(voters) {
		return 0
	}
	return last
}

// hasTornReplica reports whether a replica of the broker may lack entries because of such damage.
func (b *Broker) hasTornReplica() bool {
	for r, h := range b.world.damageMap.byReplica { // any order: one is enough
		if h.tornThrough > 0 && b.world.replicas.nodeOf(r) == b.identity {
			return true
		}
	}
	return false
}

// regained ends the damage of a replica that has applied and stored as much as it lost.
func (a *DamageMap) regained(l *recordedLog, s replica.RaftStatus) {
	if h := a.byReplica[l.replica]; h != nil && h.tornThrough > 0 && min(s.Applied, l.synced) >= h.tornThrough {
		h.tornThrough = 0
		a.markIntact(l.replica)
	}
}

// tear truncates the last segment of a partition's log by a byte, if that looks like a torn write.
func (b *Broker) tear(p id.Partition) {
	for _, v := range slices.Backward(b.drive.Files(func(other id.Partition) bool { return other == p })) {
		if !v.Segment() {
			continue
		}
		path := v.Directory + "/" + v.Name
		end := len(b.drive.Volume().Synced(path))
		if first, _ := disk.Unproven(b.drive.BytesIn(v.Directory), v, end-1, end); first > 0 {
			b.drive.DamageAt(path, fault.CutFile, end-1, 0)
			if b.world.realFiles { // a later entry in the commit journal can reveal the damage
				b.world.damageMap.markDamaged(p, v.Owner)
			}
			b.world.trace.StorageEvent(b.name, "damage", "undetectable", "%v from entry %d", p, first)
		}
		return
	}
}
