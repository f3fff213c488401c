package actors

import (
	"cmp"
	"slices"
	"time"

	"troupe/actors/internal/demotion"
	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const (
	// A broker pings the others every busyPingTicks while it writes, and otherwise together with its
	// health report. It pings at once when a link or its own demotion changes.
	busyPingTicks = int(demotion.SampleEvery / tickTime)
	idlePingTicks = 30
	// linkHoldTicks is how long a broker stays demoted after its links work again.
	linkHoldTicks = 200 // 10 s
	// maxCatchUpHold is how long after its start a broker gets no leadership back while it catches up.
	// Its disk is busy, and producers wait for a leader's disk.
	maxCatchUpHold = 5 * time.Minute
)

// peerMonitor measures the other brokers, exchanges reports with them, and publishes which brokers are
// demoted. It belongs to the ticker.
type peerMonitor struct {
	*shared
	routing *routingTable
	members membership.Feed

	delay    leaderDelay
	ticks    int
	started  time.Duration      // the monotonic time of the first tick
	linkHold int                // ticks for which a broken link still demotes this broker
	behind   []id.Node          // brokers that are catching up on partitions led here
	next     demotion.Report    // this broker's, without measurements; reused in each tick
	heard    []*demotion.Report // reused in each tick
}

// tick is called with every tick.
func (m *peerMonitor) tick() {
	if m.ticks == 0 {
		m.started = m.seams.Clock.Now().Elapsed
	}
	m.ticks++
	state := m.admitted()
	if m.seams.Peers == nil || state == nil {
		return
	}
	view, now := m.members.View(), m.seams.Clock.Now()
	if m.ticks%laggingEvery == 0 {
		m.findBehind()
	}
	m.observePeers(state, view)
	m.observeDelay(state, view, now.Elapsed-m.started)
	m.observeSelf(state, now.Time)
	due := m.ticks%idlePingTicks == 0 || !sameFindings(&m.next, m.ownReport.Load())
	if m.ticks%busyPingTicks == 0 {
		m.next.Write = m.space.sampleWrites(now.Elapsed)
		due = due || m.next.Write > 0 || slices.ContainsFunc(m.peers.all(), nearlyUnheard)
	}
	if due {
		m.ping(view, now.Elapsed)
	}
}

// nearlyUnheard reports whether a broker must be made to send something. Those that gossip shows as alive
// are probed earlier.
func nearlyUnheard(p *peer) bool { return p.up.Load() && p.link.silent.Load() > probeTicks+5 }

func (m *peerMonitor) findBehind() {
	m.behind = m.behind[:0]
	for _, a := range m.routing.published.Load().addresses() {
		if lags := a.lags.Load(); lags != nil && a.leads.Load() != 0 {
			for _, l := range *lags {
				if !slices.Contains(m.behind, l.node) {
					m.behind = append(m.behind, l.node)
				}
			}
		}
	}
}

// observePeers updates the state of each link, and the demotion of the broker behind it.
func (m *peerMonitor) observePeers(state *catalog.State, view *membership.View) {
	m.heard, m.next.Peers = m.appendPeerReports(m.heard[:0]), m.next.Peers[:0]
	for _, p := range m.peers.all() {
		p.link.tick()
		if last := p.link.report.Load(); !p.up.Load() {
			p.link.outdated.Store(last)
		}
		report, node := p.currentReport(), state.Nodes[p.node]
		seen := demotion.Peer{Node: p.node, Heard: p.heard(), Behind: slices.Contains(m.behind, p.node)}
		seen.Reached = seen.Heard && (report == nil || report.Peer(m.node).Heard)
		seen.Starting = report == nil || report.Uptime < m.limits.connectTime()
		witness, starting := id.Node(0), false
		if !seen.Reached && node != nil && node.State != catalog.Gone {
			witness, starting = demotion.Witness(m.heard, m.node, p.node)
		}
		wasBroken := p.link.broken()
		p.link.witnessed(witness, starting)
		seen.Via = id.Node(p.link.via.Load())

		cause := recordedCause(state, p.node)
		if member, _ := view.Member(p.node); !member.Alive || !connected(report, m.heard, seen.Starting) {
			cause = max(cause, partitions.DemotedUnsteady)
		}
		if seen.Behind && report != nil && report.Uptime < maxCatchUpHold && m.catchUp.CopiesTo(p.node) {
			cause = max(cause, partitions.DemotedUnsteady)
		}
		if report != nil { // it would not keep a leadership, even if its catalog is only behind
			cause = max(cause, report.Cause)
		}
		if p.link.broken() {
			cause, m.linkHold = partitions.DemotedLink, linkHoldTicks
		}
		p.link.cause.Store(uint32(cause))
		if p.link.broken() && !wasBroken {
			m.log.Warn("the link to a running broker is broken; transferring leadership where possible",
				"broker", p.node.String(), "reached_by", witness.String(),
				"next", "check routes and firewalls between the two brokers' peer ports")
		}
		if seen.Heard || seen.Via != 0 {
			m.next.Peers = append(m.next.Peers, seen)
		}
	}
}

// connected reports whether a broker suspects none of its links and, if it is starting, has reached all
// the others. r may be nil.
func connected(r *demotion.Report, others []*demotion.Report, starting bool) bool {
	if r == nil || slices.ContainsFunc(r.Peers, func(p demotion.Peer) bool { return p.Via != 0 }) {
		return false
	}
	unreached := func(other *demotion.Report) bool { return other.Node != r.Node && !r.Peer(other.Node).Reached }
	return !starting || !slices.ContainsFunc(others, unreached)
}

// observeSelf updates this broker's demotion.
func (m *peerMonitor) observeSelf(state *catalog.State, now id.Timestamp) {
	since := func(before id.Timestamp, holds bool) id.Timestamp {
		if !holds {
			return 0
		}
		return cmp.Or(before, now)
	}
	r := &m.next
	r.LinkSince, r.DiskSince = since(r.LinkSince, m.linkHold > 0), since(r.DiskSince, m.space.err() != nil)
	r.Cause, r.Startup.Readiness = recordedCause(state, m.node), partitions.Readiness(m.readiness.Load())
	if r.Startup.Delayed {
		r.Cause = max(r.Cause, partitions.DemotedUnsteady)
	}
	if m.linkHold > 0 {
		r.Cause = partitions.DemotedLink
		m.linkHold--
	}
}

// sameFindings reports whether two reports differ only in their measurements. last may be nil.
func sameFindings(r, last *demotion.Report) bool {
	return last != nil && r.Cause == last.Cause && r.DiskSince == last.DiskSince && r.Startup == last.Startup &&
		slices.EqualFunc(r.Peers, last.Peers, func(a, b demotion.Peer) bool {
			a.RoundTrip = b.RoundTrip
			return a == b
		})
}

// ping publishes this broker's report, and sends it to the others.
func (m *peerMonitor) ping(view *membership.View, now time.Duration) {
	r := m.next
	r.Node, r.Uptime, r.Peers = m.node, now-m.started, slices.Clone(r.Peers)
	for i := range r.Peers {
		r.Peers[i].RoundTrip = m.peers.to(r.Peers[i].Node).link.roundTrip(now)
	}
	m.ownReport.Store(&r)
	sent := m.sendable(r)
	for _, p := range m.peers.all() {
		member, _ := view.Member(p.node)
		if p.node != m.node && (member.Alive || p.up.Load() || p.link.suspected()) {
			p.post(encodedFrame(pingFrame(pingStamp{m.incarnation, now}, &sent)))
		}
	}
}

// appendPeerReports appends the current reports of the other brokers, ordered by node.
func (s *shared) appendPeerReports(all []*demotion.Report) []*demotion.Report {
	for _, p := range s.peers.all() {
		if r := p.currentReport(); r != nil {
			all = append(all, r)
		}
	}
	return all
}

// reports returns the current reports of this broker and the others.
func (s *shared) reports() []*demotion.Report {
	own := s.ownReport.Load()
	if own == nil {
		return nil
	}
	return s.appendPeerReports([]*demotion.Report{own})
}
