package cluster

import (
	"strings"
	"testing"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

func TestHandover(t *testing.T) {
	for reason, c := range map[string]struct {
		other    id.Node
		state    string
		leaders  int64
		complete bool
	}{
		onlyReplica:             {leaders: 1, complete: true},
		"only replica":          {leaders: 2}, // the user may not describe the second partition
		"is down":               {other: 2, state: "away", leaders: 1},
		"is not in sync":        {other: 3, state: "behind", leaders: 1},
		"is demoted too (disk)": {other: 3, state: "replicate", leaders: 1},
	} {
		cluster := &protocol.DescribeClusterResponse{Nodes: []protocol.ClusterNode{
			{Node: 1, Alive: true, Leaders: c.leaders}, {Node: 2},
			{Node: 3, Alive: true, Demotions: []protocol.Demotion{{Cause: "disk"}}},
		}}
		p := protocol.DescribedPartition{Leader: 1, Members: []protocol.DescribedReplica{{Node: 1}}}
		if c.other != 0 {
			p.Members = append(p.Members, protocol.DescribedReplica{Node: c.other, Role: "voter", State: c.state})
		}
		topic := &protocol.DescribeTopicResponse{Partitions: []protocol.DescribedPartition{p, {Leader: 3}}}
		h := handoverOf(cluster, 1, []*protocol.DescribeTopicResponse{topic})
		if h.Complete != c.complete || len(h.Leads) != 1 || !strings.HasSuffix(h.Leads[0].Reason, reason) {
			t.Errorf("%s: %+v", reason, h)
		}
	}
}
