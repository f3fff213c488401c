package partitions

import (
	"cmp"
	"fmt"
	"slices"

	"troupe/partitions/id"
)

// RecoveryPlan describes what a recovery of a partition would do.
type RecoveryPlan struct {
	// Available is set if the partition has a leader. The plan then has nothing else.
	Available bool
	// Survivor is the replica whose log is kept.
	Survivor Status
	// Fuller is another broker whose replica has more entries than Survivor, or 0.
	Fuller id.Node
	// Unreachable lists the brokers that have a replica and could not be queried.
	Unreachable []id.Node
}

// PlanRecovery chooses the replica to recover from. members are the reachable replicas of the
// partition. replaced are the reachable ones that the catalog has given up, but not yet deleted.
// from is the broker that the operator has named, or 0.
//
// An intact voter is preferred, as by Survivor. If there is none, the choice is the most complete
// log that can be read, by last term and then index. The operator may name a damaged replica that
// has more than the intact ones, or any replica if none is intact. The errors are Survivor's.
func PlanRecovery(members, replaced []Status, from id.Node) (RecoveryPlan, error) {
	able, err := withoutQuorum(members)
	if err != nil {
		return RecoveryPlan{}, err
	}
	all := slices.Concat(members, replaced)
	best := fullestReplica(all, 0)
	plan := func(s Status) RecoveryPlan {
		if best.exceeds(&s) && best.Node != s.Node {
			return RecoveryPlan{Survivor: s, Fuller: best.Node}
		}
		return RecoveryPlan{Survivor: s}
	}
	if slices.ContainsFunc(able, func(s Status) bool { return s.canRecover() }) {
		s, err := Survivor(members, from)
		switch {
		case err == nil:
			return plan(s), nil
		case from == 0 || from != best.Node ||
			slices.ContainsFunc(able, func(s Status) bool { return s.canRecover() && !best.exceeds(&s) }):
			return RecoveryPlan{}, err
		}
		return plan(best), nil
	}
	for _, s := range able {
		if s.Role == RoleQuarantined {
			return RecoveryPlan{}, fmt.Errorf("replica %d on broker %v is still being repaired from the other "+
				"replicas, which loses no records: %w", s.Replica, s.Node, ErrNotReady)
		}
	}
	for _, s := range replaced {
		if err := s.unreported(); err != nil {
			return RecoveryPlan{}, err
		}
	}
	switch chosen := fullestReplica(all, from); {
	case chosen.Last > 0:
		return plan(chosen), nil
	case from != 0:
		return RecoveryPlan{}, fmt.Errorf("broker %v is down or has no readable replica of this partition: %w",
			from, ErrNotRecoverable)
	}
	return RecoveryPlan{}, fmt.Errorf("no reachable replica has a readable log; start the brokers that are down, or "+
		"delete the topic and restore it from a backup: %w", ErrNotRecoverable)
}

// fullestReplica returns the replica with the highest last term and index on a broker, or on any if
// that is 0. A tie goes to the oldest replica. The result is zero if all logs are empty.
func fullestReplica(all []Status, on id.Node) (best Status) {
	byID := func(a, b Status) int { return cmp.Compare(a.Replica, b.Replica) }
	for _, s := range slices.SortedFunc(slices.Values(all), byID) {
		if (on == 0 || s.Node == on) && s.Last > 0 && s.exceeds(&best) {
			best = s
		}
	}
	return best
}

// AbandonedLog is the log of a replica that a recovery has abandoned. Its broker keeps it for a
// while, because it may have the only copy of some records.
type AbandonedLog struct {
	Path  string       // of the replica's directory
	Since id.Timestamp // when it was set aside, rounded down to a second
	Bytes int64
}
