package simulation

import (
	"time"

	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// given is a partition in one epoch of a group: one member has it at most.
type given struct {
	group     string
	partition id.Partition
	epoch     int32
}

// told looks at which partitions a member is told to read that was at an epoch.
func (w *World) told(m *Member, before, epoch int32, all []id.Partition) {
	w.trace.mix(uint64(epoch))
	if epoch < before {
		w.violate(oracle.NewViolation("epoch-fell", "%s received epoch %d of %s, and later the lower epoch %d",
			m.member, before, m.group, epoch))
	}
	for _, p := range all {
		g := given{m.group, p, epoch}
		if other := w.given[g]; other != "" && other != m.member {
			w.violate(oracle.NewViolation("two-owners", "%s and %s were both assigned %v in group %s, epoch %d",
				other, m.member, p, m.group, epoch))
		}
		w.given[g] = m.member
	}
}

// tenure begins when a member is given a partition.
func (w *World) tenure(m *Member, p id.Partition) *oracle.Tenure {
	w.trace.event(m.client.name, "assigned", "%v in group %s, epoch %d", p, m.group, m.epoch)
	t := &oracle.Tenure{Group: m.group, Member: m.member, Partition: p, From: w.scheduler.Now(), Until: w.scheduler.Now()}
	w.history.Tenures = append(w.history.Tenures, t)
	return t
}

func (w *World) commits(m *Member, p id.Partition, at id.Offset) *oracle.GroupCommit {
	c := &oracle.GroupCommit{Group: m.group, Member: m.member, Partition: p, Offset: at, Invoked: w.scheduler.Now(), Completed: oracle.Never}
	w.history.Commits = append(w.history.Commits, c)
	return c
}

// reached notes how far a group has come, as a member is told that begins there.
func (w *World) reached(m *Member, p id.Partition, invoked time.Duration, at id.Offset) {
	if at > 0 {
		w.marks.count(MarkTakenOver)
	}
	w.history.Offsets = append(w.history.Offsets, &oracle.GroupOffset{Group: m.group, Partition: p, Offset: at, Invoked: invoked, Completed: w.scheduler.Now()})
}
