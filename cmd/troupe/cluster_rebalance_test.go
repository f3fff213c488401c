package main

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	clustercmd "troupe/cmd/troupe/internal/command/cluster"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// TestRebalanceAlone checks that a single broker reports that there is nothing to move.
func TestRebalanceAlone(t *testing.T) {
	broker, _ := serving(t)
	for _, arguments := range [][]string{{"--dry-run"}, nil, {"--wait=false", "--output", "json"}} {
		got := troupe(t, "", append([]string{"cluster", "rebalance", "--broker", broker.Gateway}, arguments...)...)
		idle := strings.Contains(strings.ToLower(got.out+got.problems), "no reassignments")
		if got.code != cli.ExitOK || !idle && !strings.Contains(got.out, `"ordered": 0`) {
			t.Errorf("%v: exit %d\n%s%s", arguments, got.code, got.out, got.problems)
		}
	}
	if got := troupe(t, "", "cluster", "rebalance", "--moves", "0", "--broker", broker.Gateway); got.code != cli.ExitUsage {
		t.Errorf("exit %d\n%s", got.code, got.problems)
	}
}

// TestMovesAreTakenBack interrupts the command while a target broker is frozen. The partition must
// stay on its previous brokers.
func TestMovesAreTakenBack(t *testing.T) {
	testenv.Long(t)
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
	r := &clustercmd.Rebalancing{Session: &cli.Session{Session: terminal.Session{Problems: &problems}}, Broker: c, Started: map[clustercmd.PartitionName]clustercmd.StartedMove{
		{Topic: "pets", Number: 0}: {From: []id.Node{from}, Assigned: assigned.Assigned}, {Topic: "dogs", Number: 0}: {From: []id.Node{from}, Assigned: assigned.Assigned},
	}}
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	if err := r.CancelMoves(interrupted, interrupted.Err()); !errors.Is(err, context.Canceled) {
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
