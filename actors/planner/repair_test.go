package planner

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestRepairWhenMostOfTheTargetIsLost(t *testing.T) {
	type nodes = []id.Node
	for _, c := range []struct {
		name                 string
		to, ruined, lost     nodes // the partition starts on brokers 1, 2 and 3
		leaderless, repaired bool
	}{
		{name: "an old and a new replica", to: nodes{2, 3, 4}, lost: nodes{3, 4}, repaired: true},
		{name: "two new replicas", to: nodes{3, 4, 5}, lost: nodes{4, 5}, repaired: true},
		{name: "growth", to: nodes{1, 2, 3, 4, 5}, lost: nodes{3, 4, 5}, repaired: true},
		{name: "the only new replica", to: nodes{4}, lost: nodes{4}, repaired: true},
		{name: "the only remaining replica", to: nodes{3}, lost: nodes{3}, repaired: true},
		{name: "no leader", to: nodes{2, 3, 4}, lost: nodes{3, 4}, leaderless: true},
		{name: "two old replicas", to: nodes{2, 3, 4}, lost: nodes{2, 3}},
		{name: "during a rebuild", to: nodes{2, 3, 4}, ruined: nodes{1}, lost: nodes{3, 4}},
		{name: "no move", to: nodes{1, 2, 3}, lost: nodes{2, 3}},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newModelCluster(t, 1, 2, 3)
			w.settle()
			w.create("orders", 1, nil)
			w.bringUp(4, 5)
			at := id.Partition{Topic: catalog.FirstUserTopic}
			w.must(catalog.Assign{Partition: at, Nodes: c.to, Replace: replaced(w.at(), c.ruined), If: catalog.AnyVersion})
			for _, r := range w.at().All() {
				w.lost[r.Replica] = slices.Contains(c.lost, r.Node)
			}
			var got, want []id.Replica
			if c.repaired {
				want = replaced(w.at(), c.lost)
			}
			in := w.input()
			in.Leaderless = map[id.Partition]bool{at: c.leaderless}
			steps, _ := w.planner.repair(in)
			for _, step := range steps {
				w.must(step.Command)
				got = append(got, step.Command.(catalog.Assign).Replace...)
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("replaced replicas (-want +got):\n%s", diff)
			}
		})
	}
}
