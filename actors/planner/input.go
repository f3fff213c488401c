package planner

import (
	"time"

	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Input is what a broker sees of its cluster at one moment: what the catalog says, and which brokers are there. It does not change, and no
// decision rests on anything else.
type Input struct {
	State *catalog.State
	View  *membership.View
	// Away tells for how long a broker has not been seen; absent: it is there.
	Away map[id.Node]time.Duration
	// Disks tells of brokers whose disks are full, or were not long ago; absent: there is room.
	Disks map[id.Node]DiskFull
	// Lost has the replicas whose broker has reported that their log is lost.
	Lost map[id.Replica]bool
	// Leaderless has the partitions with a replica in Lost that are not known to have a leader.
	Leaderless map[id.Partition]bool
	// LevelRise is the feature level that the cluster could rise to.
	LevelRise LevelRise
	// Linked tells whether a broker was heard lately over a link, or is this one.
	Linked func(id.Node) bool
}

// here tells whether a broker may be given something to do now: gossip and its link agree that it is there. A link ends with the process
// behind it, long before gossip notices. A broker that was told to leave may still have a link, and only gossip knows.
func (in *Input) here(n id.Node) bool { return in.alive(n) && in.Linked(n) }

// alive tells whether gossip has a node alive.
func (in *Input) alive(n id.Node) bool {
	m, found := in.View.Member(n)
	return found && m.Alive
}

// gone tells whether a node has been away for so long that its replicas are to be made anew elsewhere.
func (in *Input) gone(n id.Node, after time.Duration) bool {
	lasts, away := in.Away[n]
	return away && lasts >= after
}

// sites lists the brokers that may hold replicas and for which fit is true, in the order of their ids.
func (in *Input) sites(fit func(id.Node) bool) []membership.Site {
	var all []membership.Site
	for _, n := range in.State.NodeIDs() {
		if node := in.State.Nodes[n]; node.State != catalog.Gone && fit(n) {
			all = append(all, membership.Site{Node: n, Rack: node.Rack, Draining: node.State == catalog.Draining, Full: in.full(n)})
		}
	}
	return all
}

// TakersBeside counts the brokers other than one that take replicas, or will when they have room, and those of them that are here.
func (in *Input) TakersBeside(n id.Node) (all, here int) {
	all = taking(in.sites(func(other id.Node) bool { return other != n }))
	here = taking(in.sites(func(other id.Node) bool { return other != n && in.here(other) }))
	return all, here
}

// taking counts the sites that take replicas, or will when they have room.
func taking(sites []membership.Site) (n int) {
	for _, s := range sites {
		if !s.Draining {
			n++
		}
	}
	return n
}

// voters is how many replicas the catalog has among so many brokers.
func voters(brokers int) int {
	if brokers < 5 {
		return catalog.ReplicasUnset(brokers)
	}
	return 5
}

func nodesOf(places []partitions.Placed) []id.Node {
	nodes := make([]id.Node, len(places))
	for i, p := range places {
		nodes[i] = p.Node
	}
	return nodes
}
