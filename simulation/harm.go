package simulation

import (
	"errors"
	"fmt"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// damagedReplica is a replica whose files were damaged, and what that excuses.
type damagedReplica struct {
	oracle.Harm
	partition id.Partition
	replica   id.Replica
	sick      bool // damaged now, as far as the plan of faults knows
	needless  bool // no member any more, and damaged as it is
	// beside: a file beside the segments was hit, and no opening has looked at it yet.
	beside bool
	// compacted is set if a compacted segment or the manifest was damaged and is not repaired yet.
	compacted bool
}

// refused looks at what one partition's answer says went wrong.
func (w *World) refused(p id.Partition, t *Topic, err error) {
	if !errors.Is(err, protocol.CodeDamaged) {
		w.answered(t, err)
		return
	}
	if !w.damageMap.any(p) {
		w.violate(oracle.NewViolation("false-damage", "%v was not damaged, but a client of %s received: %v",
			p, t.Name, err))
		return
	}
	if h := w.damageMap.sole(p); h != nil && !h.Told {
		h.Told = true
		w.trace.event("damage", "reported", "a client of %v received: %v", p, err)
		if !w.cluster.quarantined(p) {
			w.marks.count(MarkDamageRead)
		}
	}
}

// opened notes what an opening has found; doubted: its log had seen an error in this life.
func (w *World) opened(p id.Partition, r id.Replica, found partitions.Recovered, doubted bool) {
	harm := w.damageMap.harmed[r]
	if damage := found.Damage; damage != nil {
		if damage.File == manifestFile && w.replicas.group(p).inheriting {
			return // an heir is opened before it has a manifest
		}
		w.damaged(p, r, fmt.Sprintf("%s, %s at byte %d", damage.Reason, damage.File, damage.At))
	} else if harm != nil && harm.beside {
		harm.beside = false
		w.marks.count(MarkDamageMended)
	}
	if doubted {
		w.marks.count(MarkReopenAfterError)
	}
	if index, _ := stands(found.Newest); found.Last > index {
		w.marks.count(MarkReplay)
	}
}

// damaged notes that an opening has found damage.
func (w *World) damaged(p id.Partition, r id.Replica, why string) {
	if w.unharmed(p, r, "the recovery", errors.New(why)) {
		return
	}
	w.marks.count(MarkQuarantined)
	w.trace.event("damage", "found", "%v: %s", p, why)
}

// unharmed tells that a replica was never damaged. What says that it is gives a false alarm.
func (w *World) unharmed(p id.Partition, r id.Replica, who string, err error) bool {
	if w.damageMap.harmed[r] != nil {
		return false
	}
	w.violate(oracle.NewViolation("false-damage", "no damage was injected, but %s of replica %d of %v reported: %v",
		who, r, p, err))
	return true
}

// quarantined implements brokerDisk.
func (d *Disk) quarantined(p id.Partition) bool {
	for _, t := range d.newest { // any order: one of them is the partition's
		if t.partition == p && !t.closed && t.recovered.Damage != nil {
			return true
		}
	}
	return false
}

// quarantined tells whether some broker found its log of the partition damaged when it opened it last.
func (c *Cluster) quarantined(p id.Partition) bool {
	return slices.ContainsFunc(c.brokers, func(b *Broker) bool { return b.disk.quarantined(p) })
}

// admitted demands that an answer out of a quarantined partition says so.
func (c *Client) admitted(p id.Partition, refused *protocol.Error) {
	w := c.world
	if w.damageMap.sole(p) != nil && (refused == nil || refused.Outcome() == protocol.Done) && c.broker.disk.quarantined(p) {
		w.violate(oracle.NewViolation("damage-hidden",
			"the log of %v is damaged, but a response for that partition does not report the damage", p))
	}
}
