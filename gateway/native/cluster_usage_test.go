package native

import (
	"testing"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// Replicas on a broker that is down count before the leader reports them, and without any report.
func TestUnderReplicatedCount(t *testing.T) {
	on := func(other partitions.Placed) catalog.Assignment {
		return catalog.Assignment{Replicas: []partitions.Placed{{Node: testNode}, other}}
	}
	alive, down := partitions.Placed{Node: testNode + 1}, partitions.Placed{Node: testNode + 2}
	state := &catalog.State{}
	state.Topics = state.Topics.With(16, &catalog.Topic{ID: 16, Partitions: []catalog.Assignment{on(alive), on(alive), on(down)}})
	for _, c := range []struct{ reported, node, cluster int64 }{{-1, -1, 1}, {0, 1, 1}, {2, 2, 2}, {9, 3, 3}} {
		nodes := []protocol.ClusterNode{
			{Node: testNode, Alive: true, UnderReplicated: c.reported}, {Node: alive.Node, Alive: true},
			{Node: down.Node, UnderReplicated: -1},
		}
		resp := &protocol.DescribeClusterResponse{Nodes: nodes}
		count(&lagBroker{leader: testNode}, state, partitions.ClusterView{}, resp)
		if got := resp.UnderReplicated; got != c.cluster || nodes[0].UnderReplicated != c.node {
			t.Errorf("%+v: the cluster has %d, the leader %d", c, got, nodes[0].UnderReplicated)
		}
	}
}
