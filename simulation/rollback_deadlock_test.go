package simulation

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestOnlyAConflictWithMostNewVotersIsADeadlock(t *testing.T) {
	incoming := []partitions.Placed{{Replica: 1, Node: 11}, {Replica: 2, Node: 12}, {Replica: 3, Node: 13}}
	for name, c := range map[string]struct {
		own      forkReplica
		diverged []id.Replica
		want     bool
	}{
		"two diverged":          {forkReplica{incoming: incoming}, []id.Replica{2, 3}, true},
		"one and a rival":       {forkReplica{incoming: incoming, rival: 13}, []id.Replica{2}, true},
		"one that is the rival": {forkReplica{incoming: incoming, rival: 12}, []id.Replica{2}, false},
		"not joint":             {forkReplica{}, []id.Replica{2, 3}, false},
		"diverged itself":       {forkReplica{incoming: incoming, diverged: true}, []id.Replica{1, 2}, false},
	} {
		checker := newForkChecker(&rollback{})
		for _, r := range c.diverged {
			checker.replicas[incoming[r-1]] = &forkReplica{diverged: true, stored: true}
		}
		if got := checker.lacksNewVoters(&c.own); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestRemovedVoterIsADeadlockOnlyIfNoHistoryHasAQuorum(t *testing.T) {
	placed := func(r id.Replica) partitions.Placed { return partitions.Placed{Replica: r, Node: id.Node(10 + r)} }
	before := []partitions.Placed{placed(1), placed(2), placed(4)}
	after := []partitions.Placed{placed(1), placed(2), placed(3)}
	type replicas = map[partitions.Placed]*forkReplica
	for name, c := range map[string]struct {
		change func(replicas, *catalog.Assignment)
		want   bool
	}{
		"deadlocked":               {func(replicas, *catalog.Assignment) {}, true},
		"no rivals":                {func(r replicas, _ *catalog.Assignment) { r[placed(1)].rival = 0 }, false},
		"new voters have a quorum": {func(r replicas, _ *catalog.Assignment) { r[placed(3)].stored = false }, false},
		"no voter was removed":     {func(r replicas, _ *catalog.Assignment) { r[placed(1)].voters = after }, false},
		"a replica has not opened": {func(r replicas, _ *catalog.Assignment) { delete(r, placed(2)) }, false},
		"the old voter still runs": {func(_ replicas, a *catalog.Assignment) { a.Version++ }, false},
	} {
		checker, a := newForkChecker(&rollback{}), catalog.Assignment{Replicas: after}
		checker.replicas = replicas{
			placed(1): {voters: before, rival: 12}, placed(2): {voters: after}, placed(3): {voters: after, stored: true},
		}
		c.change(checker.replicas, &a)
		if got := checker.lacksRemovedVoter(a); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestMissedMoveNeedsARecoveryOnlyIfNoLogHasAQuorum(t *testing.T) {
	on := func(replicas ...id.Replica) (all []partitions.Placed) {
		for _, r := range replicas {
			all = append(all, partitions.Placed{Replica: r, Node: id.Node(10 + r)})
		}
		return all
	}
	before, after := on(1, 2, 3), on(3, 4, 5)
	for name, c := range map[string]struct {
		shared, added forkReplica
		want          bool
	}{
		"old voters":          {forkReplica{voters: before}, forkReplica{}, true},
		"joint":               {forkReplica{voters: on(1, 2, 3, 4, 5), incoming: after, outgoing: before}, forkReplica{}, true},
		"a majority is left":  {forkReplica{voters: on(1, 3, 4)}, forkReplica{}, false},
		"a log has the move":  {forkReplica{voters: before}, forkReplica{voters: after}, false},
		"the catalog is late": {forkReplica{voters: before, assignment: 1}, forkReplica{}, false},
		"no log":              {forkReplica{}, forkReplica{}, false},
	} {
		checker := newForkChecker(&rollback{})
		checker.replicas = map[partitions.Placed]*forkReplica{after[0]: &c.shared, after[1]: &c.added, after[2]: {}}
		if got := checker.needsRemovedVoters(catalog.Assignment{Replicas: after}); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
