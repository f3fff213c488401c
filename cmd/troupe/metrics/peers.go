package metrics

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"troupe/actors"
	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// PeersMeter counts the traffic between this broker and the others, and exports its view of the
// membership.
type PeersMeter struct {
	sentFrames, sentBytes, rejected prometheus.Counter
	receivedFrames, receivedBytes   prometheus.Counter
	feed                            atomic.Pointer[membership.Feed] // nil before there is one
	node                            func() *actors.Node             // likewise

	mu sync.Mutex
	up map[id.Node]bool
}

func newPeersMeter(node func() *actors.Node) *PeersMeter {
	return &PeersMeter{
		node:       node,
		sentFrames: counter("troupe_actors_peer_sent_frames_total", "Frames sent to other brokers."),
		sentBytes:  counter("troupe_actors_peer_sent_bytes_total", "Bytes sent to other brokers."),
		rejected: counter("troupe_actors_peer_refused_frames_total",
			"Frames dropped because the peer connection was down or its send queue was full."),
		receivedFrames: counter("troupe_actors_peer_received_frames_total", "Frames received from other brokers."),
		receivedBytes:  counter("troupe_actors_peer_received_bytes_total", "Bytes received from other brokers."),
		up:             map[id.Node]bool{},
	}
}

func (m *PeersMeter) collectors() []prometheus.Collector {
	return []prometheus.Collector{m, m.sentFrames, m.sentBytes, m.rejected, m.receivedFrames, m.receivedBytes}
}

// Sent counts a frame that a link accepted or, if taken is false, that was dropped.
func (m *PeersMeter) Sent(bytes int, taken bool) {
	if !taken {
		m.rejected.Inc()
		return
	}
	m.sentFrames.Inc()
	m.sentBytes.Add(float64(bytes))
}

// Received counts a frame from another broker.
func (m *PeersMeter) Received(bytes int) {
	m.receivedFrames.Inc()
	m.receivedBytes.Add(float64(bytes))
}

// Reachable records that a link has come up or gone down.
func (m *PeersMeter) Reachable(node id.Node, up bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if up {
		m.up[node] = true
	} else {
		delete(m.up, node)
	}
}

var (
	membersDesc = gauge("troupe_membership_members",
		"Brokers by gossip state, as seen by this broker. The count includes this broker.", "state")
	viewDesc = gauge("troupe_membership_view_version",
		"Number of changes to this broker's view of the gossip membership.")
	linksDesc = gauge("troupe_actors_peer_links", "Open peer connections from this broker to other brokers.")
)

// Describe implements prometheus.Collector.
func (m *PeersMeter) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{membersDesc, viewDesc, linksDesc} {
		to <- d
	}
}

// Collect exports the latest membership view.
func (m *PeersMeter) Collect(to chan<- prometheus.Metric) {
	feed := m.feed.Load()
	if feed == nil {
		return
	}
	send := func(d *prometheus.Desc, v float64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	var alive, left, down int
	view := (*feed).View()
	for _, member := range view.Members() {
		switch {
		case member.Alive:
			alive++
		case member.Left, m.decommissioned(member.Node):
			left++
		case m.cutOff(member.Node):
			alive++
		default:
			down++
		}
	}
	send(membersDesc, float64(alive), "alive")
	send(membersDesc, float64(left), "left")
	send(membersDesc, float64(down), "down")
	send(viewDesc, float64(view.Version()))
	m.mu.Lock()
	defer m.mu.Unlock()
	send(linksDesc, float64(len(m.up)))
}

// cutOff reports whether a broker runs behind a broken link, whatever gossip says.
func (m *PeersMeter) cutOff(n id.Node) bool {
	node := m.node()
	return node != nil && slices.ContainsFunc(node.Router().Brokers().Nodes, func(v partitions.NodeView) bool {
		return v.Node == n && v.CutOff
	})
}

// decommissioned reports whether a broker was permanently removed. Gossip lists such a broker as
// down for a long time if it never came back.
func (m *PeersMeter) decommissioned(n id.Node) bool {
	node := m.node()
	if node == nil {
		return false
	}
	known := node.Router().Catalog().Nodes[n]
	return known != nil && known.State == catalog.Gone
}
