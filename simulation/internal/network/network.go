package network

import (
	"math/rand/v2"
	"time"

	"troupe/actors"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// Network carries frames between brokers with the guarantees of actors.Peers: at most once, in
// order while a link lasts, and silently lost when it ends. Only frames with replica messages,
// which raft accepts in any order and number, are sometimes duplicated or reordered.
//
// Two brokers have a link in each direction, and both start and end together. A link ends when a
// broker dies, when a network partition lasts long enough, or at random. Its sender keeps using it
// until it notices.
type Network struct {
	scheduler *engine.Scheduler
	random    *rand.Rand
	trace     *engine.Trace
	plan      *fault.Plan
	scope     *engine.Life
	weather   Weather
	injecting func() bool
	stations  []*station
	links     [][]*link // by sender and receiver; nil from a broker to itself
}

// Weather holds the network's fault rates for a run.
type Weather struct {
	Latency   time.Duration // the maximum delay of a normal frame
	Slowest   time.Duration // the maximum delay of a slow frame
	Slow      int           // in 10,000 frames
	Lost      int           // in 10,000 frames
	Doubled   int           // in 10,000 frames of replica messages
	Overtakes int           // in 10,000 frames of replica messages
	Broken    int           // in 100,000 frames
	CutEvery  time.Duration // mean time between two partitions
	ClogEvery time.Duration // mean time between two stalls
	LoseEvery time.Duration // mean time between two random link losses
}

// DrawWeather draws the fault rates of a run.
func DrawWeather(r *rand.Rand) Weather {
	return Weather{
		Latency: time.Duration(engine.Between(r, 1, 20)) * time.Millisecond, Slowest: time.Duration(engine.Between(r, 50, 2000)) * time.Millisecond,
		Slow: r.IntN(200), Lost: r.IntN(150), Doubled: r.IntN(150), Overtakes: r.IntN(300), Broken: r.IntN(40),
		CutEvery:  time.Duration(engine.Between(r, 3000, 15_000)) * time.Millisecond,
		ClogEvery: time.Duration(engine.Between(r, 2000, 10_000)) * time.Millisecond,
		LoseEvery: time.Duration(engine.Between(r, 1000, 8000)) * time.Millisecond,
	}
}

// station is a broker's endpoint in the network.
type station struct {
	number   int
	node     id.Node
	instance *engine.Life
	peer     Receiver // nil while it is down
	// isolation describes the broker's blocked links as they were last recorded. It may be empty.
	isolation string
	delay     time.Duration // added to each frame to or from it
}

// responsive reports whether the broker is running and not paused.
func (s *station) responsive() bool { return s.peer != nil && !s.instance.Paused() }

// crashListener is implemented by a Receiver that takes hints about crashes.
type crashListener interface{ Crashed(peer id.Node) }

// Receiver is the part of actors.Node that the network calls.
type Receiver interface {
	Receive(from id.Node, frame []byte)
	Reachable(peer id.Node, up bool)
}

// New returns a network of size brokers, none of which has joined. injecting reports whether frames
// are subject to faults.
func New(size int, s *engine.Scheduler, random *rand.Rand, trace *engine.Trace, plan *fault.Plan,
	weather Weather, injecting func() bool,
) *Network {
	n := &Network{
		scheduler: s, random: random, trace: trace, plan: plan, scope: &engine.Life{}, weather: weather, injecting: injecting,
	}
	for i := range size {
		n.stations = append(n.stations, &station{number: i, instance: engine.Ended()})
	}
	n.links = make([][]*link, size)
	for i := range size {
		n.links[i] = make([]*link, size)
		for j := range size {
			if i != j {
				n.links[i][j] = &link{network: n, from: n.stations[i], to: n.stations[j]}
			}
		}
	}
	return n
}

// SetWeather changes the fault rates.
func (n *Network) SetWeather(w Weather) { n.weather = w }

// Delay returns the time that is added to each frame to or from a broker.
func (n *Network) Delay(number int) time.Duration { return n.stations[number].delay }

// SetDelay sets what Delay returns.
func (n *Network) SetDelay(number int, d time.Duration) { n.stations[number].delay = d }

// Faults returns the lifetime of the current faults, which ends when the network is healed.
func (n *Network) Faults() *engine.Life { return n.scope }

// port implements actors.Peers for one broker instance.
type port struct {
	network *Network
	station *station
}

// Send hands a frame to the link to a node.
func (p *port) Send(to id.Node, frame []byte) bool {
	for _, l := range p.network.links[p.station.number] {
		if l != nil && l.to.node == to {
			return l.send(frame)
		}
	}
	return false
}

// Join adds a broker instance to the network. Its links are established later.
func (n *Network) Join(number int, node id.Node, instance *engine.Life, peer Receiver) {
	s := n.stations[number]
	s.node, s.instance, s.peer = node, instance, peer
	n.DialAll(number)
}

// DialAll re-establishes the links of one broker that are down.
func (n *Network) DialAll(number int) {
	for other := range n.stations {
		if other != number {
			n.dial(number, other)
		}
	}
}

// Port returns the broker's interface for sending frames, or nil in a single-broker run.
func (n *Network) Port(number int) actors.Peers {
	if len(n.stations) == 1 {
		return nil
	}
	return &port{n, n.stations[number]}
}

// Leave removes a broker instance from the network. Frames to it are lost, but frames from it may
// still arrive. Peers notice a dead process immediately, and a dead machine after a timeout.
func (n *Network) Leave(number int, machine bool) {
	s := n.stations[number]
	s.peer = nil
	for other := range n.stations {
		if other == number {
			continue
		}
		in, out := n.links[other][number], n.links[number][other]
		if engine.Chance(n.random, 50) {
			out.lose()
		}
		out.connection = nil
		in.lose()
		noticed := n.silence(machine)
		in.learn(noticed)
		if !machine {
			in.hint(noticed + n.silence(false))
			in.hint(noticed + redialPause) // a frame that was in flight cancels the first
		}
	}
}

// redialPause is the time after which a broker dials a refusing port again.
const redialPause = 50 * time.Millisecond

// silence draws how long it takes to notice that a link has ended.
func (n *Network) silence(long bool) time.Duration {
	if !long {
		return time.Duration(n.random.Int64N(int64(10 * time.Millisecond)))
	}
	return time.Duration(n.random.Int64N(int64(4 * time.Second)))
}

// dial establishes the links between two brokers after a short delay, if both are responsive and
// not partitioned. It must be called again when either condition changes.
func (n *Network) dial(i, j int) {
	there, back := n.links[i][j], n.links[j][i]
	wait := time.Duration(n.random.Int64N(int64(100 * time.Millisecond)))
	n.scheduler.At(n.scope, wait, func() {
		if !there.from.responsive() || !there.to.responsive() || there.blocked > 0 || back.blocked > 0 {
			return
		}
		if there.connected() && back.connected() {
			return
		}
		there.renew()
		back.renew()
	})
}

// Heal ends all network partitions and stalls.
func (n *Network) Heal() {
	n.scope.End() // cancels their scheduled ends
	n.scope = &engine.Life{}
	for i, links := range n.links {
		for j, l := range links {
			if l != nil {
				l.blocked, l.clogs = 0, 0
				l.release()
				if i < j {
					n.dial(i, j)
				}
			}
		}
	}
	n.recordIsolation()
}
