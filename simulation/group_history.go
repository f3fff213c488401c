package simulation

import (
	"time"

	"troupe/partitions/id"
	"troupe/simulation/oracle"
	"troupe/simulation/timeline"
)

// ownerKey identifies a partition in one epoch of a group. It has at most one owner.
type ownerKey struct {
	group     string
	partition id.Partition
	epoch     int32
}

// checkAssignment checks the epoch and partitions that a member received while it was at epoch
// before.
func (w *World) checkAssignment(m *Member, before, epoch int32, all []id.Partition) {
	w.trace.Mix(uint64(epoch))
	if epoch < before {
		w.violate(oracle.NewViolation("epoch-fell", "%s received epoch %d of %s, and later the lower epoch %d",
			m.member, before, m.group, epoch))
	}
	for _, p := range all {
		g := ownerKey{m.group, p, epoch}
		if other := w.owners[g]; other != "" && other != m.member {
			w.violate(oracle.NewViolation("two-owners", "%s and %s were both assigned %v in group %s, epoch %d",
				other, m.member, p, m.group, epoch))
		}
		w.owners[g] = m.member
	}
}

// tenure records that a member has been assigned a partition.
func (w *World) tenure(m *Member, p id.Partition) *oracle.Tenure {
	w.trace.MixEvent(m.client.name, "assigned")
	w.recordPartition(p, timeline.Event{Kind: timeline.KindAssign, Source: m.client.name, What: "assigned", Group: m.group})
	t := &oracle.Tenure{Group: m.group, Member: m.member, Partition: p, From: w.scheduler.Now(), Until: w.scheduler.Now()}
	w.history.Tenures = append(w.history.Tenures, t)
	return t
}

func (w *World) recordCommit(m *Member, p id.Partition, at id.Offset) *oracle.GroupCommit {
	c := &oracle.GroupCommit{Group: m.group, Member: m.member, Partition: p, Offset: at, Invoked: w.scheduler.Now(), Completed: oracle.Never}
	w.history.Commits = append(w.history.Commits, c)
	return c
}

// recordGroupOffset records the committed offset that a member received when it started to read a
// partition.
func (w *World) recordGroupOffset(m *Member, p id.Partition, invoked time.Duration, at id.Offset) {
	if at < 0 && w.deleted[p] {
		return // a topic's offsets are deleted with it
	}
	if at > 0 {
		w.marks.count(MarkTakenOver)
	}
	w.history.Offsets = append(w.history.Offsets, &oracle.GroupOffset{Group: m.group, Partition: p, Offset: at, Invoked: invoked, Completed: w.scheduler.Now()})
}
