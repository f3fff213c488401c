package membership

import "fmt"

// admission decides which members gossip accepts, from what this broker is and knows at one moment.
type admission struct {
	self  Member
	known *View // all members that serf has, of any cluster
}

// cluster refuses a member of another cluster, or of another epoch of this one. A broker without a cluster is accepted and accepts every member: it
// adopts the first cluster that it meets. Gossip about this very node passes in any epoch, since it may concern an earlier start.
func (a admission) cluster(heard Member) error {
	if heard.Cluster != 0 && a.self.Cluster != 0 && heard.Cluster != a.self.Cluster {
		return fmt.Errorf("broker %v at %s belongs to cluster %v, but this broker belongs to %v: %w",
			heard.Node, heard.Gossip, heard.Cluster, a.self.Cluster, ErrForeign)
	}
	if heard.Cluster == 0 || a.self.Cluster == 0 || heard.Node == a.self.Node || heard.Epoch == a.self.Epoch {
		return nil
	}
	if a.superseded(heard) {
		return fmt.Errorf("the catalog was recovered without this broker, which still has catalog epoch %v; the "+
			"recovered catalog has epoch %v (reported by broker %v at %s): %w. To rejoin, run `troupe cluster adopt` "+
			"with --epoch %v on this broker's data directory. If the recovery was a mistake, do not rejoin; instead, "+
			"permanently shut down the broker on which the catalog was recovered",
			a.self.Epoch, heard.Epoch, heard.Node, heard.Gossip, ErrEpoch, heard.Epoch)
	}
	return fmt.Errorf("broker %v at %s has catalog epoch %v, but this broker has catalog epoch %v: %w; "+
		"stop the other broker and run `troupe cluster adopt` with --epoch %v on its data directory",
		heard.Node, heard.Gossip, heard.Epoch, a.self.Epoch, ErrEpoch, a.self.Epoch)
}

// superseded tells whether a member of another epoch proves that this broker must stop. It must if the member's epoch is higher: the catalog goes on
// without this broker, and whatever it still decides is lost. It must also if two catalogs were recovered under one number, independently. A start
// that admission refuses proves nothing, so that a copy of a directory cannot stop the original.
func (a admission) superseded(heard Member) bool {
	return heard.Epoch.Number() >= a.self.Epoch.Number() && a.start(heard) == nil
}

// start refuses a start of another node that cannot be the living one, by the rule of View.Admits. Memberlist itself would keep whichever address is
// alive, without knowing why.
func (a admission) start(heard Member) error {
	known, found := a.known.Member(heard.Node)
	if !found {
		return nil
	}
	if heard.Incarnation > known.Incarnation && heard.Gossip == known.Gossip {
		return nil // it restarted before its death was noticed
	}
	if err := a.known.Admits(heard.Node, heard.Incarnation, heard.Nonce); err != nil {
		return fmt.Errorf("the process at %s uses the same broker id as the broker at %s: %w",
			heard.Gossip, known.Gossip, err)
	}
	return nil
}

// past tells whether a refused start is an earlier one at the known start's own address. After most restarts others speak of it for a while, and it
// needs no report. A broker that is started there over a backup finds out by itself, see duplicateRule.
func (a admission) past(heard Member) bool {
	known, _ := a.known.Member(heard.Node)
	return heard.Gossip == known.Gossip && heard.Incarnation < known.Incarnation
}
