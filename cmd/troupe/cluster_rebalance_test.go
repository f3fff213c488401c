package main

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/simulation/tier"
)

// TestRebalanceAlone checks that a single broker reports that there is nothing to move.
func TestRebalanceAlone(t *testing.T) {
	broker, _ := serving(t)
	for _, arguments := range [][]string{{"--dry-run"}, nil, {"--wait=false", "--output", "json"}} {
		got := troupe(t, "", append([]string{"cluster", "rebalance", "--broker", broker.Gateway}, arguments...)...)
		idle := strings.Contains(strings.ToLower(got.out+got.problems), "no reassignments")
		if got.code != exitOK || !idle && !strings.Contains(got.out, `"ordered": 0`) {
			t.Errorf("%v: exit %d\n%s%s", arguments, got.code, got.out, got.problems)
		}
	}
	if got := troupe(t, "", "cluster", "rebalance", "--moves", "0", "--broker", broker.Gateway); got.code != exitUsage {
		t.Errorf("exit %d\n%s", got.code, got.problems)
	}
}

// TestPlanIsShown prints running, pending and deferred reassignments.
func TestPlanIsShown(t *testing.T) {
	move := func(topic string) []protocol.PlannedMove {
		return []protocol.PlannedMove{{Topic: topic, From: []id.Node{0xa << 60}, To: []id.Node{0xb << 60}, Why: "balance"}}
	}
	var out, problems bytes.Buffer
	s := &session{Session: terminal.Session{Output: "table", Out: &out, Problems: &problems}}
	plan := &protocol.PlanMovesResponse{Moving: move("one"), Next: move("two"), Held: move("three"), Away: []id.Node{0xc << 60}}
	if err := s.showPlan(plan, &protocol.DescribeClusterResponse{}); err != nil {
		t.Fatal(err)
	}
	for _, w := range []string{"one    0          moving  a000  b000  balance", "two    0          next ", "three  0          held "} {
		if !strings.Contains(out.String(), w) {
			t.Errorf("%q is not in\n%s", w, &out)
		}
	}
	if !strings.Contains(problems.String(), "c000000000000000") {
		t.Error(problems.String())
	}
	problems.Reset()
	stuck := &protocol.DescribeClusterResponse{Nodes: []protocol.ClusterNode{
		{Node: 0xa << 60, Alive: true, State: "draining", Replicas: 2}, {Node: 0xb << 60, State: "active"}, {Node: 0xc << 60, State: "gone"}}}
	if err := s.showPlan(&protocol.PlanMovesResponse{}, stuck); err != nil {
		t.Fatal(err)
	}
	if got := problems.String(); !strings.Contains(got, "draining broker a000000000000000 still has 2 replicas: "+
		"the replicas need to move to broker b000000000000000, which is down;") {
		t.Error(got)
	}
}

// TestMovesAreTakenBack interrupts the command while a target broker is frozen. The partition must
// stay on its previous brokers.
func TestMovesAreTakenBack(t *testing.T) {
	tier.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 3)
	must(t, "", "topic", "create", "pets", "--replicas", "1", "--broker", members[0].Gateway)
	must(t, "cat\n", "produce", "pets", "--broker", members[0].Gateway)
	leader := ledBy(t, members[0].Gateway, "pets", members)
	from, err := id.ParseNode(leader.Node)
	if err != nil {
		t.Fatal(err)
	}
	// must not be frozen, or requests would have unknown outcomes
	catalogLeader := ledBy(t, members[0].Gateway, "__catalog", members)
	i := slices.IndexFunc(members, func(m *member) bool { return m != leader && m != catalogLeader })
	frozen := members[i]
	to, err := id.ParseNode(frozen.Node)
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(frozen.PID(), syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	c, err := client.New(client.WithBroker(leader.Gateway))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	assigned, err := c.AssignReplicas(t.Context(), &protocol.AssignReplicasRequest{Topic: "pets", Nodes: []id.Node{to}, If: protocol.AnyAssignment})
	if err != nil {
		t.Fatal(err)
	}
	if moving := must(t, "", "cluster", "partitions", "--unsettled", "--broker", leader.Gateway); !strings.Contains(moving, "pets") {
		t.Errorf("what moves is not shown:\n%s", moving)
	}
	var problems bytes.Buffer
	r := &rebalancing{session: &session{Session: terminal.Session{Problems: &problems}}, broker: c, started: map[partitionName]startedMove{
		{"pets", 0}: {[]id.Node{from}, assigned.Assigned}, {"dogs", 0}: {[]id.Node{from}, assigned.Assigned},
	}}
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	if err := r.cancelMoves(interrupted, interrupted.Err()); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	for _, w := range []string{"cancelled the reassignment of pets/0", "cannot cancel the reassignment of dogs/0: "} {
		if !strings.Contains(problems.String(), w) {
			t.Errorf("%q is not in\n%s", w, &problems)
		}
	}
	awaitTopic(t, leader.Gateway, "pets", "settled where it was", func(p *protocol.DescribedPartition) bool {
		return p.Settled && p.Leader == from && len(p.Replicas) == 1 && p.Replicas[0] == from
	})
	if err := syscall.Kill(frozen.PID(), syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	if got := must(t, "", "consume", "pets", "--until", "end", "--broker", frozen.Gateway); got != "cat\n" {
		t.Errorf("read %q", got)
	}
}
