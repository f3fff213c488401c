package health

import (
	"slices"
	"testing"

	"troupe/gateway/protocol"
)

func TestExcuseObjectStore(t *testing.T) {
	others := []string{"the disk is full", "topic a, partition 0: the log is damaged: tiered storage failed",
		"tiered storage needs a takeover: uploads and deletes are stopped: x"}
	cluster := &protocol.DescribeClusterResponse{Nodes: []protocol.ClusterNode{{Node: 1, Problems: append([]string{
		"topic a, partition 0 (and 2 more): tiered storage failed and will be retried, with 3 MiB waiting for upload: x",
		"tiered storage: the removal of a deleted topic's objects from s3://b/c/ failed and will be retried: x",
	}, others...)}}}
	ExcuseObjectStore(cluster)
	if got := cluster.Nodes[0].Problems; !slices.Equal(got, others) || len(cluster.Notices) != 2 {
		t.Errorf("problems %q, notices %q", got, cluster.Notices)
	}
}
