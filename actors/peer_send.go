package actors

import (
	"bytes"
	"fmt"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// peerSender is the actor between this broker and one other. Everything that partitions and the
// router send there passes through it, and so do the responses. The messages that one turn finds in
// the queue share a frame. Heartbeats that are not urgent wait for the next tick, or for an earlier
// frame.
//
// Invariants:
//   - pending holds the requests that were sent and have not completed or expired.
//   - Requests are sent in the order of their numbers.
//   - merged holds the messages of sources, and each of them fits in a frame.
type peerSender struct {
	*shared
	*peer
	name  string     // for the report of a panic
	taken []outgoing // from the queue, in order; those before at have been handled
	at    int

	merged  messageFrame
	sources []messageSource
	urgent  bool // merged must not wait for the next tick

	number        uint64 // of the last request
	pending       map[uint64]*forward
	queueWaits    int    // how many in pending have queueWait set
	ticks         uint64 // counted while something waits
	nextExpiry    uint64 // no request in pending expires before this tick
	leaderChanges uint64 // leaders.changes when pending was last compared with the known leaders

	chunked     chunkedFrames
	bulk        bulkSender
	lateReplies []lateReply // oldest first
}

// messageSource is the partition to notify if a message was definitely not sent.
type messageSource struct {
	address *address
	to      id.Replica
}

func newPeerSender(p *peer) *peerSender {
	c := &peerSender{shared: p.shared, peer: p, name: "sender to " + p.node.String(), pending: map[uint64]*forward{}}
	c.bulk = bulkSender{c: c, streams: map[stream]*bulkStream{}}
	return c
}

// flush is the tick of a sender that has pending work.
type flush struct{ unlogged }

// Receive handles one message.
func (c *peerSender) Receive(ctx actor.Context) {
	defer c.RecoverPanic(c.name, c.skip)
	switch ctx.Message().(type) {
	case *actor.Started, wake:
		c.serve()
	case flush:
		c.tick()
	case *actor.Stopped:
		c.rejectAll()
	}
}

// serve sends what waits in the queue.
func (c *peerSender) serve() {
	if c.at == len(c.taken) {
		c.taken, c.at = c.queue.pop(c.taken[:0], c.limits.RequestsATurn), 0
	}
	for c.at < len(c.taken) {
		item := c.taken[c.at]
		item.deliver(c)
		c.held.Add(-queueCharge(item))
		c.at++
	}
	clear(c.taken)
	c.taken, c.at = c.taken[:0], 0
	c.bulk.endTurn()
	if c.urgent {
		c.sendMerged()
	}
	c.noteBusy()
}

// skip continues after the item that made the sender panic. If that is a request, it may have been
// sent.
func (c *peerSender) skip(err error) {
	if c.at == len(c.taken) {
		return
	}
	item := c.taken[c.at]
	c.held.Add(-queueCharge(item))
	c.at++
	if f, ok := item.(*forward); ok && c.pending[f.number] != f {
		c.safely(func() { f.request.reject(f.lost(err)) })
	}
	c.send(c.pid, wake{})
}

// noteBusy publishes whether the sender needs ticks.
func (c *peerSender) noteBusy() {
	busy := c.merged.size > 0 || len(c.pending) > 0 || c.chunked.waits() || len(c.lateReplies) > 0 || c.bulk.busy()
	if c.busy.Load() != busy {
		c.busy.Store(busy)
	}
}

// tick is called with every tick while something waits.
func (c *peerSender) tick() {
	c.ticks++
	c.bulk.tick()
	c.sendMerged()
	c.sendChunks()
	c.sendLateReplies()
	c.extendReads()
	c.shortenSuperseded()
	c.expire()
	c.noteBusy()
}

// sendFrame passes a frame to the link. It returns false if the frame was definitely not sent.
func (c *peerSender) sendFrame(frame []byte) bool {
	n := len(frame)
	if c.seams.Peers == nil || !c.seams.Peers.Send(c.peer.node, frame) {
		return false
	}
	c.countSent(n)
	return true
}

// sendParts is like sendFrame for the frame of n bytes that is the concatenation of parts. Unless
// release is nil, it may be called once nothing reads the parts.
func (c *peerSender) sendParts(parts [][]byte, n int, release func()) (sent bool) {
	if link, ok := c.seams.Peers.(LeasingPeers); ok && release != nil {
		sent = link.SendLeased(c.peer.node, parts, release)
	} else if link, ok := c.seams.Peers.(ScatterPeers); ok {
		sent = link.SendParts(c.peer.node, parts)
	} else {
		if release != nil {
			defer release()
		}
		return c.sendFrame(bytes.Join(parts, nil))
	}
	if sent {
		c.countSent(n)
	}
	return sent
}

func (c *peerSender) countSent(n int) {
	c.chunked.sentSince += n
	c.load.bytes.Add(int64(n))
}

// mergeBytes is the size up to which messages are put into one frame.
const mergeBytes = 1 << 20

// ownFrameBytes is the size from which a message gets a frame of its own. The receiver can then keep
// the frame instead of copying the message out of it.
const ownFrameBytes = 32 << 10

// replicaMessage is a message to a replica.
type replicaMessage struct {
	address *address // of the partition that sends it
	carriedMessage
}

func (l *replicaMessage) weight() int64 { return int64(l.size()) }

// stream returns the message's stream. An append that passed an earlier one would be rejected, and
// make raft send the earlier one again.
func (l *replicaMessage) stream() stream {
	if l.message.Kind() != replica.KindAppend {
		return stream{}
	}
	return stream{l.partition, l.message.To}
}

func (l *replicaMessage) deliver(c *peerSender) {
	if !c.bulk.take(l) {
		l.deliverMain(c)
	}
}

// release frees the memory of a message that nothing reads any more.
func (l *replicaMessage) release() {
	if lease := l.message.Lease(); lease != nil {
		lease.Release()
	}
}

// deliverMain sends the message over the main connection.
func (l *replicaMessage) deliverMain(c *peerSender) {
	switch earlier := c.chunked.last(l.stream()); {
	case frameHeader+l.size() > MaxFrameBytes:
		c.sendLargeMessage(l)
	case earlier == nil:
		l.send(c)
	case !c.sendBehind(earlier, l):
		l.abandon(c)
	}
}

func (l *replicaMessage) abandon(c *peerSender) {
	c.send(l.address.pid, unreachable{replica: l.message.To})
}

func (l *replicaMessage) send(c *peerSender) {
	size := l.size()
	if size >= ownFrameBytes || c.merged.size+size > mergeBytes {
		c.sendMerged()
	}
	c.merged.add(l.carriedMessage)
	c.sources = append(c.sources, messageSource{l.address, l.message.To})
	c.urgent = c.urgent || l.message.Urgent()
	if size >= ownFrameBytes {
		c.sendMerged()
	}
}

// sendMerged sends the frame of messages.
func (c *peerSender) sendMerged() {
	if c.merged.size == 0 {
		return
	}
	c.urgent = false
	if parts, size := c.merged.take(); !c.sendParts(parts, size, c.merged.takeLeases()) {
		c.unreachable(c.sources)
	}
	clear(c.sources)
	c.sources = c.sources[:0]
}

// unreachable notifies each partition, once per replica, that a message was not sent.
func (c *peerSender) unreachable(all []messageSource) {
	for i, s := range all {
		if i == 0 || all[i-1] != s {
			c.send(s.address.pid, unreachable{replica: s.to})
		}
	}
}

// encodedFrame is a complete frame.
type encodedFrame []byte

func (s encodedFrame) weight() int64 { return int64(len(s)) }

// deliver sends the frame. If it is lost, the receiver retries or times out.
func (s encodedFrame) deliver(c *peerSender) {
	switch {
	case len(s) <= MaxFrameBytes:
		c.sendFrame(s)
	default:
		c.sendChunked(&chunkedFrame{size: len(s), frame: s, paced: true})
	}
}

// reply is a response to a request from the other broker.
type reply struct{ encodedFrame }

// deliver sends the response, and retries for a while, because a new broker may send a request
// before this one knows its address.
func (r reply) deliver(c *peerSender) {
	switch {
	case len(r.encodedFrame) > MaxFrameBytes:
		c.sendLargeReply(r.encodedFrame)
	case !c.sendFrame(r.encodedFrame) && len(c.lateReplies) < maxLateReplies:
		c.lateReplies = append(c.lateReplies, lateReply{r.encodedFrame, lateReplyTicks})
	}
}

// guardedReply is a response whose sender must learn if it is certainly not delivered. It is not
// retried, because the other broker has probably stopped waiting for it by then.
type guardedReply struct {
	encodedFrame
	undelivered func(why error)
}

func (r guardedReply) deliver(c *peerSender) {
	switch frame := r.encodedFrame; {
	case len(frame) <= MaxFrameBytes:
		if !c.sendFrame(frame) {
			c.notDelivered(r.undelivered)
		}
	case !c.sendChunked(&chunkedFrame{size: len(frame), frame: frame, undelivered: r.undelivered}):
		c.safely(func() { r.undelivered(c.sendQueueFull()) })
	}
}

// notDelivered reports that the link did not take a guardedReply.
func (c *peerSender) notDelivered(undelivered func(why error)) {
	c.safely(func() {
		undelivered(fmt.Errorf("broker %v could not send its response: %w", c.shared.node, partitions.ErrNotReady))
	})
}

// lateReply is a response that could not be sent yet.
type lateReply struct {
	frame []byte
	ticks int // left for retries
}

// Limits on late responses: how many are kept, and for how many ticks. By then the other broker has
// retried.
const (
	maxLateReplies = 64
	lateReplyTicks = 40 // 2 s
)

// sendLateReplies retries the late responses.
func (c *peerSender) sendLateReplies() {
	waiting := c.lateReplies
	c.lateReplies = nil
	for _, l := range waiting {
		l.ticks--
		if !c.sendFrame(l.frame) && l.ticks > 0 {
			c.lateReplies = append(c.lateReplies, l)
		}
	}
}
