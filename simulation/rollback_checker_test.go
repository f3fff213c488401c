package simulation

import (
	"testing"

	"troupe/partitions"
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
			checker.replicas[r] = &forkReplica{diverged: true, stored: true}
		}
		if got := checker.lacksNewVoters(&c.own); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
