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

// highestLevel is the highest feature level to which a broker follows its cluster, which is at the given one.
func highestLevel(m membership.Member, at id.Level) id.Level {
	knows := max(m.Level, catalog.FirstLevel)
	if m.HoldsLevel {
		return min(knows, at)
	}
	return knows
}

// TooOld tells that a broker cannot follow the catalog, because it runs an older program than the cluster needs.
func (in *Input) TooOld(m membership.Member) bool {
	return highestLevel(m, in.State.Level) < in.State.Level
}

// WhyTooOld says the same as a sentence for operators, with what to do.
func (in *Input) WhyTooOld() string {
	return fmt.Sprintf("it runs an older version that does not support the cluster's feature level %d, so it is "+
		"excluded from the cluster; upgrade it", in.State.Level)
}

// behind lists, as words for operators, the brokers that keep the cluster from a feature level. Those are the enlisted and new brokers that
// do not know it or ask to stay at the present one, and those that are away, unless the catalog remembers that they know it.
func (in *Input) behind(l id.Level) []string {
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
		name := fmt.Sprintf("broker %v", n)
		if m.Gateway != "" {
			name += " (" + m.Gateway + ")"
		}
		switch known := in.State.Nodes[n]; {
		case known != nil && known.State == catalog.Gone:
		case !in.here(n) && (known == nil || known.Level < l):
			all = append(all, name+", which is down")
		case !in.here(n) || highestLevel(m, in.State.Level) >= l:
		case m.HoldsLevel && m.Level >= l:
			all = append(all, name+", which has cluster.hold_feature_level=true")
		default:
			// Versions alone may not tell: two builds of one version can differ in what they know.
			all = append(all, fmt.Sprintf("%s, which runs an older version that only supports feature levels up to %d",
				name, max(m.Level, catalog.FirstLevel)))
		}
	}
	return all
}

// Below is the error for what needs a feature level that the cluster has not reached: it says which brokers are to be upgraded first.
func (in *Input) Below(what string, l id.Level) error {
	next := "the feature level is raised automatically within a minute; try again then"
	if behind := in.behind(l); len(behind) > 0 {
		next = "first upgrade these brokers, or decommission those that are lost: " + strings.Join(behind, "; ")
	}
	return fmt.Errorf("%s feature level %d, but the cluster is at %d; %s: %w",
		what, l, in.State.Level, next, catalog.ErrLevel)
}

// NextLevel is the feature level above the cluster's, and the brokers that hold it back; 0 where no broker knows it.
func (in *Input) NextLevel() (l id.Level, behind []string) {
	for _, m := range in.View.Members() {
		if m.Alive && m.Level > in.State.Level {
			return in.State.Level + 1, in.behind(in.State.Level + 1)
		}
	}
	return 0, nil
}

// AttainableLevel is the highest feature level that the cluster can be at.
func (in *Input) AttainableLevel() id.Level {
	l := in.State.Level
	for l < catalog.NewestLevel && len(in.behind(l+1)) == 0 {
		l++
	}
	return l
}

// LevelRise is the feature level that the cluster could be at, and for how long it could.
//
// Gossip tells late that a broker was started again, perhaps with an older program, but its links tell at once. So a level counts as
// attainable only once no link has begun for some time.
type LevelRise struct {
	To    id.Level
	For   time.Duration // since when that is attainable
	Links int64         // how many links had begun by then
}

// raise lifts the cluster's feature level to what every broker knows.
func (p *Planner) raise(in *Input) []Step {
	if to := in.LevelRise.To; to > in.State.Level && in.LevelRise.For >= p.RaiseAfter && len(in.behind(to)) == 0 {
		return []Step{{catalog.Raise{Level: to}, fmt.Sprintf("all brokers support feature level %d: %s",
			to, catalog.Brings(to))}}
	}
	return nil
}
