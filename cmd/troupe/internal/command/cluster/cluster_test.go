package cluster

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/health"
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
	s := &cli.Session{Session: terminal.Session{Output: "table"}}
	err := clusterStatus(s, &out, cluster, 0)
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
	_ = clusterStatus(s, &out, cluster, 0)
	if !strings.Contains(out.String(), "gone") {
		t.Errorf("the table omits a decommissioned broker that still runs:\n%s", &out)
	}
	cluster.Nodes[4].Alive = false
	out.Reset()
	s.Output = "json"
	if err := clusterStatus(s, &out, cluster, 0); err == nil {
		t.Error("JSON output returns no error for an unhealthy cluster")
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

func TestStatusCountsWantedBrokers(t *testing.T) {
	alone := &protocol.DescribeClusterResponse{Cluster: 1, Self: 1, CatalogLeader: 1, Nodes: []protocol.ClusterNode{{Node: 1, Alive: true, State: "active"}}}
	s := &cli.Session{Session: terminal.Session{Output: "table"}}
	var out bytes.Buffer
	if err := clusterStatus(s, &out, alone, 1); err != nil {
		t.Errorf("one of one: %v\n%s", err, &out)
	}
	if err := clusterStatus(s, &out, alone, 3); err == nil || !strings.Contains(out.String(), "\nonly 1 of 3 expected brokers are up; start the others") {
		t.Errorf("one of three: %v\n%s", err, &out)
	}
}
