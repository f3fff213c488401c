package catalog

import (
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Recovery records that a partition permanently lost a majority of its replicas, and continued from
// the log of one survivor.
//
// That log becomes the start of a new replica on the same node, the heir. The heir is the sole
// voter, under an ID that no replica has voted for. Every old ID is Ruined at once, and Doomed when
// the heir leads. So the old replicas can never vote for the heir or count toward its quorum.
//
// The old replicas stop when their brokers apply this record. Until then, readers and brokers that
// have seen the heir's terms, which are higher than all of theirs, discard their responses. See
// partitions.Inheritance.
type Recovery struct {
	At       id.Timestamp
	Survivor partitions.Placed
	Heir     id.Replica
	GivenUp  []partitions.Placed // all other replicas that were not already Ruined, ordered by replica
	Version  id.Offset           // of the resulting assignment
}

// Recover is the command that continues a partition from one replica after its majority is
// permanently lost. The proposer must have verified that no majority is available, and that no
// available replica has more data.
type Recover struct {
	Partition id.Partition
	Survivor  id.Replica
	// If is the Version of the assignment that the proposer examined, which bounds the possible
	// members. AnyVersion is not allowed.
	If id.Offset
	At id.Timestamp
}

// maxRecoveries is how many of a partition's latest recoveries are kept.
const maxRecoveries = 16

// Inherits returns the replica whose log heir started from, or 0.
func (a Assignment) Inherits(heir id.Replica) id.Replica {
	for _, r := range a.Recoveries {
		if r.Heir == heir {
			return r.Survivor.Replica
		}
	}
	return 0
}

// RecoveriesUpTo returns how many recoveries are remembered up to the one that created an heir, and
// how many of those came after its survivor was created.
func (a Assignment) RecoveriesUpTo(heir id.Replica) (all, newer int) {
	survivor := a.Inherits(heir)
	for _, r := range a.Recoveries {
		if r.Heir <= heir {
			all++
			if r.Heir > survivor {
				newer++
			}
		}
	}
	return all, newer
}

// Survivors returns the replicas that a partition can be recovered from. From DamagedRecovery on,
// they include the ruined ones, whose files are kept until the leader reports them as removed.
func (s *State) Survivors(a Assignment) []partitions.Placed {
	if s.Level >= DamagedRecovery {
		return a.All()
	}
	return a.Whole()
}

// Whole returns every replica that may be a member of the partition and is not Ruined.
func (a Assignment) Whole() []partitions.Placed {
	return slices.DeleteFunc(a.All(), func(p partitions.Placed) bool { return slices.Contains(a.Ruined, p.Replica) })
}

// Recoverable returns partitions.ErrUnknownTopic or partitions.ErrNotRecoverable unless Recover
// could continue the partition after the loss of its majority.
func (s *State) Recoverable(p id.Partition) error {
	a, ok := s.Assignment(p)
	switch {
	case !ok:
		return fmt.Errorf("partition %v: %w", p, partitions.ErrUnknownTopic)
	case p == Partition():
		return fmt.Errorf("partition %v holds the catalog; recover it with `troupe cluster recover`: %w",
			p, partitions.ErrNotRecoverable)
	case len(s.Survivors(a)) < 2:
		return fmt.Errorf("partition %v has a single replica, on broker %v: restart that broker; "+
			"if its data directory is lost, the records cannot be recovered and you can only delete the topic: %w",
			p, a.Replicas[0].Node, partitions.ErrNotRecoverable)
	}
	return nil
}

// RecoverableIfDamaged is Recoverable, but from DamagedRecovery on it allows a single replica, which
// may be damaged.
func (s *State) RecoverableIfDamaged(p id.Partition) error {
	if _, ok := s.Assignment(p); ok && p != Partition() && s.Level >= DamagedRecovery {
		return nil
	}
	return s.Recoverable(p)
}

func (c Recover) apply(next *State) (Result, error) {
	if err := next.RecoverableIfDamaged(c.Partition); err != nil {
		return Result{}, err
	}
	a, _ := next.Assignment(c.Partition)
	t, whole := next.StoredTopic(c.Partition.Topic), next.Survivors(a)
	if c.If != a.Version {
		return Result{Topic: t}, fmt.Errorf("partition %v: the assignment has changed: its version is %d, but the "+
			"request expects %d; check the current assignment and try again: %w",
			c.Partition, a.Version, c.If, ErrAssignmentChanged)
	}
	at := slices.IndexFunc(whole, func(p partitions.Placed) bool { return p.Replica == c.Survivor })
	if at < 0 {
		return Result{Topic: t}, fmt.Errorf("partition %v: replica %d does not belong to the partition or has lost its log: %w",
			c.Partition, c.Survivor, partitions.ErrNotRecoverable)
	}
	survivor := whole[at]
	if node := next.Nodes[survivor.Node]; node != nil && node.State == Gone {
		return Result{Topic: t}, fmt.Errorf("partition %v: broker %v was permanently removed from the cluster: %w",
			c.Partition, survivor.Node, ErrUnknownNode)
	}
	return Result{Topic: next.recoverFrom(c.Partition, a, survivor, c.At)}, nil
}

// recoverFrom assigns a partition to a new heir of survivor, and marks all old replicas as Ruined.
func (s *State) recoverFrom(p id.Partition, a Assignment, survivor partitions.Placed, at id.Timestamp) *Topic {
	heir := s.place(survivor.Node)
	record := Recovery{At: at, Survivor: survivor, Heir: heir.Replica, Version: s.Version}
	for _, p := range a.Whole() {
		if p != survivor {
			record.GivenUp = append(record.GivenUp, p)
		}
	}
	sortPlaced(record.GivenUp)
	to := Assignment{
		Founders: a.Founders, Replicas: []partitions.Placed{heir}, Leaving: a.All(), Version: s.Version, Settled: a.Settled,
		Recoveries: append(slices.Clone(a.Recoveries), record),
	}
	to.Recoveries = to.Recoveries[max(0, len(to.Recoveries)-maxRecoveries):]
	sortPlaced(to.Leaving)
	for _, p := range to.Leaving {
		to.Ruined = append(to.Ruined, p.Replica)
	}
	return s.assign(p, to)
}
