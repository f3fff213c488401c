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

	"troupe/actors/internal/beats"
	"troupe/actors/internal/catchup"
	"troupe/partitions"
	"troupe/partitions/id"
)

// peer is how the rest of the broker reaches another broker. It is to a peerSender what address is
// to a partition.
type peer struct {
	shared     *shared
	node       id.Node
	pid        *actor.PID
	queue      requestQueue[outgoing]
	held       atomic.Int64 // bytes in the queue
	busy       atomic.Bool  // the sender needs the next tick
	runs       bool         // its sender was started; only the node's actor uses it
	up         atomic.Bool  // there is a link, as far as is known
	newLink    atomic.Bool  // a link has started, and this broker's leaderships were not sent over it yet
	lastHealth atomic.Pointer[health]
	quiet      atomic.Int32                // ticks since its last frame, counted by the ticker while gossip reports it alive
	full       atomic.Bool                 // its disk is full; belongs to the health report that follows
	fullAt     atomic.Int64                // monotonic time of its last report of a full disk, or 0
	clock      atomic.Pointer[clockSample] // nil until it reports its time

	lastUsage atomic.Pointer[partitions.Usage] // nil until it reports one
	// nextLimits belongs to the health report that follows it.
	nextLimits atomic.Pointer[[]partitions.LimitUsage]

	dropped  atomic.Int64 // its unreadable frames since the last warning
	warnedAt atomic.Int64 // monotonic time of that warning, or 0

	incoming incomingRequests
	lists    peerLists
	chunks   chunkAssembly
	load     linkLoad
	link     linkState
	beats    beats.Link
	pace     atomic.Int64 // of its last beat

	bulkChunks chunkAssembly
	progress   catchup.Progress
}

func (p *peer) name() string { return fmt.Sprintf("peer-%v", p.node) }

// outgoing is an item in a sender's queue.
type outgoing interface {
	// weight returns its approximate size in bytes.
	weight() int64
	// deliver processes the item, in the sender's actor.
	deliver(c *peerSender)
}

// queueCharge returns what something counts against Limits.PeerBytes. A chunked frame counts as one
// frame, or a single large batch would make the queue drop heartbeats; Limits.ChunkedBytes bounds
// such frames once the sender has taken them.
func queueCharge(item outgoing) int64 { return min(item.weight(), MaxFrameBytes) }

// post queues an item that may be dropped. It returns false if it was, because the queue is full or
// closed.
func (p *peer) post(item outgoing) bool {
	w := queueCharge(item)
	if held := p.held.Add(w); held > max(p.shared.limits.PeerBytes, w) || p.queue.push(item) != nil {
		p.held.Add(-w)
		return false
	}
	return true
}

// postAlways queues an item even if the queue is full. It is for items that are tiny, or that
// finish work that was already admitted. It returns false if the broker is stopping.
func (p *peer) postAlways(item outgoing) bool {
	w := queueCharge(item)
	p.held.Add(w)
	if p.queue.pushAlways(item) != nil {
		p.held.Add(-w)
		return false
	}
	return true
}

// peers holds one peer per broker, and starts its sender on first use.
type peers struct {
	shared *shared
	node   *actor.PID // the parent of all senders

	mu    sync.Mutex
	known atomic.Pointer[known] // copied on write, under mu
	begun atomic.Int64          // links that have started since this broker did
}

type known struct {
	byNode map[id.Node]*peer
	all    []*peer // the same, ordered by node
}

func newPeers(s *shared, node *actor.PID) *peers {
	p := &peers{shared: s, node: node}
	p.known.Store(&known{})
	return p
}

// to returns the peer for a broker.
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
	after := &known{byNode: map[id.Node]*peer{node: added}, all: append(slices.Clone(before.all), added)}
	maps.Copy(after.byNode, before.byNode)
	slices.SortFunc(after.all, func(a, b *peer) int { return cmp.Compare(a.node, b.node) })
	p.known.Store(after)
	p.shared.send(p.node, startSender{peer: added})
	return added
}

// linked reports whether n is this broker or, as far as is known, has a link to it.
func (s *shared) linked(n id.Node) bool {
	return n == s.node || s.seams.Peers != nil && s.peers.to(n).up.Load()
}

// all returns all peers that were ever used, ordered by node.
func (p *peers) all() []*peer { return p.known.Load().all }

// Receive handles a frame from another broker, and takes ownership of it. The caller must have
// authenticated from, and must pass the frames of one link in order. Receive does not block, and
// may be called on any goroutine.
func (n *Node) Receive(from id.Node, frame []byte) {
	p := n.shared.peers.to(from)
	p.quiet.Store(0)
	p.link.silent.Store(0)
	p.beats.SetCrashed(false)
	p.load.bytes.Add(int64(len(frame)))
	if err := n.receive(p, frame); err != nil {
		p.drop(err)
	}
}

// dropWarningEvery is the min time between two warnings about one broker's frames. A broker of
// another version may send any number of unreadable ones.
const dropWarningEvery = time.Minute

// drop logs that a frame was unreadable, or counts it for the next warning.
func (p *peer) drop(reason error) {
	p.dropped.Add(1)
	now, last := int64(p.shared.seams.Clock.Now().Elapsed), p.warnedAt.Load()
	if last != 0 && now-last < int64(dropWarningEvery) || !p.warnedAt.CompareAndSwap(last, now) {
		return
	}
	p.shared.log.Warn("dropped frames from a peer",
		"from", p.node.String(), "frames", p.dropped.Swap(0), "last_reason", reason,
		"next", "compare the versions of both brokers; if they are the same, report this as a bug")
}

// Reachable reports that a link to a broker has started or ended. When a link ends, frames in
// transit may be lost, and requests in flight on it never get a response.
func (n *Node) Reachable(node id.Node, up bool) {
	p := n.shared.peers.to(node)
	p.up.Store(up)
	if up {
		p.lists.linkStarted()
		n.shared.peers.begun.Add(1)
		p.newLink.Store(true)
		p.beats.SetCrashed(false)
		return
	}
	n.shared.capacities.linkEnded(node)
	p.incoming.endWaits()
	p.postAlways(&linkEnded{})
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
	case frameResponse:
		q, err := body.responseHead()
		if err == nil {
			from.postAlways(&incomingResponse{request: q, body: body, bytes: int64(len(frame))})
		}
		return err
	case frameCancel:
		number, err := body.cancel()
		from.incoming.endWait(number)
		return err
	case frameLeaders, frameLeaderChanges, frameCapacityChanges, frameResend:
		return from.receiveList(kind, &body)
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
	case framePing, frameStartupPing:
		return from.receivePing(kind, &body)
	case frameBeat:
		return n.receiveBeat(from, &body)
	case framePong:
		return from.receivePong(&body)
	case frameChunk, frameBulkChunk:
		return n.receiveChunk(from, kind, body)
	case frameBarrier, frameReceipt:
		return from.receiveBarrier(kind, &body)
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
	wallTime, err := body.clock()
	if err == nil {
		p.clock.Store(&clockSample{time: wallTime, at: p.shared.seams.Clock.Now().Elapsed})
	}
	return err
}
