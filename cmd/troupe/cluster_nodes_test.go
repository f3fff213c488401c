package main

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/simulation/tier"
)

// TestTransfer transfers leadership manually.
func TestTransfer(t *testing.T) {
	tier.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 3)
	at := "--broker=" + members[0].Gateway
	must(t, "", "topic", "create", "pets", "--replicas", "3", at)
	first := map[string]id.Node{} // preferred leaders; balancing would undo a transfer to one of them
	for _, topic := range []string{"__catalog", "pets"} {
		awaitTopic(t, members[0].Gateway, topic, "settled", func(p *protocol.DescribedPartition) bool {
			first[topic] = p.Replicas[0]
			return fullyInSync(p)
		})
	}
	for _, m := range members {
		if m.Node != first["__catalog"].String() && m.Node != first["pets"].String() {
			must(t, "", "cluster", "transfer", "pets/0", "--to", m.Node, "--wait", at)
			return
		}
	}
	t.Fatal("there is no third broker")
}

// TestStillness checks that a stall is reported after stallTime, and again at that interval.
func TestStillness(t *testing.T) {
	now := time.Unix(0, 0)
	s := stallWatch{now: func() time.Time { return now }}
	var reported []int
	for second := range 60 {
		now = time.Unix(int64(second), 0)
		left := int64(2)
		if second >= 40 {
			left = 1
		}
		if s.stalled(left) {
			reported = append(reported, second)
		}
	}
	if diff := cmp.Diff([]int{15, 30, 55}, reported); diff != "" {
		t.Error(diff)
	}
}

// TestRemains checks the advice after a decommission, also when another broker has the same
// address.
func TestRemains(t *testing.T) {
	cluster := &protocol.DescribeClusterResponse{Nodes: []protocol.ClusterNode{
		{Node: 1, Gateway: "10.0.0.1:9642", Alive: true}, {Node: 2, Gateway: "10.0.0.2:9642"}, {Node: 3, Gateway: "10.0.0.1:9642"}, {Node: 4},
		{Node: 5, Alive: true}, {Node: 6, Gateway: "10.0.0.6:9642", Alive: true}, {Node: 7, Gateway: "10.0.0.6:9642", Alive: true},
	}}
	down := "it was already down; you can delete its data directory if it still exists"
	want := map[id.Node]string{
		1: "stop its process and delete its data directory", 2: down, 4: down, 5: "stop its process and delete its data directory",
		3: "the removed broker was already down. Another broker, 0000000000000001, now has the same address: " +
			"do not stop that broker or delete its data directory",
		6: "stop its process if it is still running, and delete its data directory. Take care not to stop broker " +
			"0000000000000007, which has the same address",
	}
	got := map[id.Node]string{}
	for node := range want {
		got[node] = afterDecommission(cluster, node)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// TestNodeOperations drains a broker, undoes the drain, and decommissions a broker, all under load.
func TestNodeOperations(t *testing.T) {
	tier.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 4, "--http", "127.0.0.1:0")
	at := "--broker=" + members[0].Gateway
	must(t, "", "topic", "create", "crash", "--replicas", "3", "--partitions", "3", at)
	w := startWriters(t, members[1].Gateway)
	w.awaitAcknowledged(t, 500)

	last := members[3]
	must(t, "", "cluster", "drain", last.Node, "--wait", at)
	if out := must(t, "", "cluster", "nodes", at); !strings.Contains(out, "draining") {
		t.Error(out)
	}
	w.awaitAcknowledged(t, 500)
	if got := troupe(t, "", "cluster", "drain", members[2].Node, at); got.code != exitFailed || !strings.Contains(got.problems, "crash") {
		t.Errorf("too few are left: exit %d, %s", got.code, got.problems)
	}
	must(t, "", "cluster", "drain", last.Node, "--undo", at)
	must(t, "", "cluster", "decommission", last.Node, at)
	await(t, last.Gateway, "unready", func(*client.Client) (bool, error) {
		status, body := get(t, last.HTTP, "/readyz")
		return status == http.StatusServiceUnavailable && strings.Contains(body, "decommissioned"), nil
	})
	if err := last.Drain(); err != nil {
		t.Errorf("SIGTERM: %v", err)
	}
	if got := troupe(t, "", "cluster", "decommission", last.Node, at); got.code == exitOK {
		t.Error("who is gone is let go again")
	}
	last.restart(t)
	last.awaitLog(t, 1, "this broker was decommissioned")
	w.awaitAcknowledged(t, 500)
	w.finish()
	w.verify(t, members[2].Gateway)
}

// TestLostBrokerIsNotMissed decommissions a broker that is permanently lost. Gossip lists it as
// down for a long time, but the metrics must not.
func TestLostBrokerIsNotMissed(t *testing.T) {
	tier.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 4, "--http", "127.0.0.1:0")
	at, lost := members[0].Gateway, members[3]
	shows := func(line string) {
		t.Helper()
		await(t, at, line, func(*client.Client) (bool, error) {
			_, body := get(t, members[0].HTTP, "/metrics")
			return strings.Contains(body, "\n"+line+"\n"), nil
		})
	}
	lost.Kill()
	shows(`troupe_membership_members{state="down"} 1`)
	must(t, "", "cluster", "decommission", lost.Node, "--broker", at)
	shows(`troupe_membership_members{state="down"} 0`)
	shows(`troupe_membership_members{state="left"} 1`)
}
