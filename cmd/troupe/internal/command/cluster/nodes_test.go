package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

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

func TestDrainIsFollowedThroughBrokersThatLag(t *testing.T) {
	type step struct {
		version id.Offset
		state   string
		after   time.Duration
		want    string
	}
	for name, steps := range map[string][]step{
		"lagging at first": {{4, "active", 0, "unknown"}, {5, "draining", 0, "known"}},
		"lagging later":    {{5, "draining", 0, "known"}, {4, "active", stallTime, "unknown"}},
		"cancelled":        {{5, "draining", 0, "known"}, {6, "active", 0, "no longer draining"}},
		"never shown":      {{6, "active", 0, "unknown"}, {6, "active", stallTime, "is not draining"}},
	} {
		var w drainWatch
		for i, s := range steps {
			cluster := &protocol.DescribeClusterResponse{Catalog: s.version, Nodes: []protocol.ClusterNode{{Node: 1, State: s.state}}}
			got := "unknown"
			if _, known, err := w.left(cluster, 1, w.started.Add(s.after)); err != nil {
				got = err.Error()
			} else if known {
				got = "known"
			}
			if got != s.want && !strings.Contains(got, " "+s.want) {
				t.Errorf("%s, step %d: got %q, want %q", name, i, got, s.want)
			}
		}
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
