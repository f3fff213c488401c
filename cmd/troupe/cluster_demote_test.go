package main

import (
	"strings"
	"testing"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/simulation/tier"
)

func TestDemoteAndPromote(t *testing.T) {
	tier.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 3)
	expect := func(line string, code int, want ...string) {
		t.Helper()
		got := troupe(t, "", append(strings.Fields(line), "--broker", members[1].Gateway)...)
		for _, text := range want {
			if got.code != code || !strings.Contains(got.out+got.problems, text) {
				t.Fatalf("%s: exit %d\n%s%s\nwant exit %d with %q", line, got.code, got.out, got.problems, code, text)
			}
		}
	}
	first := members[0].Node
	awaitTopic(t, members[1].Gateway, "__catalog", "settled", fullyInSync)
	expect("cluster settings --set auto.demotion.enable=false", exitOK, "auto.demotion.enable")
	expect("topic create pets --replicas 3 --partitions 3", exitOK, "created")
	expect("cluster demote "+first, exitOK, "leads no partitions")
	expect("cluster status --exit-when-healthy --interval 100ms --timeout 1m", exitOK,
		"alive, demoted", "notice: broker "+first+" has been demoted since")
	expect("cluster nodes --output json", exitOK, `"operator"`)
	expect("cluster transfer pets/0 --to "+first, exitOK, "will not take over")
	expect("cluster demote "+members[1].Node, exitOK, "leads no partitions")
	expect("cluster demote "+members[2].Node, exitFailed, "only broker that is not demoted")
	expect("cluster promote "+first, exitOK, "may lead again")
	expect("cluster demote "+members[2].Node, exitOK, "leads no partitions")
}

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
