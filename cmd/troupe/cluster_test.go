package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"troupe/cmd/troupe/health"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/protocol"
	"troupe/simulation/tier"
)

// TestUnhealthy checks how a cluster's problems are reported to users and to scripts.
func TestUnhealthy(t *testing.T) {
	cluster := &protocol.DescribeClusterResponse{Cluster: 1, Topics: 1, Partitions: 2, Self: 3, Leaderless: 1, CatalogLeader: 1, Nodes: []protocol.ClusterNode{
		{Node: 1, Gateway: "127.0.0.1:9642", Version: "test", Alive: true, AgeMillis: 1234, Problems: []string{"topic pets, partition 1: quarantined"}},
		{Node: 2, Gateway: "127.0.0.1:9652", Version: "test", AgeMillis: -1},
		{Node: 0x5 << 60, Gateway: "127.0.0.1:9642", Version: "test", AgeMillis: -1},
		{Node: 3, Alive: true},
		{Node: 4, State: "gone", AgeMillis: 90_000, Problems: []string{"disk full"}},
	}}
	want := []string{"NOT HEALTHY, 4 brokers (2 down)", "\n\n2 of 4 brokers are down: 1 partition without a leader and unavailable for writes", "topic pets, partition 1: quarantined", "broker 0000000000000002 is down; check its log and restart it", "`troupe cluster decommission 0000000000000002`",
		"broker 5000000000000000 is down, and broker 0000000000000001 now uses its address",
		"1.2 s ago", "never", "now", "-               -"}
	var out bytes.Buffer
	s := &session{Session: terminal.Session{Output: "table"}}
	err := s.clusterStatus(&out, cluster, 0)
	if err == nil || err.Error() != "2 of 4 brokers are down: the cluster is not healthy: 4 problems" {
		t.Error(err)
	}
	for _, w := range want {
		if !strings.Contains(out.String(), w) {
			t.Errorf("%q is not in\n%s", w, &out)
		}
	}
	if strings.Contains(out.String(), "gone") {
		t.Errorf("the table lists a decommissioned broker that has stopped:\n%s", &out)
	}
	out.Reset()
	cluster.Nodes[4].Alive = true
	_ = s.clusterStatus(&out, cluster, 0)
	if !strings.Contains(out.String(), "gone") {
		t.Errorf("the table omits a decommissioned broker that still runs:\n%s", &out)
	}
	cluster.Nodes[4].Alive = false
	out.Reset()
	s.Output = "json"
	if err := s.clusterStatus(&out, cluster, 0); err == nil {
		t.Error("a program is told that all is well")
	}
	var reported health.Cluster
	if err := json.Unmarshal(out.Bytes(), &reported); err != nil {
		t.Fatal(err)
	}
	if reported.Healthy || len(reported.Nodes) != 5 || len(reported.Problems) != 4 || reported.Nodes[1].AgeSeconds != nil || *reported.Nodes[0].AgeSeconds != 1.234 {
		t.Errorf("%+v", reported)
	}
	if strings.Contains(strings.Join(reported.Problems, "\n"), "cannot reach any other broker") {
		t.Errorf("broker 1 was heard of, and it is said: %q", reported.Problems)
	}
	cluster.Nodes[0].AgeMillis = -1
	if got := health.Assess(cluster).Problems; !strings.HasPrefix(got[1], "broker 0000000000000003 cannot reach any other broker") {
		t.Errorf("of one that hears of no other it is said: %q", got)
	}
	cluster.Nodes[0].AgeMillis, cluster.CatalogLeader = 1234, 0
	got := health.Assess(cluster).Problems
	if !strings.Contains(got[0], "the catalog has no leader, so topics cannot be created") || strings.Contains(strings.Join(got, "\n"), "decommission") {
		t.Errorf("without a leader of the catalog, who could let a broker go, it is said: %q", got)
	}
}

// TestFewerBrokersThanWanted expects more brokers than are up.
func TestFewerBrokersThanWanted(t *testing.T) {
	broker, _ := serving(t)
	got := troupe(t, "", "cluster", "status", "--exit-when-healthy", "--brokers", "3", "--interval", "1ms", "--timeout", "50ms", "--broker", broker.Gateway)
	if got.code != exitUnhealthy || !strings.Contains(got.out, "1 of 3 expected brokers") || strings.Count(got.out, "\nfeature level ") > 2 {
		t.Errorf("exit %d\n%s%s", got.code, got.out, got.problems)
	}
}

