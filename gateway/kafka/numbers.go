package kafka

import (
	"cmp"
	"slices"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Numbers tells how Kafka's clients know the brokers: by small numbers, each with one address.
type Numbers interface {
	// Look tells it as it is now. An answer looks once: brokers come and go meanwhile.
	Look(exchange.Broker) View
}

// View is a cluster as one answer tells of it.
//
// Either every broker has a number and an address of its own, or all have the same. Whatever a client asks of one broker is forwarded to
// where it belongs, so that both are right.
type View struct {
	partitions.ClusterView
	Brokers []Broker          // that clients are told of, ascending by number: one at least
	numbers map[id.Node]int32 // nil: the one broker stands for every node
}

// Broker is a broker as Kafka's clients know it.
type Broker struct {
	Number int32 // from 0; clients count on it to be far below 2^30
	Host   string
	Port   int32
	Rack   string // "": none
}

// rack is the broker's rack as answers have it: null for none.
func (b Broker) rack() *string {
	if b.Rack == "" {
		return nil
	}
	return &b.Rack
}

// number returns what a node is called; -1 if clients do not know it.
func (v View) number(n id.Node) int32 {
	if v.numbers == nil {
		return v.Brokers[0].Number
	}
	if number, known := v.numbers[n]; known {
		return number
	}
	return -1
}

// listed reports whether a node is among the brokers that clients are given an address for.
func (v View) listed(n id.Node) bool {
	number := v.number(n)
	return n != 0 && slices.ContainsFunc(v.Brokers, func(b Broker) bool { return b.Number == number })
}

// alive reports whether gossip sees a node as alive.
func (v View) alive(n id.Node) bool {
	return slices.ContainsFunc(v.Nodes, func(seen partitions.NodeView) bool { return seen.Node == n && seen.Alive })
}

// leader returns the broker that clients should use for a partition, and the leader epoch. node and
// term are the last known leader. The result is a listed broker or -1: some clients never recover
// from a leader that has no address.
//
// If the leader is dead or unknown, a live replica is a guess. A guess has no epoch, because
// clients ignore metadata that is older than the newest epoch they have seen.
func (v View) leader(p id.Partition, replicas []partitions.Placed, node id.Node, term id.Term) (number, epoch int32) {
	switch {
	case v.listed(node):
		return v.number(node), int32(term)
	case v.alive(node):
		return v.proxy(p, replicas), int32(term)
	case slices.ContainsFunc(replicas, func(r partitions.Placed) bool { return v.alive(r.Node) }):
		return v.proxy(p, replicas), anyEpoch
	}
	return -1, anyEpoch
}

// proxy picks a listed broker to forward the requests for a partition, a replica if possible.
func (v View) proxy(p id.Partition, replicas []partitions.Placed) int32 {
	for _, r := range replicas {
		if v.listed(r.Node) {
			return v.number(r.Node)
		}
	}
	return v.Brokers[int(p.Number)%len(v.Brokers)].Number
}

// node returns the node that clients know by a number; false: there is none. A number that stands for every node is this one's.
func (v View) node(number int32) (id.Node, bool) {
	if v.numbers == nil {
		return v.Self, number == v.Brokers[0].Number
	}
	for n, own := range v.numbers { // any order: no two have the same
		if own == number {
			return n, true
		}
	}
	return 0, false
}

// OneAddress is a cluster that clients know as a single broker, number 0.
type OneAddress struct {
	Host string
	Port int32
}

// Look tells of the one.
func (a OneAddress) Look(b exchange.Broker) View {
	return View{ClusterView: b.Cluster(), Brokers: []Broker{{Host: a.Host, Port: a.Port}}}
}

// Advertised is a cluster whose brokers clients know one by one where every operator has advertised his, and which else stands as OneAddress:
// an address that nobody has vouched for may lead from the client's machine to another broker, or to none.
type Advertised struct {
	Here catalog.Listener // this broker's
}

// Look takes numbers and addresses from the catalog. Brokers that are down keep their numbers, and clients are not sent to them.
func (a Advertised) Look(b exchange.Broker) View {
	state := b.Catalog()
	one := OneAddress{Host: a.Here.Host, Port: int32(a.Here.Port)}.Look(b)
	self := state.Nodes[one.Self]
	if state.Level < catalog.NodeLevels || self == nil || self.Kafka != a.Here {
		return one // the catalog has not heard yet how this broker was started
	}
	each := View{ClusterView: one.ClusterView, numbers: map[id.Node]int32{}}
	taken := map[catalog.Listener]bool{}
	for n, node := range state.Nodes { // any order: they are sorted
		if node.State == catalog.Gone {
			continue
		}
		if !node.Kafka.Advertised {
			return one
		}
		each.numbers[n] = node.Number
		if n != one.Self && !slices.ContainsFunc(one.Nodes, func(seen partitions.NodeView) bool { return seen.Node == n && seen.Alive }) {
			continue
		}
		if taken[node.Kafka] {
			return one // two brokers at one address: clients would take one for the other
		}
		taken[node.Kafka] = true
		each.Brokers = append(each.Brokers, Broker{Number: node.Number, Host: node.Kafka.Host, Port: int32(node.Kafka.Port), Rack: node.Rack})
	}
	if len(each.Brokers) == 0 { // this one was let go for ever
		return one
	}
	slices.SortFunc(each.Brokers, func(a, b Broker) int { return cmp.Compare(a.Number, b.Number) })
	return each
}
