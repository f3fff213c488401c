package planner

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// highestLevel returns the highest feature level that a broker allows, given the cluster's current
// level.
func highestLevel(m membership.Member, at id.Level) id.Level {
	knows := max(m.Level, catalog.FirstLevel)
	if m.HoldsLevel {
		return min(knows, at)
	}
	return knows
}

// TooOld reports whether a broker cannot follow the catalog, because its version is older than the
// cluster requires.
func (in *Input) TooOld(m membership.Member) bool {
	return highestLevel(m, in.State.Level) < in.State.Level
}

// WhyTooOld explains TooOld to operators, with the remedy.
func (in *Input) WhyTooOld() string {
	return fmt.Sprintf("it runs an older version that does not support the cluster's feature level %d, so it is "+
		"excluded from the cluster; upgrade it", in.State.Level)
}

// blockers describes, for operators, the brokers that keep the cluster below a feature level. Those
// are registered or new brokers that do not support it or hold the current level, and brokers that
// are down, unless the catalog records that they support it.
func (in *Input) blockers(l id.Level) []string {
	var all []string
	nodes := in.State.NodeIDs()
	for _, m := range in.View.Members() {
		if m.Alive && in.State.Nodes[m.Node] == nil {
			nodes = append(nodes, m.Node)
		}
	}
	slices.Sort(nodes)
	for _, n := range nodes {
		m, _ := in.View.Member(n)
		name := brokerName(n, m)
		switch known := in.State.Nodes[n]; {
		case known != nil && known.State == catalog.Gone:
		case m.Alive && max(m.Level, catalog.FirstLevel) < l: // also without a link, which its version may prevent
			// Report the level, because two builds of one version can support different ones.
			all = append(all, fmt.Sprintf("%s, which runs an older version that only supports feature levels up to %d",
				name, max(m.Level, catalog.FirstLevel)))
		case !in.available(n) && (known == nil || known.Level < l):
			all = append(all, name+", which is down")
		case in.available(n) && highestLevel(m, in.State.Level) < l:
			all = append(all, name+", which has cluster.hold_feature_level=true")
		}
	}
	return all
}

// MinLevelBlockers describes, for operators, the brokers that keep the cluster below catalog.MinLevel.
// One that is down does not count, because only a cluster that serves can decommission it. One that holds
// the level always counts, because it exits for that reason.
func MinLevelBlockers(view *membership.View) (all []string) {
	for _, m := range view.Members() {
		switch {
		case m.Alive && m.Level < catalog.MinLevel:
			all = append(all, brokerName(m.Node, m)+", which runs an older version")
		case m.HoldsLevel && m.Level >= catalog.MinLevel:
			all = append(all, brokerName(m.Node, m)+", which has cluster.hold_feature_level=true")
		}
	}
	return all
}

// brokerName names a broker for operators. m is zero if gossip does not know it.
func brokerName(n id.Node, m membership.Member) string {
	if m.Gateway == "" {
		return fmt.Sprintf("broker %v", n)
	}
	return fmt.Sprintf("broker %v (%s)", n, m.Gateway)
}

// Below returns the error for an operation that needs a feature level that the cluster has not
// reached. It names the brokers to upgrade first.
func (in *Input) Below(what string, l id.Level) error {
	next := "the feature level is raised automatically within a minute; try again then"
	if behind := in.blockers(l); len(behind) > 0 {
		next = "first upgrade these brokers, or decommission those that are lost: " + strings.Join(behind, "; ")
	}
	return fmt.Errorf("%s feature level %d, but the cluster is at %d; %s: %w",
		what, l, in.State.Level, next, catalog.ErrLevel)
}

// NextLevel returns the next feature level and the brokers that block it, or 0 if no live broker
// supports it.
func (in *Input) NextLevel() (l id.Level, behind []string) {
	for _, m := range in.View.Members() {
		if m.Alive && m.Level > in.State.Level {
			return in.State.Level + 1, in.blockers(in.State.Level + 1)
		}
	}
	return 0, nil
}

// AttainableLevel returns the highest feature level that the cluster can reach now.
func (in *Input) AttainableLevel() id.Level {
	l := in.State.Level
	for l < catalog.NewestLevel && len(in.blockers(l+1)) == 0 {
		l++
	}
	return l
}

// LevelRise is the feature level that the cluster could reach, and for how long that has been so.
//
// Gossip is slow to report that a broker has restarted, perhaps with an older version, but its
// links show a restart at once. So a level counts as attainable only after some time without a new
// link.
type LevelRise struct {
	To    id.Level
	For   time.Duration // how long To has been attainable
	Links int64         // how many links had begun by then
}

// raise raises the cluster's feature level to the highest that all brokers support.
func (p *Planner) raise(in *Input) []Step {
	if to := in.LevelRise.To; to > in.State.Level && in.LevelRise.For >= p.RaiseAfter && len(in.blockers(to)) == 0 {
		return []Step{{catalog.Raise{Level: to}, fmt.Sprintf("all brokers support feature level %d: %s",
			to, catalog.Brings(to))}}
	}
	return nil
}
