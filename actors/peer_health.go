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

// A broker tells every other what does not serve as it should there, whenever that changes, and every now and then in any
// case: so that whoever is asked can tell of all, and how old it is what it tells.
//
//	8 health     count u32, count × { problem: length u32, bytes }
//
// mostProblems of problemBytes each are told. They are for people. That the disk is full is said to brokers, too, by a frame of
// its own that goes before: earlier programs know no more of a health than this, and drop that frame alone.
const (
	mostProblems = 64
	problemBytes = 1 << 10
)

// health is what another broker has told of itself.
type health struct {
	problems []string
	limits   []partitions.LimitUsage // that it has nearly reached
	full     bool                    // its disk is
	at       time.Duration           // when it came, by the monotonic clock of who was told
}

// healthFrame tells problems, or as many as fit and how many more there are.
func healthFrame(problems []string) []byte {
	if more := len(problems) - mostProblems + 1; more > 1 {
		problems = append(slices.Clone(problems[:mostProblems-1]), fmt.Sprintf("and %d more problems; "+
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
	if n > mostProblems {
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

// health returns what a broker has last told of itself, and how many milliseconds ago; -1: it never has.
func (p *peer) health(now time.Duration) (problems []string, ageMillis int64) {
	h := p.lastHealth.Load()
	if h == nil {
		return nil, -1
	}
	return h.problems, max(now-h.at, 0).Milliseconds() // it may have come since now was read
}

// outdated says, as a sentence for an operator, that what is known of a broker that gossip has alive is old; "" where it is not.
// What is told every now and then may be lost once or twice.
func (l Limits) outdated(ageMillis int64) string {
	const lost = 4
	switch most := lost * int64(l.LeadersEvery) * partitions.TickMillis; {
	case ageMillis < 0:
		return "no health report received yet; check that its peer port is reachable from this broker"
	case ageMillis > most:
		return fmt.Sprintf("no health report received for %d s; check that its peer port is reachable from this broker",
			ageMillis/1000)
	}
	return ""
}

// A broker that gossip has alive counts as down when nothing has come from it for so many ticks: gossip takes twice as long to
// find out. Brokers that have something to do with each other hear each other all the time; whoever is quiet is asked for a sign of
// life, which comes at once, so that one that is slow for a moment is not taken for dead.
const (
	probeTicks    = 15 // then it is asked, and after so many again
	unlinkedTicks = 20 // 1 s, where there is no link either: its process has ended
	hangingTicks  = 50 // 2.5 s, over a link that stands: it hangs, or the network is cut
)

// nowhere is a partition that no broker has: a question about it is answered at once, whatever the other broker is busy with.
var nowhere = id.Partition{Topic: catalog.Partition().Topic, Number: -1}

// answers tells whether a broker that gossip has alive has been heard lately.
func (p *peer) answers() bool {
	quiet := p.quiet.Load()
	return quiet < unlinkedTicks || quiet < hangingTicks && p.up.Load()
}

// answering tells whether a broker is linked and has been heard lately, or is this one.
func (s *shared) answering(n id.Node) bool {
	return n == s.node || s.linked(n) && s.peers.to(n).answers()
}

// absence says why a broker is not there, as a sentence for operators; "" where it is.
func (p *peer) absence(m membership.Member) string {
	const tick = partitions.TickMillis
	switch {
	case m.Left:
		return "it was shut down gracefully"
	case !m.Alive:
		return "it has crashed, is stalled, or is unreachable from this broker"
	case p.answers():
		return ""
	case m.Peer == "":
		return "it is starting and has not opened its data directory yet"
	}
	return fmt.Sprintf("no response for %d s: it has crashed or stalled, or its peer port is "+
		"unreachable from this broker", p.quiet.Load()*tick/1000)
}

// sees tells whether a broker is there, as far as can be told from here.
func (n *Node) sees(view *membership.View, node id.Node) bool {
	m, found := view.Member(node)
	return node == n.options.Node || found && n.shared.peers.to(node).absence(m) == ""
}

// down counts the brokers that the cluster has not let go of, and those of them that are not there.
func (n *Node) down() (down, of int) {
	view := n.options.Members.View()
	for node, known := range n.router.Catalog().Nodes { // any order: a sum has none
		if known.State == catalog.Gone {
			continue
		}
		if of++; !n.sees(view, node) {
			down++
		}
	}
	return down, of
}

// unledTime is how long a partition has no leader before anybody is told: to hand one over takes less.
const unledTime = 500 * time.Millisecond

// leaderless tells whether the replica here has known of no leader for longer than it takes to hand a partition over.
func (a *address) leaderless(now time.Duration) bool {
	since := a.unled.Load()
	return since != 0 && now-time.Duration(since) >= unledTime
}

// opening says how many partitions open, as a sentence for operators; "" where none does, or not for long.
func (n *Node) opening() string {
	now := n.shared.seams.Clock.Now().Elapsed
	if !slices.ContainsFunc(n.routing.published.Load().order(), func(a *address) bool {
		since := a.opens.Load()
		return since != 0 && now-time.Duration(since) >= unledTime
	}) {
		return ""
	}
	left, of := n.Opening()
	return fmt.Sprintf("still opening %d of %s on this broker; partitions with pending requests open first",
		left, several(of))
}

// leaderless says how many partitions held here have no leader, as a sentence for operators that begins with the cause; "" where
// all have one.
func (n *Node) leaderless() string {
	v, now := n.routing.published.Load(), n.shared.seams.Clock.Now().Elapsed
	count := 0
	for _, a := range v.order() {
		if a.leaderless(now) {
			count++
		}
	}
	if count == 0 {
		return ""
	}
	what := several(count) + " on this broker without a leader: writes are unavailable"
	if cause := partitions.BrokersDown(n.down()); cause != "" {
		return cause + ": " + what
	}
	return what + " until a leader is elected"
}
