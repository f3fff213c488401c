package kafka

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// numbered is a Broker that has only a catalog and a list of live brokers.
type numbered struct {
	exchange.Broker
	machine *catalog.StateMachine
	next    id.Offset
	down    id.Node
}

func (b *numbered) Catalog() *catalog.State { return b.machine.State() }

func (b *numbered) Brokers() partitions.ClusterView { return b.Cluster() }

func (b *numbered) Cluster() partitions.ClusterView {
	v := partitions.ClusterView{Cluster: 1, Self: 7}
	for _, n := range b.machine.State().NodeIDs() {
		v.Nodes = append(v.Nodes, partitions.NodeView{Node: n, Alive: n != b.down})
	}
	return v
}

// Leader makes this broker the leader of every partition.
func (b *numbered) Leader(id.Partition) (id.Node, id.Term) { return 7, 1 }

func (b *numbered) apply(t *testing.T, c catalog.Command) {
	t.Helper()
	if r := b.machine.Apply(b.next, catalog.Batch(c, 1)).(catalog.Result); r.Err != nil {
		t.Fatal(r.Err)
	}
	b.next++
}

// In an upgraded cluster, clients see every broker from the time that all are advertised.
func TestBrokersAreToldOneByOneOrAsOne(t *testing.T) {
	b := &numbered{machine: catalog.NewStateMachine()}
	here := catalog.Listener{Host: "a", Port: 1, Advertised: true}
	at := func(host string) catalog.Listener { return catalog.Listener{Host: host, Port: 1, Advertised: true} }
	one := []Broker{{Host: "a", Port: 1}}
	tells := func(when string, want []Broker, numbers map[id.Node]int32) {
		t.Helper()
		v := Advertised{Here: here}.Look(b)
		if d := cmp.Diff(want, v.Brokers); d != "" {
			t.Errorf("%s (-want +got):\n%s", when, d)
		}
		for n, want := range numbers {
			if got := v.number(n); got != want {
				t.Errorf("%s: broker %v has number %d, want %d", when, n, got, want)
			}
		}
	}
	b.apply(t, catalog.Bootstrap{Cluster: 1, Node: 7})
	b.apply(t, catalog.Enlist{Node: 3, Rack: "r"})
	b.apply(t, catalog.Raise{Level: catalog.Access})
	b.apply(t, catalog.Raise{Level: catalog.MinLevel})
	b.apply(t, catalog.AdvertiseKafka{Advertise: catalog.Advertise{Node: 3, Kafka: at("b")}})
	tells("before the catalog has heard of this one", one, map[id.Node]int32{3: 0, 7: 0})
	b.apply(t, catalog.AdvertiseKafka{Advertise: catalog.Advertise{Node: 7, Kafka: here}})
	both := []Broker{{Number: 0, Host: "b", Port: 1, Rack: "r"}, {Number: 1, Host: "a", Port: 1}}
	tells("all advertised", both, map[id.Node]int32{3: 0, 7: 1, 99: -1})
	b.down = 3
	tells("with one down", both[1:], map[id.Node]int32{3: 0, 7: 1})
	b.down = 0
	b.apply(t, catalog.Enlist{Node: 9, Level: catalog.MinLevel})
	tells("with one that has told nothing", both, map[id.Node]int32{3: 0, 7: 1, 9: 2})
	b.apply(t, catalog.AdvertiseKafka{Advertise: catalog.Advertise{Node: 9, Kafka: catalog.Listener{Host: "c", Port: 1}}})
	tells("with one that nobody has vouched for", append(both, Broker{Number: 2, Host: "c", Port: 1}), nil)
	b.apply(t, catalog.AdvertiseKafka{Advertise: catalog.Advertise{Node: 9, Kafka: at("b")}})
	tells("with two at one address", both, nil)
	b.down = 3
	tells("with another in the place of one that is down", []Broker{both[1], {Number: 2, Host: "b", Port: 1}}, map[id.Node]int32{3: 0, 9: 2})
	b.down = 0
	b.apply(t, catalog.Dismiss{Node: 9})
	tells("without the one that has left", both, map[id.Node]int32{9: -1})
	here.Host = "d"
	tells("started with another address", []Broker{both[0], {Number: 1, Host: "d", Port: 1}}, nil)
}

// A client that is told only of a broker outside the cluster has nowhere to go once that one stops.
func TestBrokerOutsideTheClusterListsTheMembers(t *testing.T) {
	b := &numbered{machine: catalog.NewStateMachine()}
	here := catalog.Listener{Host: "a", Port: 1, Advertised: true}
	check := func(when string) {
		t.Helper()
		for _, b.down = range []id.Node{0, 3} {
			if d := cmp.Diff([]Broker{{Host: "b", Port: 1}}, Advertised{Here: here}.Look(b).Brokers); d != "" {
				t.Errorf("%s, with broker %d down (-want +got):\n%s", when, b.down, d)
			}
		}
	}
	b.apply(t, catalog.Bootstrap{Cluster: 1, Node: 3})
	b.apply(t, catalog.Raise{Level: catalog.MinLevel})
	b.apply(t, catalog.AdvertiseKafka{Advertise: catalog.Advertise{Node: 3, Kafka: catalog.Listener{Host: "b", Port: 1, Advertised: true}}})
	check("before it is registered")
	b.apply(t, catalog.Enlist{Node: 7, Level: catalog.MinLevel})
	b.apply(t, catalog.Dismiss{Node: 7})
	check("after its removal")
}
