package partitions_test

import (
	"errors"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

// followerStatus returns the status of follower r, on node 100 + r, with these voters and a log that ends
// at last in term.
func followerStatus(r id.Replica, term id.Term, last id.Index, voters ...id.Replica) partitions.Status {
	return partitions.Status{Replica: r, Node: nodeOf(r), Role: partitions.RoleFollower, LastTerm: term, Last: last, Voters: placed(voters...)}
}

func as(s partitions.Status, change func(*partitions.Status)) partitions.Status {
	change(&s)
	return s
}

func TestSurvivor(t *testing.T) {
	three, five := []id.Replica{1, 2, 3}, []id.Replica{1, 2, 3, 4, 5}
	empty := partitions.Status{Replica: 9, Node: nodeOf(9), Role: partitions.RoleLearner}
	quarantined := func(s *partitions.Status) { s.Role = partitions.RoleQuarantined }
	forgotten := func(s *partitions.Status) { s.Role, s.Forgotten = partitions.RoleQuarantined, true }
	learner := func(s *partitions.Status) { s.Role = partitions.RoleLearner }
	joint := func(incoming, outgoing []id.Replica) func(*partitions.Status) {
		return func(s *partitions.Status) {
			s.Joint, s.Incoming, s.Outgoing = true, placed(incoming...), placed(outgoing...)
		}
	}
	for _, w := range []struct {
		name      string
		from      id.Node
		reachable []partitions.Status
		want      id.Replica // 0: rejected
		wantText  string
	}{
		{"one of three", 0, []partitions.Status{followerStatus(1, 2, 7, three...)}, 1, ""},
		{"one of three, named", nodeOf(1), []partitions.Status{followerStatus(1, 2, 7, three...)}, 1, ""},
		{"nobody", 0, nil, 0, "no voter"},
		{"another is named", nodeOf(2), []partitions.Status{followerStatus(1, 2, 7, three...)}, 0, "is down or has no replica"},
		{"two of three", 0, []partitions.Status{followerStatus(1, 2, 7, three...), followerStatus(3, 2, 7, three...)}, 0, "a majority"},
		{"the other is being repaired", 0, []partitions.Status{followerStatus(1, 2, 7, three...), as(followerStatus(3, 1, 1), quarantined)}, 0, "a majority"},
		{"the other has forgotten", 0, []partitions.Status{followerStatus(1, 2, 7, three...), as(followerStatus(3, 3, 9), forgotten)}, 1, ""},
		{"the one named has forgotten", nodeOf(3), []partitions.Status{followerStatus(1, 2, 7, three...), as(followerStatus(3, 3, 9), forgotten)}, 0, "damaged"},
		{"one made anew is empty", 0, []partitions.Status{followerStatus(1, 2, 7, three...), empty}, 1, ""},
		{"the empty one is named", nodeOf(9), []partitions.Status{followerStatus(1, 2, 7, three...), empty}, 0, "not a voter yet"},
		{"a learner has more", 0, []partitions.Status{followerStatus(1, 2, 7, three...), as(followerStatus(9, 2, 8, three...), learner)}, 0, "stop the broker that has them"},
		{"one opens", 0, []partitions.Status{followerStatus(1, 2, 7, three...), {Replica: 2, Role: partitions.RoleOpening}}, 0, "is still opening"},
		{"one does not answer", 0, []partitions.Status{followerStatus(1, 2, 7, three...), {Replica: 2, Role: partitions.RoleStopped}}, 0, "does not report"},
		{"it leads", 0, []partitions.Status{as(followerStatus(1, 2, 7, three...), func(s *partitions.Status) { s.Role, s.Ready = partitions.RoleLeader, true })}, 0, "has a leader"},
		{"the longer of two of five", 0, []partitions.Status{followerStatus(1, 2, 7, five...), followerStatus(2, 2, 8, five...)}, 2, ""},
		{"the later of two of five", 0, []partitions.Status{followerStatus(1, 3, 7, five...), followerStatus(2, 2, 8, five...)}, 1, ""},
		{"the shorter is named", nodeOf(1), []partitions.Status{followerStatus(1, 2, 7, five...), followerStatus(2, 2, 8, five...)}, 0, "recover from the replica with more entries"},
		{"only one knows of the change", 0, []partitions.Status{followerStatus(1, 2, 7, three...), followerStatus(4, 2, 8, 1, 2, 4)}, 0, "a majority"},
		{"joint, one quorum is there", 0, []partitions.Status{
			as(followerStatus(1, 2, 7, 1, 2, 3, 4), joint([]id.Replica{1, 2, 4}, three)), as(followerStatus(4, 2, 7, 1, 2, 3, 4), joint([]id.Replica{1, 2, 4}, three)),
		}, 1, ""},
		{"joint, both are there", 0, []partitions.Status{
			as(followerStatus(1, 2, 7, 1, 2, 3, 4), joint([]id.Replica{1, 2, 4}, three)), followerStatus(2, 2, 7, three...),
		}, 0, "a majority"},
	} {
		got, err := partitions.Survivor(w.reachable, w.from)
		rejected := errors.Is(err, partitions.ErrNotRecoverable) || errors.Is(err, partitions.ErrNotReady)
		if got.Replica != w.want || rejected != (w.want == 0) || err != nil && !strings.Contains(err.Error(), w.wantText) {
			t.Errorf("%s: replica %d, %v", w.name, got.Replica, err)
		}
	}
}

// Offsets that a recovery skipped do not count as records.
func TestRecordsBetweenOffsets(t *testing.T) {
	const skipped = partitions.InheritedOffsets
	for _, c := range []struct {
		start, end id.Offset
		want       int64
	}{{0, 0, 0}, {3, 10, 7}, {3, skipped + 10, 7}, {skipped + 3, skipped + 10, 7}, {3, 2*skipped + 10, 7}} {
		if got := partitions.Between(c.start, c.end); got != c.want {
			t.Errorf("from %d to %d there are %d records, want %d", c.start, c.end, got, c.want)
		}
	}
}

func nodeOf(r id.Replica) id.Node { return id.Node(100 + r) }

func placed(replicas ...id.Replica) []partitions.Placed {
	var all []partitions.Placed
	for _, r := range replicas {
		all = append(all, partitions.Placed{Replica: r, Node: nodeOf(r)})
	}
	return all
}
