package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// fixedView is Numbers that always returns the same view.
type fixedView View

func (v fixedView) Look(exchange.Broker) View { return View(v) }

func TestMetadataNamesOnlyListedLeaders(t *testing.T) {
	const replica, other, self id.Node = 1, 2, 3 // the topic's only replica is on node 1
	numbers := map[id.Node]int32{replica: 10, other: 20, self: 30}
	for name, c := range map[string]struct {
		leader        id.Node
		alive, listed []id.Node // in addition to self
		want, epoch   int32
	}{
		"listed leader":                {other, []id.Node{replica, other}, []id.Node{replica, other}, 20, 7},
		"dead leader, live replica":    {other, []id.Node{replica}, []id.Node{replica}, 10, -1},
		"dead leader, no live replica": {replica, []id.Node{other}, []id.Node{other}, -1, -1},
		"unknown leader":               {0, []id.Node{replica}, []id.Node{replica}, 10, -1},
		"live leader without address":  {other, []id.Node{replica, other}, []id.Node{replica}, 10, 7},
		"no replica has an address":    {replica, []id.Node{replica}, nil, 30, 7},
	} {
		view := fixedView{ClusterView: partitions.ClusterView{Cluster: 1, Self: self}, numbers: numbers}
		for _, n := range append(c.alive, self) {
			view.Nodes = append(view.Nodes, partitions.NodeView{Node: n, Alive: true})
		}
		for _, n := range append(c.listed, self) {
			view.Brokers = append(view.Brokers, Broker{Number: numbers[n], Host: "h", Port: int32(n)})
		}
		s, shared, frames := newTestSession(&epochBroker{scripted: newScripted(t, nil), node: c.leader, term: 7})
		s.numbers = view
		req := kmsg.NewPtrMetadataRequest()
		req.Version = 12
		submit(t, s, shared, req)
		got := read[*kmsg.MetadataResponse](t, req, (*frames)[0]).Topics[0].Partitions[0]
		if got.Leader != c.want || got.LeaderEpoch != c.epoch || (got.ErrorCode == codeLeaderNotAvailable) != (c.want < 0) {
			t.Errorf("%s: leader %d, epoch %d, error %d; want leader %d, epoch %d",
				name, got.Leader, got.LeaderEpoch, got.ErrorCode, c.want, c.epoch)
		}
	}
}

// disconnected is a cluster in which this broker's link to the first node has just ended.
type disconnected struct{ *numbered }

func (b disconnected) Brokers() partitions.ClusterView { return b.Cluster() }

func (b disconnected) Cluster() partitions.ClusterView {
	v := b.numbered.Cluster()
	v.Nodes[0].Disconnected = true
	return v
}

// Metadata and FindCoordinator name only listed brokers, so clients avoid a crashed one at once.
func TestDisconnectedBrokerIsNotListed(t *testing.T) {
	own := brokerOn("b", "b", 1)
	view := Advertised{Here: own.Kafka, Setup: own.Setup}.Look(disconnected{threeBrokers(t)})
	leader, epoch := view.leader(id.Partition{}, []partitions.Placed{{Node: 6}, {Node: 8}}, 6, 3)
	if len(view.Brokers) != 2 || view.listed(6) || leader != 2 || epoch != anyEpoch {
		t.Errorf("got brokers %v and leader %d in epoch %d, want brokers 1 and 2, and leader 2", view.Brokers, leader, epoch)
	}
}

func TestPartitionWithoutAQuorumHasNoLeader(t *testing.T) {
	own := brokerOn("b", "b", 1)
	view := Advertised{Here: own.Kafka, Setup: own.Setup}.Look(disconnected{threeBrokers(t)})
	for third, led := range map[id.Node]bool{7: true, 9: false} { // 6 and 9 are down
		leader, _ := view.leader(id.Partition{}, []partitions.Placed{{Node: 6}, {Node: 8}, {Node: third}}, 6, 3)
		if leader >= 0 != led {
			t.Errorf("with a replica on node %d, the leader is %d", third, leader)
		}
	}
}

func TestLeaderWithoutATermHasNoEpoch(t *testing.T) {
	own := brokerOn("b", "b", 1)
	view := Advertised{Here: own.Kafka, Setup: own.Setup}.Look(threeBrokers(t))
	if leader, epoch := view.leader(id.Partition{}, nil, 8, 0); leader != 2 || epoch != anyEpoch {
		t.Errorf("got leader %d in epoch %d, want 2 without an epoch", leader, epoch)
	}
}

// cutOff is a cluster in which this broker reaches no other, and knows no leader.
type cutOff struct{ *numbered }

func (b cutOff) Brokers() partitions.ClusterView { return b.Cluster() }

func (b cutOff) Cluster() partitions.ClusterView {
	v := b.numbered.Cluster()
	for i := range v.Nodes {
		v.Nodes[i].Alive = v.Nodes[i].Node == v.Self
	}
	return v
}

func (cutOff) Leader(id.Partition) (id.Node, id.Term) { return 0, 0 }

func TestIsolatedBrokerSendsClientsToOthers(t *testing.T) {
	own := brokerOn("b", "b", 1)
	view := Advertised{Here: own.Kafka, Setup: own.Setup}.Look(cutOff{threeBrokers(t)})
	leader, _ := view.leader(id.Partition{}, []partitions.Placed{{Node: 7}, {Node: 8}, {Node: 6}}, 0, 0)
	if len(view.Brokers) != 3 || leader != 2 {
		t.Errorf("got brokers %v and leader %d, want all three, and leader 2", view.Brokers, leader)
	}
}

// threeBrokers returns a cluster of the nodes 6, 7 and 8, as seen by 7.
func threeBrokers(t *testing.T) *numbered {
	cluster := &numbered{machine: catalog.NewStateMachine()}
	cluster.apply(t, catalog.Bootstrap{Cluster: 1, Node: 6})
	cluster.apply(t, catalog.Raise{Level: catalog.MinLevel})
	for n, host := range []string{"a", "b", "c"} {
		advertise := brokerOn(host, host, 1)
		advertise.Node = id.Node(6 + n)
		cluster.apply(t, catalog.Enlist{Node: advertise.Node, Level: catalog.MinLevel})
		cluster.apply(t, advertise)
	}
	return cluster
}
