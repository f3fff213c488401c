package planner

import (
	"slices"
	"time"

	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Input is one broker's snapshot of its cluster: the catalog's state, and which brokers are up. It
// is immutable, and decisions depend on nothing else.
type Input struct {
	State *catalog.State
	View  *membership.View
	// Away has the time since each missing broker was last seen.
	Away map[id.Node]time.Duration
	// Disks has the brokers whose disks are full, or recently were.
	Disks map[id.Node]DiskFull
	// Lost has the replicas whose broker has reported that their log is lost.
	Lost map[id.Replica]bool
	// Leaderless has the partitions with a replica in Lost that are not known to have a leader.
	Leaderless map[id.Partition]bool
	// LevelRise is the feature level that the cluster could rise to.
	LevelRise LevelRise
	// Linked reports whether a broker is this one, or was recently seen over a link.
	Linked func(id.Node) bool
	// Usage has the sizes of disks and partitions, and write rates. It is nil if none are known.
	Usage *Usage
	// BalancingOff holds back the moves for racks, free space, evenness and traffic until an operator
	// starts them. Repairs, drains and changes of the replication factor continue.
	BalancingOff bool

	liveOnly bool // leaves out deleted topics
	purged   bool // counts their bytes as free
}

// available reports whether a broker can be given work now: both gossip and its link show it as up.
// A link ends with its process, long before gossip notices. A broker that is leaving may still have
// a link, which only gossip reveals.
func (in *Input) available(n id.Node) bool { return in.alive(n) && in.Linked(n) }

// alive reports whether gossip shows a node as alive.
func (in *Input) alive(n id.Node) bool {
	m, found := in.View.Member(n)
	return found && m.Alive
}

// awaitsRegistration reports whether a replica is on a broker that has just joined. Placement does not
// know that broker yet, and would move the replica away.
func (in *Input) awaitsRegistration(r partitions.Placed) bool {
	return in.State.Nodes[r.Node] == nil && (in.alive(r.Node) || in.Linked(r.Node))
}

// awayFor reports whether a node has been away for at least the given time.
func (in *Input) awayFor(n id.Node, after time.Duration) bool {
	duration, away := in.Away[n]
	return away && duration >= after
}

// unregisteredAway lists the brokers in Away that were never registered, ordered by id.
func (in *Input) unregisteredAway() (all []id.Node) {
	for n := range in.Away { // any order: sorted below
		if in.State.Nodes[n] == nil {
			all = append(all, n)
		}
	}
	slices.Sort(all)
	return all
}

// assignments iterates over all partitions, in order, those of deleted topics last.
func (in *Input) assignments(yield func(id.Partition, catalog.Assignment) bool) {
	for t := range in.State.StoredTopics() {
		if in.liveOnly && in.deleted(t.ID) {
			return
		}
		for n, a := range t.Partitions {
			if !yield(id.Partition{Topic: t.ID, Number: int32(n)}, a) {
				return
			}
		}
	}
}

// deleted reports whether a topic is deleted. It is repaired and drained, after the live ones, but not balanced.
func (in *Input) deleted(topic id.TopicID) bool { return in.State.Deleted.At(topic) != nil }

// sites lists the brokers that may hold replicas and satisfy fit, ordered by id.
func (in *Input) sites(fit func(id.Node) bool) []membership.Site {
	var all []membership.Site
	for _, n := range in.State.NodeIDs() {
		if node := in.State.Nodes[n]; node.State != catalog.Gone && fit(n) {
			disk := in.disk(n)
			all = append(all, membership.Site{
				Node: n, Rack: node.Rack, Draining: node.State == catalog.Draining, Full: in.full(n),
				Size: disk.Total, Used: disk.Total - disk.Free,
			})
		}
	}
	return all
}

// TakersBeside counts the brokers other than n that accept replicas, or will once they have free
// space, and how many of those are available.
func (in *Input) TakersBeside(n id.Node) (all, here int) {
	all = countNotDraining(in.sites(func(other id.Node) bool { return other != n }))
	here = countNotDraining(in.sites(func(other id.Node) bool { return other != n && in.available(other) }))
	return all, here
}

// countNotDraining counts the sites that accept replicas, or will once they have free space.
func countNotDraining(sites []membership.Site) (n int) {
	for _, s := range sites {
		if !s.Draining {
			n++
		}
	}
	return n
}

// voters returns the catalog's replication factor for a number of brokers.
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
