package native

import (
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"

	"github.com/google/go-cmp/cmp"
)

func TestAssignReplicas(t *testing.T) {
	b := newFakeBroker(t, topic("orders", 2))
	c := newSessionClient(t, b, exchange.Limits{})
	for _, n := range []id.Node{0xc3, 0xd4} {
		b.apply(catalog.Enlist{Node: n, Rack: "north", Level: catalog.NewestLevel})
	}
	three := &protocol.AssignReplicasRequest{Topic: "orders", Partition: 1, Nodes: []id.Node{0xb2, testNode, 0xc3}, If: 1}
	want := &protocol.AssignReplicasResponse{TopicID: 16, Assigned: 5, Replicas: []id.Node{0xb2, testNode, 0xc3}}
	if diff := cmp.Diff(want, as[*protocol.AssignReplicasResponse](t, c.roundTrip(three))); diff != "" {
		t.Error(diff)
	}
	for _, w := range []struct {
		m    *protocol.AssignReplicasRequest
		code protocol.Code
	}{
		{three, protocol.CodeAssignmentChanged},
		{&protocol.AssignReplicasRequest{Topic: "none", Nodes: []id.Node{testNode}, If: -1}, protocol.CodeUnknownTopic},
		{&protocol.AssignReplicasRequest{Topic: "orders", Partition: 2, Nodes: []id.Node{testNode}, If: -1}, protocol.CodeUnknownTopic},
		{&protocol.AssignReplicasRequest{Topic: "orders", TopicID: 15, Nodes: []id.Node{testNode}, If: -1}, protocol.CodeTopicRecreated},
		{&protocol.AssignReplicasRequest{Topic: "orders", Nodes: []id.Node{0xee}, If: -1}, protocol.CodeUnknownBroker},
		{&protocol.AssignReplicasRequest{Topic: "orders", Nodes: []id.Node{testNode, 0xb2}, If: -1}, protocol.CodeInvalidAssignment},
	} {
		if got := c.roundTrip(w.m).err; codeOf(got) != w.code {
			t.Errorf("%+v: %v, want %v", w.m, got, w.code)
		}
	}
	nodes := as[*protocol.DescribeClusterResponse](t, c.roundTrip(&protocol.DescribeClusterRequest{})).Nodes
	wantNodes := []protocol.ClusterNode{
		{Node: testNode, Gateway: "127.0.0.1:9642", Peer: "127.0.0.1:9643", Version: "1.2.3", Alive: true, Problems: []string{"t16/0 is slow"}, State: "active", Replicas: 3, Leaders: 3, UnderReplicated: -1},
		{Node: 0xb2, Gateway: "127.0.0.1:9742", Version: "1.2.3", Replicas: 1, Number: -1, UnderReplicated: -1},
		{Node: 0xc3, State: "active", Rack: "north", Replicas: 1, AgeMillis: -1, Number: 1, UnderReplicated: -1},
		{Node: 0xd4, State: "active", Rack: "north", AgeMillis: -1, Number: 2, UnderReplicated: -1},
	}
	if diff := cmp.Diff(wantNodes, nodes); diff != "" {
		t.Error(diff)
	}
}

// Metadata returns the leader if the broker knows it, and otherwise a guess with term 0.
func TestMetadataTellsTheLeader(t *testing.T) {
	b := newFakeBroker(t, topic("orders", 1))
	c := newSessionClient(t, b, exchange.Limits{})
	route := func() protocol.MetadataPartition {
		return as[*protocol.MetadataResponse](t, c.roundTrip(&protocol.MetadataRequest{Topics: []string{"orders"}})).Topics[0].Partitions[0]
	}
	b.leads = map[id.Partition]id.Node{{Topic: 16}: 0xb2}
	if diff := cmp.Diff(protocol.MetadataPartition{Leader: 0xb2, Term: 8, Replicas: []id.Node{testNode}}, route()); diff != "" {
		t.Error(diff)
	}
	b.leads[id.Partition{Topic: 16}] = 0
	if diff := cmp.Diff(protocol.MetadataPartition{Leader: testNode, Replicas: []id.Node{testNode}}, route()); diff != "" {
		t.Error(diff)
	}
}

func TestMetadataIsStaleWithoutALiveLeaderOfTheCatalog(t *testing.T) {
	b := newFakeBroker(t, topic("orders", 1))
	c := newSessionClient(t, b, exchange.Limits{})
	for leader, want := range map[id.Node]bool{testNode: false, 0: true, 0xb2: true} {
		b.leads = map[id.Partition]id.Node{catalog.Partition(): leader}
		if got := as[*protocol.MetadataResponse](t, c.roundTrip(&protocol.MetadataRequest{})).Stale; got != want {
			t.Errorf("with leader %v: stale is %v", leader, got)
		}
	}
}

func TestMembersAreDescribed(t *testing.T) {
	at := func(r id.Replica) partitions.Placed { return partitions.Placed{Replica: r, Node: id.Node(r)} }
	a := catalog.Assignment{Replicas: []partitions.Placed{at(1), at(2), at(5), at(6)}, Leaving: []partitions.Placed{at(3)}}
	st := partitions.Status{
		Replica: 1, Role: partitions.RoleLeader, Leader: 1, Last: 90, HighWatermark: 500, Voters: []partitions.Placed{at(1), at(2), at(3), at(4)}, Learners: []partitions.Placed{at(5)},
		Peers: []partitions.PeerStatus{
			{Placed: at(2), Match: 88, Active: true, State: "replicate", Next: 498}, {Placed: at(3), Match: 7, State: "probe", Next: 60},
			{Placed: at(5), Match: 5, Active: true, State: "snapshot", Learner: true, Next: -1},
		},
	}
	want := []protocol.DescribedReplica{
		{Replica: 1, Node: 1, Role: "leader", Match: 90},
		{Replica: 2, Node: 2, Role: "voter", State: "replicate", Match: 88, Lacks: 2},
		{Replica: 5, Node: 5, Role: "learner", State: "snapshot", Match: 5, Lacks: -1},
		{Replica: 6, Node: 6, Role: "joining", Lacks: -1},
		{Replica: 3, Node: 3, Role: "leaving", State: "away", Match: 7, Lacks: 440},
		{Replica: 4, Node: 4, Role: "leaving", Lacks: -1}, // from a Raft configuration older than the assignment
	}
	if diff := cmp.Diff(want, members(a, st)); diff != "" {
		t.Error(diff)
	}
	st.Role, st.Leader = partitions.RoleFollower, 0
	if got := members(a, st)[0]; got.Lacks != -1 {
		t.Errorf("with nobody to lead, it is known what the replica that answers lacks: %+v", got)
	}
}
