package actors

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/partitions"
	"troupe/partitions/id"
)

// peer is where the rest of the broker reaches another one: the address of its sender, as address is that of a partition.
type peer struct {
	shared     *shared
	node       id.Node
	pid        *actor.PID
	queue      requestQueue[outgoing]
	held       atomic.Int64 // bytes in the queue
	busy       atomic.Bool  // something waits for the next tick
	runs       bool         // its sender was started; the node's actor's
	up         atomic.Bool  // there is a link, as far as is known
	newLink    atomic.Bool  // a link has begun, and what this broker leads was not told over it
	lastHealth atomic.Pointer[health]
	quiet      atomic.Int32             // ticks since a frame of it came, counted by the ticker while gossip has it alive
	full       atomic.Bool              // its disk is, says the health that comes next
	fullAt     atomic.Int64             // when it last said so, by the monotonic clock; 0: never
	clock      atomic.Pointer[toldTime] // nil: not told yet

	lastUsage atomic.Pointer[partitions.Usage] // nil until it reports one
	// nextLimits belongs to the health that follows it.
	nextLimits atomic.Pointer[[]partitions.LimitUsage]

	dropped    atomic.Int64 // frames of it that could not be read, since that was last told
	complained atomic.Int64 // when that was, by the monotonic clock; 0: never

	incoming incomingRequests
	chunks   chunkAssembly
	load     linkLoad
}

func (p *peer) name() string { return fmt.Sprintf("peer-%v", p.node) }

// outgoing is what a sender is given.
type outgoing interface {
	// weight is how many bytes it takes, about.
	weight() int64
	// deliver is the sender's part of it, in its actor.
	deliver(c *peerSender)
}

// queueCharge returns what something counts against Limits.PeerBytes. A chunked frame counts as one
// frame, or a single large batch would make the queue drop heartbeats; Limits.ChunkedBytes bounds
// such frames once the sender has taken them.
func queueCharge(what outgoing) int64 { return min(what.weight(), MaxFrameBytes) }

// post queues something that may be lost. False: it is lost, because too much waits.
func (p *peer) post(what outgoing) bool {
	w := queueCharge(what)
	if held := p.held.Add(w); held > max(p.shared.limits.PeerBytes, w) || p.queue.push(what) != nil {
		p.held.Add(-w)
		return false
	}
	return true
}

// pass queues what must not be lost for lack of room: it ends something that was let in before, or takes next to nothing. False: the broker stops.
func (p *peer) pass(what outgoing) bool {
	w := queueCharge(what)
	p.held.Add(w)
	if p.queue.pushAlways(what) != nil {
		p.held.Add(-w)
		return false
	}
	return true
}

// peers finds the one sender to each broker, and has it started when it is asked for first.
type peers struct {
	shared *shared
	node   *actor.PID // the parent of all senders

	mu    sync.Mutex
	known atomic.Pointer[known] // replaced under mu, never changed
	begun atomic.Int64          // links to any of them, since this broker started
}

type known struct {
	byNode map[id.Node]*peer
	order  []*peer // the same, ordered by node
}

func newPeers(s *shared, node *actor.PID) *peers {
	p := &peers{shared: s, node: node}
	p.known.Store(&known{})
	return p
}

