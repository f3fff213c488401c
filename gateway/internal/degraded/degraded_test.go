package degraded

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestHiddenLeader(t *testing.T) {
	view := partitions.ClusterView{
		Self: 1, BrokenLinks: []partitions.BrokenLink{{A: 1, B: 2, Via: 3}},
		Nodes: []partitions.NodeView{
			{Node: 1, Alive: true}, {Node: 2, Alive: true, CutOff: true}, {Node: 3, Alive: true}, {Node: 4}, {Node: 5},
		},
	}
	for name, c := range map[string]struct {
		replicas []id.Node
		leader   id.Node
		hidden   bool
	}{
		"only replica":                    {[]id.Node{2}, 0, true},
		"last known leader":               {[]id.Node{1, 2, 3}, 2, true},
		"unknown leader":                  {[]id.Node{1, 2, 3}, 0, true},
		"may have replaced a dead leader": {[]id.Node{2, 3, 4}, 4, true},
		"reachable leader":                {[]id.Node{1, 2, 3}, 3, false},
		"no replica behind the link":      {[]id.Node{1, 3, 4}, 0, false},
		"majority is down":                {[]id.Node{2, 4, 5}, 2, false},
		"majority needs the link":         {[]id.Node{1, 2, 4}, 0, false},
	} {
		var a catalog.Assignment
		for _, n := range c.replicas {
			a.Replicas = append(a.Replicas, partitions.Placed{Replica: id.Replica(n), Node: n})
		}
		if _, hidden := HiddenLeader(view, a, c.leader); hidden != c.hidden {
			t.Errorf("%s: hidden is %v", name, hidden)
		}
	}
}
