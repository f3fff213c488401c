package cluster

import (
	"bytes"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// TestPlanIsShown prints running, pending and deferred reassignments.
func TestPlanIsShown(t *testing.T) {
	move := func(topic string) []protocol.PlannedMove {
		return []protocol.PlannedMove{{Topic: topic, From: []id.Node{0xa << 60}, To: []id.Node{0xb << 60}, Why: "balance"}}
	}
	var out, problems bytes.Buffer
	s := &cli.Session{Session: terminal.Session{Output: "table", Out: &out, Problems: &problems}}
	plan := &protocol.PlanMovesResponse{Moving: move("one"), Next: move("two"), Held: move("three"), Away: []id.Node{0xc << 60}}
	plan.Moving[0].Bytes, plan.Held[0].Bytes, plan.SecondsLeft, plan.BalancingOff = 30<<20, 50<<20, 200, true
	if err := showPlan(s, plan, &protocol.DescribeClusterResponse{}); err != nil {
		t.Fatal(err)
	}
	for _, w := range []string{"one    0          moving  a000  b000  30 MiB  balance", "two    0          next ", "three  0          held "} {
		if !strings.Contains(out.String(), w) {
			t.Errorf("%q is not in\n%s", w, &out)
		}
	}
	for _, w := range []string{
		"c000000000000000", "automatic balancing is off", "30 MiB left to copy, about 3 minutes at", "50 MiB deferred",
	} {
		if !strings.Contains(problems.String(), w) {
			t.Errorf("%q is not in\n%s", w, &problems)
		}
	}
	problems.Reset()
	stuck := &protocol.DescribeClusterResponse{Nodes: []protocol.ClusterNode{
		{Node: 0xa << 60, Alive: true, State: "draining", Replicas: 2}, {Node: 0xb << 60, State: "active"}, {Node: 0xc << 60, State: "gone"}}}
	if err := showPlan(s, &protocol.PlanMovesResponse{}, stuck); err != nil {
		t.Fatal(err)
	}
	if got := problems.String(); !strings.Contains(got, "draining broker a000000000000000 still has 2 replicas: "+
		"the replicas need to move to broker b000000000000000, which is down;") {
		t.Error(got)
	}
}