// TestCauseComesFirst checks the wording of an error from a cluster that has lost its majority.
func TestCauseComesFirst(t *testing.T) {
	refused := protocol.NewError(protocol.CodeNotLeader, "2 of 3 brokers are down: topic %q: no leader is known", "pets")
	got := explain(fmt.Errorf("create topic pets: %w", refused), "127.0.0.1:1").Error()
	if !strings.HasPrefix(got, "2 of 3 brokers are down: create topic pets: NOT_LEADER: topic \"pets\": no leader") {
		t.Error(got)
	}
}

// TestExitWhenHealthy waits for a broker that is started later, as a script does.
func TestExitWhenHealthy(t *testing.T) {
	address := freeAddress(t)
	waited := make(chan result, 1)
	go func() {
		waited <- troupe(t, "", "cluster", "status", "--exit-when-healthy", "--interval", "1ms", "--broker", address)
	}()
	brokerAt(t, t.TempDir(), address)
	if got := <-waited; got.code != exitOK || !strings.Contains(got.out, ": healthy, 1 broker") {
		t.Errorf("exit %d\n%s%s", got.code, got.out, got.problems)
	}
}

// TestHealthyWithAllReplicas checks health when a leader has just noticed an unreachable replica,
// and no broker reports a problem yet.
func TestHealthyWithAllReplicas(t *testing.T) {
	tier.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 3)
	must(t, "", "topic", "create", "pets", "--replicas", "3", "--broker", members[0].Gateway)
	awaitTopic(t, members[0].Gateway, "pets", "settled", fullyInSync)
	awaitTopic(t, members[0].Gateway, "__catalog", "settled", fullyInSync)
	leader, governs := ledBy(t, members[0].Gateway, "pets", members), ledBy(t, members[0].Gateway, "__catalog", members)
	dead := members[slices.IndexFunc(members, func(m *member) bool { return m != leader && m != governs })]
	dead.Kill()
	awaitTopic(t, leader.Gateway, "pets", "without a replica", func(p *protocol.DescribedPartition) bool { return membersIn(p, "away") == 1 })
	wait := []string{"cluster", "status", "--exit-when-healthy", "--interval", "10ms", "--broker", leader.Gateway}
	if got := troupe(t, "", append(wait, "--timeout", "100ms")...); got.code != exitUnhealthy {
		t.Errorf("without a replica: exit %d\n%s", got.code, got.out)
	}
	dead.restart(t)
	must(t, "", wait...)
}

// TestNeverHealthy checks the timeout and its exit code.
func TestNeverHealthy(t *testing.T) {
	address := freeAddress(t)
	got := troupe(t, "", "cluster", "status", "--exit-when-healthy", "--interval", "1ms", "--timeout", "20ms", "--broker", address)
	if got.code != exitUnhealthy || !strings.Contains(got.problems, address+" is not healthy after 20ms") {
		t.Errorf("exit %d\n%s", got.code, got.problems)
	}
	got = troupe(t, "", "cluster", "status", "--watch", "--interval", "0s", "--broker", address)
	if got.code != exitUsage {
		t.Errorf("no interval: exit %d\n%s", got.code, got.problems)
	}
	got = troupe(t, "", "cluster", "status", "--watch", "--broker", "nowhere")
	if got.code != exitUsage || !strings.Contains(got.problems, "HOST:PORT") {
		t.Errorf("no address: exit %d\n%s", got.code, got.problems)
	}
}

// TestExitCodes checks the help topic that documents the exit codes.
func TestExitCodes(t *testing.T) {
	page := must(t, "", "help", "exit-codes")
	for _, code := range []string{"\n  0 ", "\n  1 ", "\n  2 ", "\n  10 "} {
		if !strings.Contains(page, code) {
			t.Errorf("%q is not in\n%s", code, page)
		}
	}
}

func TestStatusCountsWantedBrokers(t *testing.T) {
	alone := &protocol.DescribeClusterResponse{Cluster: 1, Self: 1, CatalogLeader: 1, Nodes: []protocol.ClusterNode{{Node: 1, Alive: true, State: "active"}}}
	s := &session{Session: terminal.Session{Output: "table"}}
	var out bytes.Buffer
	if err := s.clusterStatus(&out, alone, 1); err != nil {
		t.Errorf("one of one: %v\n%s", err, &out)
	}
	if err := s.clusterStatus(&out, alone, 3); err == nil || !strings.Contains(out.String(), "\nonly 1 of 3 expected brokers are up; start the others") {
		t.Errorf("one of three: %v\n%s", err, &out)
	}
}
