package actors

import (
	"slices"
	"time"

	"troupe/actors/internal/demotion"
	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

const (
	// Brokers whose starts are at most startedTogether apart are equally new to clients.
	startedTogether = 2 * time.Second
	// listAfterTicks is how long a delayed broker leads before clients are sent to it. One that won an
	// election by chance has transferred the leadership by then.
	listAfterTicks = 40
)

// leaderDelay keeps clients away from a broker for Limits.LeaderDelay after its start, in which their
// DNS caches may still have its old address. The broker is partitions.DemotedUnsteady meanwhile. That is
// only a preference, so it leads whatever no other broker can. It belongs to the peerMonitor.
type leaderDelay struct {
	over bool // never reset
	led  int  // consecutive ticks in which the broker led a partition; stays at listAfterTicks
}

// observeDelay updates this broker's delay. It ends early if no other broker has run for longer.
func (m *peerMonitor) observeDelay(state *catalog.State, view *membership.View, uptime time.Duration) {
	d := &m.delay
	d.over = d.over || uptime >= m.limits.LeaderDelay || m.isOldest(state, view, uptime)
	if !d.over && d.led < listAfterTicks {
		d.led++
		if !slices.ContainsFunc(m.routing.published.Load().addresses(), (*address).leading) {
			d.led = 0
		}
	}
	m.next.Startup.Delayed, m.next.Startup.Unlisted = !d.over, !d.over && d.led < listAfterTicks
}

// isOldest reports whether it is known that no running broker started well before this one.
func (m *peerMonitor) isOldest(state *catalog.State, view *membership.View, uptime time.Duration) bool {
	for _, member := range view.Members() {
		if member.Node == m.node || !member.Alive {
			continue
		}
		p := m.peers.to(member.Node)
		r := p.currentReport()
		if r == nil || r.Uptime+time.Duration(p.link.reportAge.Load())*tickTime > uptime+startedTogether {
			return false
		}
	}
	members := 0
	for _, node := range state.Nodes { // any order: it only counts
		if node.State != catalog.Gone {
			members++
		}
	}
	return 2*(len(m.heard)+1) > members // otherwise gossip may not have found the others yet
}

// SetReadiness tells the other brokers this one's readiness.
func (n *Node) SetReadiness(r partitions.Readiness) { n.shared.readiness.Store(uint32(r)) }

// ownStartup returns this broker's NodeView.Startup.
func (s *shared) ownStartup() partitions.Startup {
	if own := s.ownReport.Load(); own != nil {
		return own.Startup
	}
	return s.presumedStartup()
}

// startup returns another broker's NodeView.Startup.
func (p *peer) startup() partitions.Startup {
	r := p.link.report.Load()
	if r == p.link.outdated.Load() {
		if p.link.suspected() {
			return partitions.Startup{}
		}
		return p.shared.presumedStartup()
	}
	if p.currentReport() == nil {
		return partitions.Startup{}
	}
	return r.Startup
}

// presumedStartup describes a broker before its first report, on the assumption that it has this
// one's settings. One response that lists it too early can leave a client connecting to its old address.
func (s *shared) presumedStartup() partitions.Startup {
	delayed := s.limits.LeaderDelay > 0 && s.seams.Peers != nil && s.admitted() != nil
	return partitions.Startup{Delayed: delayed, Unlisted: delayed}
}

// sendable returns a report for a ping. A broker that yields reports itself as unsteady, or
// it would get its leaderships back during a long stop.
func (s *shared) sendable(r demotion.Report) demotion.Report {
	if s.yields.Load() {
		r.Cause = max(r.Cause, partitions.DemotedUnsteady)
	}
	return r
}
