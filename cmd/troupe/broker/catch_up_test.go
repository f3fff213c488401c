package broker

import (
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// TestCaughtUp decides from a leader's status whether another broker may be stopped.
func TestCaughtUp(t *testing.T) {
	peer := func(n id.Node, state string, active, learner bool) partitions.PeerStatus {
		return partitions.PeerStatus{Placed: partitions.Placed{Node: n}, State: state, Active: active, Learner: learner}
	}
	three := []partitions.Placed{{Replica: 1, Node: 1}, {Replica: 2, Node: 2}, {Replica: 3, Node: 3}}
	inSync := []partitions.PeerStatus{peer(2, "replicate", true, false), peer(3, "replicate", true, false)}
	growing := catalog.Assignment{Replicas: three, Version: 1, Fresh: 2}
	moving := catalog.Assignment{Replicas: append(three[:2:2], partitions.Placed{Replica: 4, Node: 4}), Leaving: three[2:], Version: 1, Fresh: 4}
	for name, c := range map[string]struct {
		ready  bool
		peers  []partitions.PeerStatus
		moves  catalog.Assignment // three settled replicas if empty
		absent string             // nodes
		want   bool
	}{
		"all level":                     {ready: true, peers: []partitions.PeerStatus{peer(2, "replicate", true, false), peer(3, "replicate", true, false)}, want: true},
		"one behind":                    {ready: true, peers: []partitions.PeerStatus{peer(2, "replicate", true, false), peer(3, partitions.StateBehind, true, false)}},
		"one silent":                    {ready: true, peers: []partitions.PeerStatus{peer(2, "replicate", true, false), peer(3, "replicate", false, false)}},
		"one absent":                    {ready: true, peers: []partitions.PeerStatus{peer(2, "replicate", true, false), peer(3, "probe", false, false)}, absent: "3", want: true},
		"a learner":                     {ready: true, peers: []partitions.PeerStatus{peer(2, "replicate", true, false), peer(3, "snapshot", true, true)}},
		"new replicas have not joined":  {ready: true},
		"growth is not complete":        {ready: true, peers: inSync, moves: growing},
		"a move for balance":            {ready: true, peers: append(inSync[:2:2], peer(4, "snapshot", true, true)), moves: moving, want: true},
		"the only old voter is absent":  {moves: growing, absent: "1", want: true},
		"no leader yet":                 {absent: "3"},
		"no leader, for want of others": {absent: "23", want: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := partitions.Status{Ready: c.ready, Peers: c.peers}
			if c.ready {
				s.Role = partitions.RoleLeader
			}
			if c.moves.Replicas == nil {
				c.moves.Replicas = three
			}
			if got := caughtUp(s, c.moves, func(n id.Node) bool { return strings.Contains(c.absent, n.String()[15:]) }); got != c.want {
				t.Errorf("%v", got)
			}
		})
	}
}

// After a quick restart the leader may report a replica as in sync that has not opened its log.
func TestFollows(t *testing.T) {
	leader := partitions.Status{Ready: true, Role: partitions.RoleLeader, Replica: 1, Term: 3}
	for _, c := range []struct {
		local partitions.Status
		want  bool
	}{
		{partitions.Status{Leader: 1, Term: 3}, true},
		{partitions.Status{Term: 3}, false},
		{partitions.Status{Leader: 1, Term: 2}, false},
		{partitions.Status{Leader: 1, Term: 3, Problem: "quarantined"}, false},
	} {
		if got := follows(c.local, leader); got != c.want {
			t.Errorf("%+v: got %v", c.local, got)
		}
	}
}

func TestWaitIsFutile(t *testing.T) {
	a := catalog.Assignment{Replicas: []partitions.Placed{{Node: 1}, {Node: 2}, {Node: 3}}}
	for name, c := range map[string]struct {
		held                bool
		absent, quarantined string // nodes
		want                bool
	}{
		"an election":                       {},
		"one quarantined":                   {quarantined: "1"},
		"two quarantined, on other brokers": {quarantined: "12", want: true},
		"two quarantined, with a replica":   {held: true, quarantined: "12"},
		"one quarantined, after an outage":  {held: true, quarantined: "1", absent: "3", want: true},
		"an election after an outage":       {held: true, absent: "3"},
	} {
		absent := func(n id.Node) bool { return strings.Contains(c.absent, n.String()[15:]) }
		quarantined := func(r partitions.Placed) bool { return strings.Contains(c.quarantined, r.Node.String()[15:]) }
		if got := cannotElect(a, absent, quarantined) && !awaitsRecovery(a, c.held, absent); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}

	// The catalog has abandoned two quarantined replicas, and their replacements cannot join.
	a.Leaving, a.Ruined = []partitions.Placed{{Replica: 4, Node: 1}, {Replica: 5, Node: 2}}, []id.Replica{4, 5}
	if !cannotElect(a, func(id.Node) bool { return false }, func(partitions.Placed) bool { return false }) {
		t.Error("a broker without a replica waits for a partition with two lost replicas")
	}
}
