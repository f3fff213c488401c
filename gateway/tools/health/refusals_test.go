package health

import (
	"slices"
	"strings"
	"testing"

	"troupe/gateway/protocol"
)

func TestRefusalReplacesTheUsualAdvice(t *testing.T) {
	dates, newest := []string{RefusalProblem(3, "dates")}, []string{RefusalProblem(3, NewestRecords)}
	for _, c := range []struct {
		queried, other []string
		want           string
	}{{dates, dates, "dates"}, {nil, dates, "dates"}, {dates, newest, NewestRecords}, {newest, dates, NewestRecords}} {
		cluster := &protocol.DescribeClusterResponse{Cluster: 1, Self: 1, CatalogLeader: 1, Nodes: []protocol.ClusterNode{
			{Node: 1, Alive: true, Problems: c.queried}, {Node: 2, Alive: true, Problems: c.other},
			{Node: 3, State: "draining", Problems: []string{"it was shut down gracefully"}},
		}}
		if got := Assess(cluster).Problems; !slices.Equal(got, []string{"broker 0000000000000003 is down: " + c.want}) {
			t.Errorf("%+v: %q", c, got)
		}
		if got := MayHoldNewestRecords(cluster, 3); got != (c.want == NewestRecords) || MayHoldNewestRecords(cluster, 2) {
			t.Errorf("%+v: may hold the newest records: %v", c, got)
		}
	}
}

func TestReplacementEndsARefusal(t *testing.T) {
	for cause, want := range map[string]string{"a second cluster": "now uses its address", NewestRecords: NewestRecords} {
		cluster := &protocol.DescribeClusterResponse{Cluster: 1, Self: 1, CatalogLeader: 1, Nodes: []protocol.ClusterNode{
			{Node: 1, Alive: true, Problems: []string{RefusalProblem(3, cause)}},
			{Node: 3, Gateway: "c:1"}, {Node: 4, Gateway: "c:1", Alive: true},
		}}
		if got := Assess(cluster).Problems; len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%s: got %q, want %q", cause, got, want)
		}
	}
}

func TestMixedVersionsComeFirstAndNeedNoRecovery(t *testing.T) {
	for name, third := range map[string][]string{"both refused": {RefusalProblem(3, OtherVersion)}, "one down": nil} {
		cluster := &protocol.DescribeClusterResponse{Cluster: 1, Self: 1, Leaderless: 3, Nodes: []protocol.ClusterNode{
			{Node: 1, Alive: true, Problems: append(third, RefusalProblem(2, OtherVersion))}, {Node: 3}, {Node: 2},
		}}
		got := Assess(cluster).Problems
		all := strings.Join(got, "\n")
		if !strings.Contains(got[0], OtherVersion) || !strings.Contains(all, "2 partitions without a leader") ||
			strings.Contains(all, "recover") || strings.Contains(all, "isolated") {
			t.Errorf("%s:\n%s", name, all)
		}
	}
}
