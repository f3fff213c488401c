package network

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/timeline"
)

// Leaders gives the network access to the current leaders.
type Leaders struct {
	// Leading returns a random broker that leads a partition.
	Leading func() int
	// AwaitSuccessor calls then once another broker takes over one of this broker's partitions, or
	// after a timeout.
	AwaitSuccessor func(number int, then func())
}

// Trouble schedules recurring network faults.
func (n *Network) Trouble(repeat func(mean time.Duration, f func()), leaders Leaders) {
	if len(n.stations) < 2 {
		return
	}
	repeat(n.weather.CutEvery, func() { n.Cut(leaders) })
	repeat(n.weather.ClogEvery, n.clog)
	repeat(2*n.weather.ClogEvery, func() { n.clogLeader(leaders) })
	repeat(n.weather.LoseEvery, func() {
		i, j := n.Pair()
		if !n.plan.Strike(fault.LostLink, engine.BrokerName(i)+" and "+engine.BrokerName(j)) {
			return
		}
		n.trace.Event("network", "link lost", "between %s and %s, %d frames in flight",
			engine.BrokerName(i), engine.BrokerName(j), n.inFlight(i, j))
		n.End(i, j)
		if engine.Chance(n.random, 25) { // a firewall rejects the next connections, as if both had crashed
			n.links[i][j].hint(n.silence(false))
			n.links[j][i].hint(n.silence(false))
		}
	})
}

// Pair draws two distinct stations.
func (n *Network) Pair() (i, j int) {
	i = n.random.IntN(len(n.stations))
	return i, (i + 1 + n.random.IntN(len(n.stations)-1)) % len(n.stations)
}

func (n *Network) inFlight(i, j int) int {
	frames := 0
	for _, l := range []*link{n.links[i][j], n.links[j][i]} {
		for c := l.connection; c != nil; c = c.bulk {
			frames += len(c.queue)
		}
	}
	return frames
}

// End closes the links between two brokers. Each side notices that independently, sometimes late.
func (n *Network) End(i, j int) {
	for _, l := range []*link{n.links[i][j], n.links[j][i]} {
		l.lose()
		l.learn(n.silence(engine.Chance(n.random, 30)))
	}
}

// clog stalls delivery on some links for a while.
func (n *Network) clog() {
	clogged := n.choose(func(*link) bool { return engine.Chance(n.random, 30) })
	lasts := time.Duration(n.random.Int64N(int64(3 * time.Second)))
	if n.plan.Strike(fault.Clog, fmt.Sprintf("%d connections, for %v", len(clogged), lasts.Round(time.Millisecond))) {
		n.trace.Event("network", "stall", "%d peer connections", len(clogged))
		n.scheduler.At(n.scope, lasts, hold(clogged))
	}
}

// clogLeader stalls a leader's outgoing links, and sometimes its incoming ones, until shortly after
// a successor is elected. Its old messages then reach brokers that already know the successor.
func (n *Network) clogLeader(leaders Leaders) {
	slow, both := leaders.Leading(), engine.Chance(n.random, 40)
	longer := time.Duration(n.random.Int64N(int64(250 * time.Millisecond)))
	if both {
		longer *= 3
	}
	if !n.plan.Strike(fault.ClogLeader, engine.BrokerName(slow)) {
		return
	}
	n.trace.Event("network", "stall", "the peer connections of leader %s", engine.BrokerName(slow))
	release := hold(n.choose(func(l *link) bool { return l.from.number == slow || both && l.to.number == slow }))
	own := n.scope
	leaders.AwaitSuccessor(slow, func() { n.scheduler.At(own, longer, release) })
}

// Resend briefly delays the frames that were sent to a broker.
func (n *Network) Resend(number int) {
	release := hold(n.choose(func(l *link) bool { return l.to.number == number }))
	n.scheduler.At(n.scope, time.Duration(n.random.Int64N(int64(300*time.Millisecond))), release)
}

func (n *Network) choose(which func(*link) bool) []*link {
	var chosen []*link
	for _, links := range n.links {
		for _, l := range links {
			if l != nil && which(l) {
				chosen = append(chosen, l)
			}
		}
	}
	return chosen
}

// hold stalls links until release is called.
func hold(clogged []*link) (release func()) {
	for _, l := range clogged {
		l.clogs++
	}
	return func() {
		for _, l := range clogged {
			l.clogs = max(0, l.clogs-1)
			if l.clogs == 0 {
				l.release()
			}
		}
	}
}

// shape describes a network partition as the pairs of sender and receiver that are blocked.
type shape struct {
	kind  fault.Kind
	what  string
	pairs [][2]int
}

