package native

import (
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestScrubNoticeNamesTheBroker(t *testing.T) {
	overdue := []partitions.LimitUsage{{Limit: partitions.LimitScrubSeconds, Used: 90, Max: 60}}
	view := partitions.ClusterView{Nodes: []partitions.NodeView{{Node: 1}, {Node: 2, NearLimits: overdue}}}
	got := limitNotices(catalog.NewStateMachine().State(), view, 9, 9)
	if len(got) != 1 || !strings.HasPrefix(got[0], "broker 0000000000000002 has 90 seconds") {
		t.Errorf("notices: %q", got)
	}
}

func TestIdleGroupNoticeNamesTheNextToExpire(t *testing.T) {
	near := []partitions.LimitUsage{{Limit: partitions.LimitIdleGroups, Group: "monthly", Used: 800, Max: 1000}}
	view := partitions.ClusterView{Nodes: []partitions.NodeView{{Node: 1, NearLimits: near}}}
	got := limitNotices(catalog.NewStateMachine().State(), view, 9, 9)
	if len(got) != 1 || !strings.HasPrefix(got[0], `the coordinator of group "monthly" has 800 idle groups, and the limit is 1000`) {
		t.Errorf("notices: %q", got)
	}
}

func TestLimitNotices(t *testing.T) {
	fold := catalog.NewStateMachine()
	for i, c := range []catalog.Command{
		catalog.Bootstrap{Cluster: 1, Node: 1},
		catalog.CreateTopic{Name: "orders", Partitions: 4, Placements: catalog.PlaceOn(4, 1)},
	} {
		if r := fold.Apply(id.Offset(i), catalog.Batch(c, 1)).(catalog.Result); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	if got := limitNotices(fold.State(), partitions.ClusterView{}, 2, 6); got != nil {
		t.Errorf("below 80 %%: %q", got)
	}
	orders := func(n int32) id.Partition { return id.Partition{Topic: catalog.FirstUserTopic, Number: n} }
	view := partitions.ClusterView{Nodes: []partitions.NodeView{
		{NearLimits: []partitions.LimitUsage{
			{Limit: partitions.LimitProducers, Partition: orders(0), Used: 8, Max: 10},
			{Limit: partitions.LimitOpenTransactions, Partition: id.Partition{Topic: 99}, Used: 9, Max: 10}, // deleted
			{Limit: 200, Used: 1, Max: 1},
		}},
		{NearLimits: []partitions.LimitUsage{
			{Limit: partitions.LimitProducers, Partition: orders(1), Used: 9, Max: 10},
			{Limit: partitions.LimitGroupMembers, Group: "g", Used: 4, Max: 5},
		}},
	}}
	got := limitNotices(fold.State(), view, 2, 5)
	want := []string{
		"partition orders/1 has 9 producer ids, and the limit is 10; ",
		`group "g" has 4 members, and the limit is 5; `,
		"the cluster has 4 partitions, and the limit is 5; ",
	}
	if len(got) != len(want) {
		t.Fatalf("got %q, want %q", got, want)
	}
	for i := range want {
		if !strings.HasPrefix(got[i], want[i]) {
			t.Errorf("got %q, want %q", got[i], want[i])
		}
	}
}

func TestEveryLimitHasANotice(t *testing.T) {
	for l := range partitions.Limit(255) {
		if _, has := limitTexts[l]; has != (l.String() != "") {
			t.Errorf("limit %d (%s): has a notice: %t", l, l, has)
		}
	}
}
