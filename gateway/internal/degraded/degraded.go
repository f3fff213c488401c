package degraded

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Cause returns the most severe reason why a broker should not lead. Where any broker can take a
// request, clients are sent to one with the lowest value.
func Cause(v partitions.ClusterView, n id.Node) partitions.DemotionCause {
	node, cause := find(v, n), partitions.NotDemoted
	if len(node.Demotions) > 0 {
		cause = node.Demotions[0].Cause
	} else if node.Startup.Delayed {
		cause = partitions.DemotedUnsteady
	}
	if node.CutOff { // its demotion follows within seconds
		return max(cause, partitions.DemotedLink)
	}
	return cause
}

// HiddenReplica returns a broken link between this broker and one of the replicas, if there is one.
func HiddenReplica(v partitions.ClusterView, replicas []partitions.Placed) (partitions.BrokenLink, bool) {
	for _, r := range replicas {
		if l, broken := link(v, v.Self, r.Node); broken {
			return l, true
		}
	}
	return partitions.BrokenLink{}, false
}

// HiddenLeader returns a broken link of this broker behind which a partition has, or may have, a leader.
// leader is the last known one, or 0.
func HiddenLeader(v partitions.ClusterView, a catalog.Assignment, leader id.Node) (partitions.BrokenLink, bool) {
	if len(v.BrokenLinks) == 0 {
		return partitions.BrokenLink{}, false
	}
	if _, broken := link(v, v.Self, leader); !broken && find(v, leader).Alive {
		return partitions.BrokenLink{}, false
	}
	for _, r := range a.All() {
		if l, broken := link(v, v.Self, r.Node); broken && mayLead(v, a, r.Node) {
			return l, true
		}
	}
	return partitions.BrokenLink{}, false
}

// mayLead reports whether a broker may reach a majority of a partition's voters. During a reassignment
// the catalog does not show which replicas vote.
func mayLead(v partitions.ClusterView, a catalog.Assignment, n id.Node) bool {
	reached := 0
	for _, r := range a.Replicas {
		if _, broken := link(v, n, r.Node); !broken && find(v, r.Node).Alive {
			reached++
		}
	}
	return a.Moving() || 2*reached > len(a.Replicas)
}

func link(v partitions.ClusterView, a, b id.Node) (_ partitions.BrokenLink, broken bool) {
	for _, l := range v.BrokenLinks {
		if l.A == min(a, b) && l.B == max(a, b) {
			return l, true
		}
	}
	return partitions.BrokenLink{}, false
}

// find returns a broker, or the zero value.
func find(v partitions.ClusterView, n id.Node) partitions.NodeView {
	if i := slices.IndexFunc(v.Nodes, func(seen partitions.NodeView) bool { return seen.Node == n }); i >= 0 {
		return v.Nodes[i]
	}
	return partitions.NodeView{}
}