// drawShape draws a network partition.
func (n *Network) drawShape(leaders Leaders) shape {
	size := len(n.stations)
	order := n.random.Perm(size)
	side := make([]bool, size)
	bridge := -1
	var s shape
	switch n.random.IntN(4) {
	case 0:
		s = shape{kind: fault.CutHalves, what: "halves"}
		for _, i := range order[:1+n.random.IntN(size-1)] {
			side[i] = true
		}
	case 1:
		s = shape{kind: fault.CutAlone, what: engine.BrokerName(order[0]) + " isolated"}
		side[order[0]] = true
	case 2:
		l := leaders.Leading()
		s = shape{kind: fault.CutLeader, what: engine.BrokerName(l) + " (a leader) isolated"}
		side[l] = true
	default:
		bridge = order[0]
		s = shape{kind: fault.CutBridge, what: engine.BrokerName(bridge) + " reaches both sides"}
		for _, i := range order[1 : 1+max(1, (size-1)/2)] {
			side[i] = true
		}
	}
	oneWay, outward := engine.Chance(n.random, 35), engine.Chance(n.random, 50)
	if oneWay {
		s.kind, s.what = fault.CutOneWay, s.what+", one way"
	}
	for i := range side {
		for j := range side {
			if side[i] != side[j] && i != bridge && j != bridge && (!oneWay || side[i] == outward) {
				s.pairs = append(s.pairs, [2]int{i, j})
			}
		}
	}
	return s
}

// Cut partitions the network in a random way, for a random time.
func (n *Network) Cut(leaders Leaders) { n.cut(n.drawShape(leaders)) }

// CutLink blocks both directions between two brokers for a while.
func (n *Network) CutLink(i, j int, lasts time.Duration) {
	n.blockFor(shape{kind: fault.CutLink, what: "one link", pairs: [][2]int{{i, j}, {j, i}}}, lasts)
}

// CutOff closes all links of a broker at once, and blocks them until the network is healed.
func (n *Network) CutOff(i int) {
	for j := range n.stations {
		if j != i {
			n.links[i][j].blocked++
			n.links[j][i].blocked++
			n.End(i, j)
		}
	}
	n.recordIsolation()
}

// Blocked reports whether a network partition drops the frames between two brokers in either direction.
func (n *Network) Blocked(i, j int) bool {
	return i != j && (n.links[i][j].blocked > 0 || n.links[j][i].blocked > 0)
}

// cut partitions the network for a while. A link closes if the partition outlasts its timeout.
func (n *Network) cut(s shape) {
	lasts := time.Duration(n.random.Int64N(int64(8 * time.Second)))
	if !n.plan.Strike(s.kind, fmt.Sprintf("%s, for %v", s.what, lasts.Round(time.Millisecond))) {
		return
	}
	n.blockFor(s, lasts)
}

func (n *Network) blockFor(s shape, lasts time.Duration) {
	n.trace.Event("network", "partition", "%s, for %v: %v", s.what, lasts.Round(time.Millisecond), Pairs(s.pairs))
	n.Block(s.pairs)
	n.scheduler.At(n.scope, lasts, func() {
		n.trace.Event("network", "healed", "%s", s.what)
		n.Unblock(s.pairs)
	})
}

// Unblock undoes block.
func (n *Network) Unblock(pairs [][2]int) {
	for _, p := range pairs {
		l := n.links[p[0]][p[1]]
		l.blocked = max(0, l.blocked-1)
		n.dial(p[0], p[1])
	}
	n.recordIsolation()
}

// Block blocks each pair of sender and receiver until the caller undoes it.
func (n *Network) Block(pairs [][2]int) {
	for _, p := range pairs {
		l := n.links[p[0]][p[1]]
		l.blocked++
		n.scheduler.At(n.scope, n.silence(true), func() {
			if l.blocked > 0 {
				n.End(p[0], p[1])
			}
		})
	}
	n.recordIsolation()
}

// recordIsolation records which brokers are cut off, after links were blocked or unblocked. Both
// sides of a network partition lose links, so only the brokers that lose the most count.
func (n *Network) recordIsolation() {
	if !n.trace.On() {
		return
	}
	lost, worst := make([][]string, len(n.stations)), 0
	for i := range n.stations {
		for j := range n.stations {
			if i == j {
				continue
			}
			switch out, in := n.links[i][j].blocked > 0, n.links[j][i].blocked > 0; {
			case out && in:
				lost[i] = append(lost[i], engine.BrokerName(j))
			case out:
				lost[i] = append(lost[i], engine.BrokerName(j)+" (cannot send)")
			case in:
				lost[i] = append(lost[i], engine.BrokerName(j)+" (cannot receive)")
			}
		}
		worst = max(worst, len(lost[i]))
	}
	for i, s := range n.stations {
		e := timeline.Event{Kind: timeline.KindRejoin, Source: engine.BrokerName(i), What: "reconnected"}
		if worst > 0 && len(lost[i]) == worst {
			e.Kind, e.What, e.Detail = timeline.KindIsolate, "isolated", "from "+strings.Join(lost[i], ", ")
		}
		if e.Detail != s.isolation {
			s.isolation = e.Detail
			n.trace.Record(e)
		}
	}
}

// Pairs lists the senders and receivers between which frames are dropped. It is a type so
// that it is formatted only if the trace is on.
type Pairs [][2]int

// String describes the pairs by their brokers' names.
func (pairs Pairs) String() string {
	var all []string
	for _, p := range pairs {
		switch both := slices.Contains(pairs, [2]int{p[1], p[0]}); {
		case !both:
			all = append(all, "from "+engine.BrokerName(p[0])+" to "+engine.BrokerName(p[1]))
		case p[0] < p[1]:
			all = append(all, "between "+engine.BrokerName(p[0])+" and "+engine.BrokerName(p[1]))
		}
	}
	return "no frames pass " + strings.Join(all, ", ")
}
