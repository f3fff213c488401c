package simulation

import (
	"errors"
	"fmt"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/simulation/internal/disk"
	"troupe/simulation/oracle"
)

// damagedReplica is a replica whose files were corrupted, and what that excuses.
type damagedReplica struct {
	oracle.Harm
	partition id.Partition
	replica   id.Replica
	unhealthy bool // still damaged, as far as the simulator knows
	removed   bool // removed from the partition without being repaired
	baseless  bool // it had no base checkpoint when it was last opened
	// metadataHit is set if a file other than a segment was damaged, and the log has not been
	// opened since.
	metadataHit bool
	// compacted is set if a compacted segment or the manifest was damaged and is not repaired yet.
	compacted bool
	// undetectable is set if damage has looked like a torn write, whether or not it hit records.
	undetectable bool
	// tornThrough is the last entry that such damage may have taken from a replica in a cluster, until
	// the replica has it again.
	tornThrough id.Index
}

// checkPartitionError checks the error of one partition in a response.
func (w *World) checkPartitionError(p id.Partition, t *Topic, err error) {
	if !errors.Is(err, protocol.CodeDamaged) {
		w.checkError(t, err)
		return
	}
	if !w.damageMap.any(p) {
		w.violate(oracle.NewViolation("false-damage", "%v was not damaged, but a client of %s received: %v",
			p, t.Name, err))
		return
	}
	if h := w.damageMap.sole(p); h != nil && !h.Told {
		h.Told = true
		w.trace.Event("damage", "reported", "a client of %v received: %v", p, err)
		if !w.cluster.quarantined(p) {
			w.marks.count(MarkDamageRead)
		}
	}
}

// opened records the result of a recovery. failed is set if the log had an I/O error in this
// instance.
func (w *World) opened(p id.Partition, r id.Replica, found partitions.Recovered, failed bool) {
	w.checkTail(p, found)
	harm := w.damageMap.byReplica[r]
	if damage := found.Damage; damage != nil {
		if damage.File == disk.ManifestFile && w.replicas.group(p).inheriting {
			return // a replica that inherits a log is opened before it has a manifest
		}
		w.damaged(p, r, fmt.Sprintf("%s, %s at byte %d", damage.Reason, damage.File, damage.At))
	} else if harm != nil && harm.metadataHit {
		harm.metadataHit = false
		w.marks.count(MarkDamageMended)
	}
	if failed {
		w.marks.count(MarkReopenAfterError)
	}
	if found.Last > 0 && (found.Newest == nil || found.Last > found.Newest.Index) {
		w.marks.count(MarkReplay)
	}
}

// damaged records that a recovery found damage.
func (w *World) damaged(p id.Partition, r id.Replica, why string) {
	if w.falseDamage(p, r, "the recovery", errors.New(why)) {
		return
	}
	w.marks.count(MarkQuarantined)
	w.trace.Event("damage", "found", "%v: %s", p, why)
}

// falseDamage handles a report of damage. If the replica was never damaged, or has been repaired, it
// records a violation and returns true.
func (w *World) falseDamage(p id.Partition, r id.Replica, source string, err error) bool {
	if w.damageMap.unrepaired(r) {
		return false
	}
	w.violate(oracle.NewViolation("false-damage", "no damage was injected, but %s of replica %d of %v reported: %v",
		source, r, p, err))
	return true
}

// quarantined reports whether any broker found its log of the partition damaged when it last opened
// it.
func (c *Cluster) quarantined(p id.Partition) bool {
	return slices.ContainsFunc(c.brokers, func(b *Broker) bool { return b.drive.Quarantined(p) })
}

// checkDamageReported checks that a response for a quarantined partition reports the damage.
func (c *Client) checkDamageReported(p id.Partition, respErr *protocol.Error) {
	w := c.world
	if w.damageMap.sole(p) != nil && (respErr == nil || respErr.Outcome() == protocol.Done) && c.broker.drive.Quarantined(p) {
		w.violate(oracle.NewViolation("damage-hidden",
			"the log of %v is damaged, but a response for that partition does not report the damage", p))
	}
}
