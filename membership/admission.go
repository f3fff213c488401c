package membership

import "fmt"

// admission decides which members gossip accepts, from a snapshot of this broker's state.
type admission struct {
	self  Member
	known *View // all members that serf has, of any cluster
}

// checkCluster rejects a member of another cluster, or of another epoch of this one. A broker
// without a cluster is always accepted and accepts every member, since it adopts the first cluster
// that it meets. Gossip about this broker's own node is accepted in any epoch, since it may concern
// an earlier start.
func (a admission) checkCluster(other Member) error {
	if other.Cluster != 0 && a.self.Cluster != 0 && other.Cluster != a.self.Cluster {
		return fmt.Errorf("broker %v at %s belongs to cluster %v, but this broker belongs to %v: %w",
			other.Node, other.Gossip, other.Cluster, a.self.Cluster, ErrForeign)
	}
	if other.Cluster == 0 || a.self.Cluster == 0 || other.Node == a.self.Node || other.Epoch == a.self.Epoch {
		return nil
	}
	if a.superseded(other) {
		return fmt.Errorf("the catalog was recovered without this broker, which still has catalog epoch %v; the "+
			"recovered catalog has epoch %v (reported by broker %v at %s): %w. To rejoin, run `troupe cluster adopt` "+
			"with --epoch %v on this broker's data directory. If the recovery was a mistake, do not rejoin; instead, "+
			"permanently shut down the broker on which the catalog was recovered",
			a.self.Epoch, other.Epoch, other.Node, other.Gossip, ErrEpoch, other.Epoch)
	}
	return fmt.Errorf("broker %v at %s has catalog epoch %v, but this broker has catalog epoch %v: %w; "+
		"stop the other broker and run `troupe cluster adopt` with --epoch %v on its data directory",
		other.Node, other.Gossip, other.Epoch, a.self.Epoch, ErrEpoch, a.self.Epoch)
}

// superseded reports whether a member of another epoch proves that this broker must stop. That is
// so if the member's epoch is higher: the catalog has continued without this broker, and anything
// that it still decides is lost. It is also so if two independent recoveries chose the same epoch
// number. A start that admission rejects proves nothing, so that a copy of a directory cannot stop
// the original.
func (a admission) superseded(other Member) bool {
	return other.Epoch.Number() >= a.self.Epoch.Number() && a.checkIncarnation(other) == nil
}

// checkIncarnation rejects a start of another node that cannot be the current one, by the rule of
// View.Admits. Memberlist alone would keep whichever address is alive, whatever its incarnation.
func (a admission) checkIncarnation(other Member) error {
	known, found := a.known.Member(other.Node)
	if !found {
		return nil
	}
	if other.Incarnation > known.Incarnation && other.Gossip == known.Gossip {
		return nil // it restarted before its failure was detected
	}
	if err := a.known.Admits(other.Node, other.Incarnation, other.Nonce); err != nil {
		return fmt.Errorf("the process at %s uses the same broker id as the broker at %s: %w",
			other.Gossip, known.Gossip, err)
	}
	return nil
}

// isEarlierStart reports whether a rejected start is an earlier one at the known start's address.
// That is not worth reporting, because gossip mentions it for a while after most restarts. A broker
// that is started there from a backup detects that itself: see duplicateRule.
func (a admission) isEarlierStart(other Member) bool {
	known, _ := a.known.Member(other.Node)
	return other.Gossip == known.Gossip && other.Incarnation < known.Incarnation
}
