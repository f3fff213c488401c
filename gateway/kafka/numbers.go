package kafka

import (
	"cmp"
	"slices"
	"sort"

	"troupe/gateway/exchange"
	"troupe/gateway/internal/degraded"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Numbers maps brokers to the small integer IDs and the addresses by which Kafka clients know them.
type Numbers interface {
	// Look returns the current mapping. Call it once per response, because brokers come and go.
	Look(exchange.Broker) View
}

// View is the cluster as one response presents it.
//
// Either every broker has its own number, or all have the same. Requests for a broker that is not
// listed are forwarded to it, so both work, and such a broker can still lead partitions.
type View struct {
	partitions.ClusterView
	Brokers []Broker          // those listed to clients, ascending by number; at least one
	numbers map[id.Node]int32 // nil if one broker stands for every node
	// isolated is set if this broker may be the one that is cut off. It then lists the brokers that it
	// cannot reach too, because a client that knows only this broker could never leave it.
	isolated bool
	// delayed are live brokers that are left out of Brokers, because clients may still resolve their names
	// to old addresses. They will be listed soon, so requests whose order matters are not forwarded to them.
	delayed []id.Node
}

// Broker is a broker as Kafka's clients know it.
type Broker struct {
	Number int32 // from 0; clients rely on it being far below 2^30
	Host   string
	Port   int32
	Rack   string // may be empty
}

// rack returns the broker's rack as a nullable string.
func (b Broker) rack() *string {
	if b.Rack == "" {
		return nil
	}
	return &b.Rack
}

// number returns a node's broker number, or -1 if it has none.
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

// alive reports whether clients may be sent to a node. A node whose link has just ended has probably
// crashed. Any other broker can take its requests, and some clients give up after refused connections.
// A node that is cut off is known to run.
func (v View) alive(n id.Node) bool {
	i, found := sort.Find(len(v.Nodes), func(i int) int { return cmp.Compare(n, v.Nodes[i].Node) })
	return found && v.Nodes[i].Alive && (!v.Nodes[i].Disconnected || v.Nodes[i].CutOff)
}

// leader returns the broker that clients should use for a partition, and the leader epoch. node and
// term are the last known leader. The result is a listed broker or -1: some clients never recover
// from a leader that has no address.
//
// If the leader is dead or unknown, a live replica is a guess, unless most are down. A guess has no epoch, because
// clients ignore metadata that is older than the newest epoch they have seen.
func (v View) leader(p id.Partition, replicas []partitions.Placed, node id.Node, term id.Term) (number, epoch int32) {
	epoch = int32(term)
	if term == 0 { // the leader is known only from a response without a term
		epoch = anyEpoch
	}
	switch {
	case v.listed(node):
		return v.number(node), epoch
	case v.alive(node):
		return v.proxy(p, replicas), epoch
	case v.mayElect(replicas):
		return v.proxy(p, replicas), anyEpoch
	}
	return -1, anyEpoch
}

// mayElect reports whether some replica is alive, and enough of them may run to have a leader. A broker that
// is isolated cannot tell which others run.
func (v View) mayElect(replicas []partitions.Placed) bool {
	alive := 0
	for _, r := range replicas {
		if v.alive(r.Node) {
			alive++
		}
	}
	return alive > 0 && (v.isolated || 2*alive >= len(replicas))
}

// proxy picks a listed broker to forward the requests for a partition, a replica if possible. It avoids
// demoted brokers.
func (v View) proxy(p id.Partition, replicas []partitions.Placed) int32 {
	var best id.Node
	for _, r := range replicas {
		usable := v.listed(r.Node) && !(v.isolated && r.Node == v.Self)
		if usable && (best == 0 || degraded.Cause(v.ClusterView, r.Node) < degraded.Cause(v.ClusterView, best)) {
			best = r.Node
		}
	}
	if best != 0 {
		return v.number(best)
	}
	return v.avoidDemoted(v.Brokers[int(p.Number)%len(v.Brokers)]).Number
}

// broker returns a node's listed broker, or else the first one.
func (v View) broker(n id.Node) Broker {
	number := v.number(n)
	return v.Brokers[max(0, slices.IndexFunc(v.Brokers, func(b Broker) bool { return b.Number == number }))]
}

// avoidDemoted returns b, unless a live listed broker is less demoted. Clients may be unable to reach
// a demoted broker.
func (v View) avoidDemoted(b Broker) Broker {
	node, _ := v.node(b.Number)
	lowest := degraded.Cause(v.ClusterView, node)
	if lowest == partitions.NotDemoted {
		return b
	}
	for _, n := range v.Nodes {
		if cause := degraded.Cause(v.ClusterView, n.Node); cause < lowest && v.listed(n.Node) && v.alive(n.Node) {
			b, lowest = v.broker(n.Node), cause
		}
	}
	return b
}

// node returns the node with a broker number, and whether there is one. A number that stands for
// every node means this one.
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

// Look returns the single broker.
func (a OneAddress) Look(b exchange.Broker) View { return a.view(b.Brokers()) }

func (a OneAddress) view(cluster partitions.ClusterView) View {
	return View{ClusterView: cluster, Brokers: []Broker{{Host: a.Host, Port: a.Port}}}
}

// Advertised presents the cluster to the clients of one listener, using the addresses in the catalog.
type Advertised struct {
	// Here and Setup are this broker's configuration: its default listener, and the rest.
	Here  catalog.Listener
	Setup catalog.KafkaSetup
	// Listener is the name of the listener that the clients connect to; "" for the default one.
	Listener string
	// Static is what DescribeConfigs and DescribeLogDirs report about this broker. It may be nil.
	Static *StaticConfig
}

// Look lists this broker and the live brokers that its clients can reach. Other brokers keep their
// numbers. If the clients could reach no other broker, dead or alive, this one is the whole cluster.
//
// A broker that was removed, or is not registered yet, lists only the others, even if none seems alive.
func (a Advertised) Look(b exchange.Broker) View {
	state, cluster := b.Catalog(), b.Brokers()
	own := a.endpoint(state, cluster.Self)
	single := OneAddress{Host: own.Host, Port: int32(own.Port)}.view(cluster)
	if !own.PerBroker {
		return single
	}
	view := View{ClusterView: cluster, numbers: map[id.Node]int32{}}
	endpoints := state.KafkaEndpoints(a.Listener)
	slices.SortFunc(endpoints, func(x, y catalog.KafkaEndpoint) int {
		return cmp.Compare(state.Nodes[x.Node].Number, state.Nodes[y.Node].Number)
	})
	var peers []catalog.KafkaEndpoint
	view.isolated = view.inMinority(b, state)
	for _, e := range endpoints {
		node := state.Nodes[e.Node]
		view.numbers[e.Node] = node.Number
		if e.Node == own.Node {
			view.add(node, own.Listener)
		} else if own.Lists(e) {
			peers = append(peers, e)
			if view.alive(e.Node) || view.isolated && (e.Host != own.Host || e.Port != own.Port) {
				view.add(node, e.Listener)
			}
		}
	}
	if len(view.Brokers) == 0 {
		for _, e := range peers {
			view.add(state.Nodes[e.Node], e.Listener)
		}
	}
	if len(view.Brokers) == 0 || len(peers) == 0 && len(endpoints) > 1 {
		return single
	}
	if !view.isolated {
		view.omitDelayed()
	}
	return view
}

// omitDelayed unlists the brokers that have just started and lead nothing, unless most have.
func (v *View) omitDelayed() {
	for _, n := range v.Nodes {
		if n.Startup.Unlisted && v.listed(n.Node) {
			v.delayed = append(v.delayed, n.Node)
		}
	}
	if 2*len(v.delayed) > len(v.Brokers) {
		v.delayed = nil
	}
	for _, n := range v.delayed {
		v.Brokers = slices.DeleteFunc(v.Brokers, func(b Broker) bool { return b.Number == v.number(n) })
	}
}

// endpoint returns this broker's own endpoint on the listener.
func (a Advertised) endpoint(state *catalog.State, self id.Node) catalog.KafkaEndpoint {
	return state.KafkaEndpoint(a.Listener, catalog.AdvertiseKafka{
		Advertise: catalog.Advertise{Node: self, Kafka: a.Here}, Setup: a.Setup,
	})
}

// inMinority reports whether this broker reaches neither a majority of the brokers nor a leader of
// the catalog.
func (v View) inMinority(b exchange.Topology, state *catalog.State) bool {
	members, reached := 0, 0
	for n, node := range state.Nodes { // any order: it only counts
		if node.State != catalog.Gone {
			members++
			if v.alive(n) {
				reached++
			}
		}
	}
	if 2*reached > members {
		return false
	}
	leader, _ := b.Leader(catalog.Partition())
	return !v.alive(leader)
}

// add lists a broker, unless another is listed at its address: clients would confuse the two.
func (v *View) add(node *catalog.Node, at catalog.Listener) {
	b := Broker{Number: node.Number, Host: at.Host, Port: int32(at.Port), Rack: node.Rack}
	if !slices.ContainsFunc(v.Brokers, func(other Broker) bool { return other.Host == b.Host && other.Port == b.Port }) {
		v.Brokers = append(v.Brokers, b)
	}
}
