package actors

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"troupe/actors/internal/catchup"
	"troupe/partitions"
	"troupe/partitions/id"
)

// A leader periodically checks which of its followers lag, and the broker reports them to
// operators. While they lag, new records have fewer copies than the replication factor, and one
// more failure may block writes.

// laggingEvery is the number of ticks between checks. A follower is reported after two in a row,
// because any follower may lag briefly.
const laggingEvery = catchup.SampleTicks

// lag is a voter on another broker that is not in sync.
type lag struct {
	node     id.Node
	inactive bool // it does not respond; otherwise it is catching up
}

// compare orders by broker, and then unresponsive followers first.
func (l lag) compare(m lag) int {
	if c := cmp.Compare(l.node, m.node); c != 0 || l.inactive == m.inactive {
		return c
	}
	if l.inactive {
		return -1
	}
	return 1
}

// lagging is the state of a partition's checks of its followers.
type lagging struct {
	ticks int
	last  []lag

	behind catchup.Followers
}

// watchFollowers is called at every tick.
func (p *partition) watchFollowers() {
	p.lagging.ticks++
	if p.lagging.ticks%laggingEvery == 0 {
		p.sampleFollowers()
	}
}

// sampleFollowers publishes the followers that lag now, and did at the last call.
func (p *partition) sampleFollowers() {
	followers := p.current.replica.Followers()
	p.lagging.behind.Sample(&p.backlogs.sender, followers, p.progressOf)
	var now []lag
	for _, f := range followers {
		if l := (lag{f.Node, !f.Active}); !f.Learner && f.Node != 0 && (l.inactive || f.State == partitions.StateBehind) {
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

// lags returns messages for operators about which brokers lag in how many of the partitions led
// here. An inactive follower gets a different message if its broker responds, and none if the
// broker is silent and gossip reports it down, because that is reported anyway.
func (b *routingTable) lags(down, responds func(id.Node) bool) []string {
	counts := map[lag]int{}
	for _, a := range b.published.Load().liveAddresses() {
		if known := a.lags.Load(); known != nil && a.leads.Load() != 0 {
			for _, l := range *known {
				counts[l]++
			}
		}
	}
	var all []string
	for _, l := range slices.SortedFunc(maps.Keys(counts), lag.compare) {
		switch {
		case !l.inactive:
			all = append(all, fmt.Sprintf("broker %v is catching up on %s that this broker leads; "+
				"run `troupe cluster partitions --unsettled` to see the lag",
				l.node, partitionCount(counts[l])))
		case responds(l.node):
			all = append(all, fmt.Sprintf("broker %v is up but not yet replicating %s that this broker leads: the "+
				"follower has just started, or its replicas are unhealthy",
				l.node, partitionCount(counts[l])))
		case !down(l.node):
			// Health checks of released versions match "broker ID does not answer".
			all = append(all, fmt.Sprintf("broker %v does not answer requests for %s that this broker leads: the "+
				"follower has stalled or just crashed, or its peer port is unreachable", l.node, partitionCount(counts[l])))
		}
	}
	return all
}

func partitionCount(partitions int) string {
	if partitions == 1 {
		return "1 partition"
	}
	return fmt.Sprintf("%d partitions", partitions)
}

func (s *shared) progressOf(n id.Node) *catchup.Progress { return &s.peers.to(n).progress }

// catchUpProblems returns messages for operators about the brokers that cannot catch up.
func (s *shared) catchUpProblems() (all []string) {
	for _, p := range s.peers.all() {
		link := func() catchup.Link {
			return catchup.Link{Node: p.node, RoundTrip: s.roundTrip(p.node), Full: s.full(p.node)}
		}
		if problem := p.progress.Problem(s.seams.Clock.Now().Elapsed, link); problem != "" {
			all = append(all, problem)
		}
	}
	return all
}