// to returns the sender to a broker.
func (p *peers) to(node id.Node) *peer {
	if one := p.known.Load().byNode[node]; one != nil {
		return one
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.known.Load()
	if one := before.byNode[node]; one != nil {
		return one
	}
	added := &peer{shared: p.shared, node: node}
	added.pid = p.shared.system.NewLocalPID(p.node.Id + "/" + added.name())
	added.queue.limit = p.shared.limits.PeerFrames
	added.queue.wake = func() { p.shared.send(added.pid, wake{}) }
	after := &known{byNode: map[id.Node]*peer{node: added}, order: append(slices.Clone(before.order), added)}
	maps.Copy(after.byNode, before.byNode)
	slices.SortFunc(after.order, func(a, b *peer) int { return cmp.Compare(a.node, b.node) })
	p.known.Store(after)
	p.shared.send(p.node, startSender{peer: added})
	return added
}

// linked tells whether there is a link to a broker, as far as is known, or it is this one.
func (s *shared) linked(n id.Node) bool {
	return n == s.node || s.seams.Peers != nil && s.peers.to(n).up.Load()
}

// order returns every broker that was ever reached for, in the order of nodes.
func (p *peers) order() []*peer { return p.known.Load().order }

// Receive takes a frame that the broker from has sent: whoever calls has made sure of that. It does not block, may be called
// from any goroutine, and in the order in which a link delivers. The frame is the node's from here on.
func (n *Node) Receive(from id.Node, frame []byte) {
	p := n.shared.peers.to(from)
	p.quiet.Store(0)
	p.load.bytes.Add(int64(len(frame)))
	if err := n.receive(p, frame); err != nil {
		p.drop(err)
	}
}

// complainEvery is the least time between two lines of the log about one broker's frames: one of another version may send any
// number that cannot be read.
const complainEvery = time.Minute

// drop logs that a frame of the broker could not be read, or counts it for the next line.
func (p *peer) drop(reason error) {
	p.dropped.Add(1)
	now, last := int64(p.shared.seams.Clock.Now().Elapsed), p.complained.Load()
	if last != 0 && now-last < int64(complainEvery) || !p.complained.CompareAndSwap(last, now) {
		return
	}
	p.shared.log.Warn("dropped frames from a peer",
		"from", p.node.String(), "frames", p.dropped.Swap(0), "last_reason", reason,
		"next", "compare the versions of both brokers; if they are the same, report this as a bug")
}

// Reachable tells that a link to a broker begins, or has ended: frames that were on their way then may be lost. What was
// asked over it and is not answered never will be.
func (n *Node) Reachable(node id.Node, up bool) {
	p := n.shared.peers.to(node)
	p.up.Store(up)
	if up {
		n.shared.peers.begun.Add(1)
		p.newLink.Store(true)
		return
	}
	p.incoming.endWaits()
	p.pass(&linkEnded{})
}

func (n *Node) receive(from *peer, frame []byte) error {
	kind, body, err := openFrame(frame)
	if err != nil {
		return err
	}
	switch kind {
	case frameMessages:
		return n.deliver(from, frame)
	case frameRequest:
		return n.serve(from, body)
	case frameLargeRequest:
		request, err := body.largeRequest()
		if err != nil {
			return err
		}
		return n.serve(from, request)
	case frameAnswer:
		q, err := body.answered()
		if err == nil {
			from.pass(&incomingAnswer{request: q, body: body, bytes: int64(len(frame))})
		}
		return err
	case frameCancel:
		number, err := body.cancel()
		from.incoming.endWait(number)
		return err
	case frameLeaders:
		all, err := body.leaders()
		for _, l := range all {
			if l.term == 0 {
				n.shared.leaders.doubt(l.partition, from.node)
				continue
			}
			n.shared.leaders.learn(l.partition, l.term, from.node)
		}
		return err
	case frameLost:
		all, err := body.lost()
		if err == nil {
			n.shared.send(n.catalog, reported{from: from.node, replicas: all})
		}
		return err
	case frameHealth:
		return n.receiveHealth(from, &body)
	case frameUsage:
		return from.receiveUsage(&body)
	case frameLimits:
		return from.receiveLimits(&body)
	case frameFull:
		from.full.Store(true)
		return body.end("full")
	case frameClock:
		return from.receiveClock(&body)
	case frameChunk:
		whole, err := from.chunks.add(body, n.shared.limits.ChunkedBytes)
		if err != nil || whole == nil {
			return err
		}
		return n.receive(from, whole)
	}
	return fmt.Errorf("unknown frame kind %d: %w", kind, partitions.ErrMalformed)
}

func (n *Node) receiveHealth(from *peer, body *frameReader) error {
	problems, err := body.health()
	if err != nil {
		return err
	}
	report := &health{problems: problems, full: from.full.Swap(false), at: n.shared.seams.Clock.Now().Elapsed}
	report.limits = from.takeLimits()
	from.lastHealth.Store(report)
	if report.full {
		from.fullAt.Store(max(1, int64(report.at)))
	}
	return nil
}

func (p *peer) receiveClock(body *frameReader) error {
	shown, err := body.clock()
	if err == nil {
		p.clock.Store(&toldTime{time: shown, at: p.shared.seams.Clock.Now().Elapsed})
	}
	return err
}
