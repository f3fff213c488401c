package simulation

import (
	"fmt"
	"time"
)

// leadership gives the network access to the current leaders.
type leadership interface {
	leading() int // returns a random broker that leads a partition
	// awaitSuccessor calls then once another broker takes over one of this broker's partitions, or
	// after a timeout.
	awaitSuccessor(number int, then func())
}

// Trouble schedules recurring network faults.
func (n *Network) Trouble(repeat func(mean time.Duration, f func()), leaders leadership) {
	if len(n.stations) < 2 {
		return
	}
	repeat(n.weather.CutEvery, func() { n.cut(n.drawShape(leaders)) })
	repeat(n.weather.ClogEvery, n.clog)
	repeat(2*n.weather.ClogEvery, func() { n.clogLeader(leaders) })
	repeat(n.weather.LoseEvery, func() {
		i, j := n.pair()
		if !n.plan.strike(FaultLostLink, brokerName(i)+" and "+brokerName(j)) {
			return
		}
		n.trace.event("network", "link lost", "between %s and %s, %d frames in flight",
			brokerName(i), brokerName(j), n.inFlight(i, j))
		n.end(i, j)
	})
}

func letter(number int) string { return string(rune('a' + number)) }

// pair draws two distinct stations.
func (n *Network) pair() (i, j int) {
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

// end closes the links between two brokers. Each side notices that independently, sometimes late.
func (n *Network) end(i, j int) {
	for _, l := range []*link{n.links[i][j], n.links[j][i]} {
		l.lose()
		l.learn(n.silence(chance(n.random, 30)))
	}
}

// clog stalls delivery on some links for a while.
func (n *Network) clog() {
	clogged := n.choose(func(*link) bool { return chance(n.random, 30) })
	lasts := time.Duration(n.random.Int64N(int64(3 * time.Second)))
	if n.plan.strike(FaultClog, fmt.Sprintf("%d connections, for %v", len(clogged), lasts.Round(time.Millisecond))) {
		n.trace.event("network", "stall", "%d peer connections", len(clogged))
		n.scheduler.At(n.scope, lasts, hold(clogged))
	}
}

// clogLeader stalls a leader's outgoing links, and sometimes its incoming ones, until shortly after
// a successor is elected. Its old messages then reach brokers that already know the successor.
func (n *Network) clogLeader(leaders leadership) {
	slow, both := leaders.leading(), chance(n.random, 40)
	longer := time.Duration(n.random.Int64N(int64(250 * time.Millisecond)))
	if both {
		longer *= 3
	}
	if !n.plan.strike(FaultClogLeader, brokerName(slow)) {
		return
	}
	n.trace.event("network", "stall", "the peer connections of leader %s", brokerName(slow))
	release := hold(n.choose(func(l *link) bool { return l.from.number == slow || both && l.to.number == slow }))
	own := n.scope
	leaders.awaitSuccessor(slow, func() { n.scheduler.At(own, longer, release) })
}

// resend briefly delays the frames that were sent to a broker.
func (n *Network) resend(number int) {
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
	kind  Fault
	what  string
	pairs [][2]int
}

// drawShape draws a network partition.
func (n *Network) drawShape(leaders leadership) shape {
	size := len(n.stations)
	order := n.random.Perm(size)
	side := make([]bool, size)
	bridge := -1
	var s shape
	switch n.random.IntN(4) {
	case 0:
		s = shape{kind: FaultCutHalves, what: "halves"}
		for _, i := range order[:1+n.random.IntN(size-1)] {
			side[i] = true
		}
	case 1:
		s = shape{kind: FaultCutAlone, what: brokerName(order[0]) + " isolated"}
		side[order[0]] = true
	case 2:
		l := leaders.leading()
		s = shape{kind: FaultCutLeader, what: brokerName(l) + " (a leader) isolated"}
		side[l] = true
	default:
		bridge = order[0]
		s = shape{kind: FaultCutBridge, what: brokerName(bridge) + " reaches both sides"}
		for _, i := range order[1 : 1+max(1, (size-1)/2)] {
			side[i] = true
		}
	}
	oneWay, outward := chance(n.random, 35), chance(n.random, 50)
	if oneWay {
		s.kind, s.what = FaultCutOneWay, s.what+", one way"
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

// cut partitions the network for a while. A link closes if the partition outlasts its timeout.
func (n *Network) cut(s shape) {
	lasts := time.Duration(n.random.Int64N(int64(8 * time.Second)))
	if !n.plan.strike(s.kind, fmt.Sprintf("%s, for %v", s.what, lasts.Round(time.Millisecond))) {
		return
	}
	n.blockFor(s, lasts)
}

func (n *Network) blockFor(s shape, lasts time.Duration) {
	n.trace.event("network", "partition", "%s, for %v: %v", s.what, lasts.Round(time.Millisecond), blockedPairs(s.pairs))
	n.block(s.pairs)
	n.scheduler.At(n.scope, lasts, func() {
		n.trace.event("network", "healed", "%s", s.what)
		n.unblock(s.pairs)
	})
}

// unblock undoes block.
func (n *Network) unblock(pairs [][2]int) {
	for _, p := range pairs {
		l := n.links[p[0]][p[1]]
		l.blocked = max(0, l.blocked-1)
		n.dial(p[0], p[1])
	}
	n.recordIsolation()
}

// block blocks each pair of sender and receiver until the caller undoes it.
func (n *Network) block(pairs [][2]int) {
	for _, p := range pairs {
		l := n.links[p[0]][p[1]]
		l.blocked++
		n.scheduler.At(n.scope, n.silence(true), func() {
			if l.blocked > 0 {
				n.end(p[0], p[1])
			}
		})
	}
	n.recordIsolation()
}
