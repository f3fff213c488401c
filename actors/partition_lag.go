package actors

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// A partition that leads looks now and then who of its followers is not level with it, and the broker tells operators: without
// them what is written has fewer copies than were asked for, and the next failure may have writes wait.

// laggingEvery is how often it looks, in ticks. What it sees twice in a row counts: for a moment anybody may be behind.
const laggingEvery = 20

// lag is a voter on another broker that is not level.
type lag struct {
	node id.Node
	away bool // nothing is heard of it; otherwise it is behind, and is sent what it lacks
}

// compare orders by broker, and those that are away first.
func (l lag) compare(m lag) int {
	if c := cmp.Compare(l.node, m.node); c != 0 || l.away == m.away {
		return c
	}
	if l.away {
		return -1
	}
	return 1
}

// lagging is what a partition has seen of its followers.
type lagging struct {
	ticks int
	last  []lag
}

// watchFollowers comes with every tick.
func (p *partition) watchFollowers() {
	if p.lagging.ticks++; p.lagging.ticks%laggingEvery != 0 {
		return
	}
	var now []lag
	for _, f := range p.life.replica.Followers() {
		if l := (lag{f.Node, !f.Active}); !f.Learner && f.Node != 0 && (l.away || f.State == partitions.StateBehind) {
			now = append(now, l)
		}
	}
	var both []lag
	for _, l := range now {
		if slices.ContainsFunc(p.lagging.last, func(earlier lag) bool { return earlier.node == l.node }) {
			both = append(both, l)
		}
	}
	p.lagging.last = now
	if known := p.address.lags.Load(); len(both) > 0 || known != nil && len(*known) > 0 {
		p.address.lags.Store(&both)
	}
}

// lags says, as sentences for an operator, which brokers are not level in how many partitions led here. Of those that gossip has
// down it is known that they are away; others may answer by now, or answer for some partitions alone.
func (b *routingTable) lags(down, answers func(id.Node) bool) []string {
	counts := map[lag]int{}
	for _, a := range b.published.Load().order() {
		if known := a.lags.Load(); known != nil && a.leads.Load() != 0 {
			for _, l := range *known {
				counts[l]++
			}
		}
	}
	var all []string
	for _, l := range slices.SortedFunc(maps.Keys(counts), lag.compare) {
		switch {
		case !l.away:
			all = append(all, fmt.Sprintf("broker %v is catching up on %s that this broker leads; "+
				"run `troupe cluster partitions --unsettled` to see the lag",
				l.node, several(counts[l])))
		case answers(l.node):
			all = append(all, fmt.Sprintf("broker %v is up but not yet replicating %s that this broker leads: the "+
				"follower has just started, or its replicas are unhealthy",
				l.node, several(counts[l])))
		case !down(l.node):
			// Health checks of released versions match "broker ID does not answer".
			all = append(all, fmt.Sprintf("broker %v does not answer requests for %s that this broker leads: the "+
				"follower has stalled or just crashed, or its peer port is unreachable", l.node, several(counts[l])))
		}
	}
	return all
}

func several(partitions int) string {
	if partitions == 1 {
		return "1 partition"
	}
	return fmt.Sprintf("%d partitions", partitions)
}
