package health

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

func TestOneLinePerCauseOfDamage(t *testing.T) {
	const journal, hole = ": quarantined, read-only: no journal; recover", ": quarantined, read-only: a hole; wait"
	cluster := &protocol.DescribeClusterResponse{Self: 1, CatalogLeader: 1}
	for i, problems := range [][]string{
		{"9 partitions" + journal, "topic a, partition 0" + hole},
		{"9 partitions" + journal},
		{"topic b, partition 1" + hole},
	} {
		cluster.Nodes = append(cluster.Nodes, protocol.ClusterNode{Node: id.Node(i + 1), Alive: true, Problems: problems})
	}
	want := []string{
		"brokers 0000000000000001, 0000000000000002: 9 partitions" + journal,
		"broker 0000000000000001: topic a, partition 0; broker 0000000000000003: topic b, partition 1" + hole,
	}
	if diff := cmp.Diff(want, Assess(cluster).Problems); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
