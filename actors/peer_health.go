package actors

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A broker sends its problems to every other broker whenever they change, and periodically. So any
// broker can report the health of all, and the age of that information.
//
//	8 health     count u32, count × { problem: length u32, bytes }
//
// A frame has at most maxProblems messages for operators, of at most problemBytes each. A full disk
// is also reported to the brokers themselves, in a separate frame just before this one: older
// versions cannot read a longer health frame, and drop only that separate one.
const (
	maxProblems  = 64
	problemBytes = 1 << 10
)

// health is another broker's report about itself.
type health struct {
	problems []string
	limits   []partitions.LimitUsage // that it has nearly reached
	full     bool                    // its disk is full
	at       time.Duration           // local monotonic time of arrival
}

// healthFrame encodes problems. If there are too many, the last message counts the rest.
func healthFrame(problems []string) []byte {
	if more := len(problems) - maxProblems + 1; more > 1 {
		problems = append(slices.Clone(problems[:maxProblems-1]), fmt.Sprintf("and %d more problems; "+
			"query that broker directly to see them", more))
	}
	b := binary.LittleEndian.AppendUint32(startFrame(frameHealth, 4), uint32(len(problems)))
	for _, p := range problems {
		b = appendBytes(b, p[:min(len(p), problemBytes)])
	}
	return b
}

func (r *frameReader) health() ([]string, error) {
	n := r.count(4)
	if n > maxProblems {
		return nil, fmt.Errorf("the health report lists too many problems (%d): %w", n, partitions.ErrMalformed)
	}
	var problems []string
	for range n {
		p := r.bytes()
		if len(p) > problemBytes {
			return nil, fmt.Errorf("a problem in the health report is too long (%d bytes): %w",
				len(p), partitions.ErrMalformed)
		}
		problems = append(problems, string(p))
	}
	return problems, r.end("health")
}

// health returns a broker's last reported problems, and their age in milliseconds, or -1 if it has
// never reported.
func (p *peer) health(now time.Duration) (problems []string, ageMillis int64) {
	h := p.lastHealth.Load()
	if h == nil {
		return nil, -1
	}
	return h.problems, max(now-h.at, 0).Milliseconds() // it may have arrived since now was read
}

// outdated returns a message for operators if the health report of a broker that gossip reports
// alive is too old, and otherwise "". It tolerates a few lost reports.
func (l Limits) outdated(ageMillis int64) string {
	const lost = 4
	switch maxAge := lost * int64(l.LeadersEvery) * partitions.TickMillis; {
	case ageMillis < 0:
		return "no health report received yet; check that its peer port is reachable from this broker"
	case ageMillis > maxAge:
		return fmt.Sprintf("no health report received for %d s; check that its peer port is reachable from this broker",
			ageMillis/1000)
	}
	return ""
}

// A broker that gossip reports alive counts as down after so many ticks without a frame, because
// gossip takes twice as long to notice. Brokers that share partitions exchange frames constantly. A
// silent one is probed, and responds at once, so a broker that is only idle or briefly slow is not
// considered down.
const (
	probeTicks    = 15 // the interval of probes
	unlinkedTicks = 20 // 1 s, if there is no link either: its process has ended
	hangingTicks  = 50 // 2.5 s, if the link is up: it hangs, or the network is partitioned
)

// probePartition is a partition that no broker has. A request for it gets a response at once,
// however busy the other broker is.
var probePartition = id.Partition{Topic: catalog.Partition().Topic, Number: -1}

// responsive reports whether a broker that gossip reports alive has sent a frame recently.
func (p *peer) responsive() bool {
	quiet := p.quiet.Load()
	return quiet < unlinkedTicks || quiet < hangingTicks && p.up.Load()
}

// reachable reports whether n is this broker, or is linked and responsive.
func (s *shared) reachable(n id.Node) bool {
	return n == s.node || s.linked(n) && s.peers.to(n).responsive()
}

// downReason returns a message for operators about why a broker is down, or "" if it is up.
func (p *peer) downReason(m membership.Member) string {
	const tick = partitions.TickMillis
	switch {
	case m.Left:
		return "it was shut down gracefully"
	case p.link.suspected():
		return ""
	case !m.Alive:
		return "it has crashed, is stalled, or is unreachable from this broker"
	case p.responsive():
		return ""
	case m.Peer == "":
		return "it is starting and has not opened its data directory yet"
	}
	return fmt.Sprintf("no response for %d s: it has crashed or stalled, or its peer port is "+
		"unreachable from this broker", p.quiet.Load()*tick/1000)
}

// isUp reports whether a broker is up, as seen from here.
func (n *Node) isUp(view *membership.View, node id.Node) bool {
	m, found := view.Member(node)
	return node == n.options.Node || found && n.shared.peers.to(node).downReason(m) == ""
}

// down returns how many brokers are down, and the total, excluding those that were removed from the
// cluster.
func (n *Node) down() (down, of int) {
	view := n.options.Members.View()
	for node, known := range n.router.Catalog().Nodes { // any order: it only counts
		if known.State == catalog.Gone {
			continue
		}
		of++
		if !n.isUp(view, node) {
			down++
		}
	}
	return down, of
}

// leaderlessTime is how long a partition must be without a leader before that is reported. A
// leadership transfer takes less.
const leaderlessTime = 500 * time.Millisecond

// leaderless reports whether the local replica has known no leader for leaderlessTime.
func (a *address) leaderless(now time.Duration) bool {
	since := a.leaderlessSince.Load()
	return since != 0 && now-time.Duration(since) >= leaderlessTime
}

// stillOpening starts a problem that other brokers recognize.
const stillOpening = "still opening "

// opening returns a message for operators about the partitions that are still opening, or "" if
// none has been for long.
func (n *Node) opening() string {
	now := n.shared.seams.Clock.Now().Elapsed
	if !slices.ContainsFunc(n.routing.published.Load().liveAddresses(), func(a *address) bool {
		since := a.opens.Load()
		return since != 0 && now-time.Duration(since) >= leaderlessTime
	}) {
		return ""
	}
	left, of := n.Opening()
	return fmt.Sprintf(stillOpening+"%d of %s on this broker; partitions with pending requests open first",
		left, partitionCount(of))
}

// leaderless returns a message for operators about the local partitions without a leader, starting
// with the cause, or "" if there are none.
func (n *Node) leaderless() string {
	v, now := n.routing.published.Load(), n.shared.seams.Clock.Now().Elapsed
	count := 0
	for _, a := range v.liveAddresses() {
		if a.leaderless(now) {
			count++
		}
	}
	if count == 0 {
		return ""
	}
	what := partitionCount(count) + " on this broker without a leader: writes are unavailable"
	if cause := partitions.BrokersDown(n.down()); cause != "" {
		return cause + ": " + what
	}
	return what + " until a leader is elected"
}
