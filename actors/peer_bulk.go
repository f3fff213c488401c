package actors

import (
	"maps"
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// BulkPeers is implemented by Peers with a second connection to each broker. It carries catch-ups,
// so that other frames do not wait behind them in a queue or a socket.
type BulkPeers interface {
	// SendBulk is like LeasingPeers.SendLeased, and release may be nil. Its frames are not ordered
	// with those of Send, and may be lost although the link is not reported to have ended.
	SendBulk(to id.Node, parts [][]byte, release func()) bool
}

const (
	// bulkWindow bounds the unconfirmed bytes on the bulk connection. It is as much as a connection
	// can have in transit, and less than its queue takes.
	bulkWindow = 16 << 20
	// bulkFrameCharge is what a frame counts in addition to its size.
	bulkFrameCharge = 512
	// A barrier follows every barrierEvery bytes, and is repeated after barrierTicks.
	barrierEvery = 256 << 10
	barrierTicks = 4
	// bulkIdleTicks is how long a stream is remembered after it last used the bulk connection.
	bulkIdleTicks = 40
)

// bulkSender is the part of a peerSender that sends catch-up appends. Replicas take turns.
//
// Raft is safe in any order, but an append that overtakes another is rejected, and everything in
// flight is then read and sent again. So a stream changes its connection only after a receipt for
// what it has sent over the other one, unless writes wait for it. Heartbeats, votes and snapshots
// do overtake appends.
//
// Invariants: blocked holds the streams that have waiting appends, each once. bytes is the weight of
// those appends, and at most Limits.ChunkedBytes.
type bulkSender struct {
	c       *peerSender
	streams map[stream]*bulkStream
	blocked []*bulkStream
	bytes   int64
	// positions count bytes on the bulk connection, and departed streams on the main one.
	positions [connections]struct{ sent, announced, confirmed uint64 }
	builder   messageFrame
	// large is the unsent rest of an append above MaxFrameBytes. No other append passes it.
	large chunk
}

// bulkStream is the state of the appends to a replica that is catching up.
type bulkStream struct {
	waiting []*replicaMessage
	on      connection // of the last append that was sent
	// position is the barrier that covers that append. On the main connection it is 0 until needed.
	position uint64
	used     uint64 // the last tick in which it used the bulk connection
	// The last append with entries on the bulk connection, and the position after it.
	lastTerm     id.Term
	lastFirst    id.Index
	lastPosition uint64
}

func (b *bulkSender) enabled() bool {
	_, ok := b.c.seams.Peers.(BulkPeers)
	return ok
}

func (b *bulkSender) busy() bool { return len(b.streams) > 0 || b.inTransit() > 0 }

// take takes over a message if it is a catch-up, or must stay in order with one. The catalog's never
// are, because a broker needs it before anything else.
func (b *bulkSender) take(m *replicaMessage) bool {
	s := b.streams[m.stream()]
	if s == nil {
		if !m.message.CatchUp() || m.partition == catalog.Partition() || !b.enabled() {
			return false
		}
		s = &bulkStream{}
		b.streams[m.stream()] = s
	}
	if m.message.Awaited() {
		b.expedite(s)
		return false
	}
	wasBlocked := len(s.waiting) > 0
	switch {
	case b.repeats(s, m.message):
		m.release()
	case b.bytes+m.weight() > int64(b.c.limits.ChunkedBytes):
		m.abandon(b.c)
		m.release()
	default:
		b.dropSuperseded(s, m.message)
		s.waiting, b.bytes = append(s.waiting, m), b.bytes+m.weight()
		if !wasBlocked && !b.step(s) {
			b.blocked = append(b.blocked, s)
		}
	}
	return true
}

// expedite moves a stream to the main connection at once. Raft sends again what that overtakes.
func (b *bulkSender) expedite(s *bulkStream) {
	if len(s.waiting) > 0 {
		b.blocked = slices.DeleteFunc(b.blocked, func(other *bulkStream) bool { return other == s })
	}
	for _, m := range s.waiting {
		b.bytes -= m.weight()
		m.deliverMain(b.c)
	}
	*s = bulkStream{}
}

// repeats reports whether an append adds nothing to those that wait or are in transit. Raft repeats
// its probe, or sends an empty append, after every heartbeat, and heartbeats do not wait for either.
func (b *bulkSender) repeats(s *bulkStream, m replica.Message) bool {
	if n := len(s.waiting); n > 0 {
		return m.FirstEntry() == 0 && m.Repeats(s.waiting[n-1].message)
	}
	return m.FirstEntry() == s.lastFirst && m.Term() == s.lastTerm && !b.confirmed(bulkConnection, s.lastPosition)
}

// dropSuperseded drops the waiting appends that Raft has gone back to send again.
func (b *bulkSender) dropSuperseded(s *bulkStream, m replica.Message) {
	from := slices.IndexFunc(s.waiting, func(w *replicaMessage) bool {
		return w.message.Term() != m.Term() || m.FirstEntry() != 0 && w.message.FirstEntry() >= m.FirstEntry()
	})
	if from >= 0 {
		b.drop(s, from)
	}
}

// drop drops a stream's waiting appends from a position on.
func (b *bulkSender) drop(s *bulkStream, from int) {
	for _, m := range s.waiting[from:] {
		b.bytes -= m.weight()
		m.release()
	}
	s.waiting = slices.Delete(s.waiting, from, len(s.waiting))
}

func (b *bulkSender) confirmed(on connection, position uint64) bool {
	return position <= b.positions[on].confirmed
}

func (b *bulkSender) inTransit() uint64 {
	return b.positions[bulkConnection].sent - b.positions[bulkConnection].confirmed
}

// step sends a stream's first waiting append, and reports whether it could.
func (b *bulkSender) step(s *bulkStream) bool {
	m, next := s.waiting[0], s.on
	if m.message.CatchUp() {
		next = bulkConnection
	} else if m.message.FirstEntry() != 0 {
		next = mainConnection
	}
	// A large append keeps the window full until its last chunk has left.
	if next != s.on && !b.drained(s) || next == bulkConnection && b.inTransit() >= bulkWindow {
		return false
	}
	s.waiting, b.bytes = slices.Delete(s.waiting, 0, 1), b.bytes-m.weight()
	s.on, s.position = next, 0
	if next == mainConnection {
		m.deliverMain(b.c)
	} else {
		b.sendAppend(s, m)
	}
	return true
}

// drained reports whether nothing of a stream is in transit, and arranges to learn that.
func (b *bulkSender) drained(s *bulkStream) bool {
	if s.on == mainConnection && s.position == 0 {
		if b.c.chunked.last(s.waiting[0].stream()) != nil {
			return false
		}
		b.positions[mainConnection].sent++
		s.position = b.positions[mainConnection].sent
	}
	return b.confirmed(s.on, s.position)
}

func (b *bulkSender) sendAppend(s *bulkStream, m *replicaMessage) {
	size, p := frameHeader+m.size(), &b.positions[bulkConnection]
	p.sent += bulkFrameCharge
	s.position, s.used = p.sent+uint64(size), b.c.ticks
	if first := m.message.FirstEntry(); first != 0 {
		s.lastTerm, s.lastFirst, s.lastPosition = m.message.Term(), first, s.position
	}
	if size > MaxFrameBytes {
		b.large = chunk{number: s.position, size: uint32(size), bytes: m.appendTo(startFrame(frameMessages, m.size()))}
		m.release()
		b.sendLarge()
		return
	}
	b.builder.add(m.carriedMessage)
	if parts, _ := b.builder.take(); !b.sendParts(parts, b.builder.takeLeases()) {
		m.abandon(b.c)
		b.drop(s, 0)
	}
	b.advance(size)
}

// sendLarge sends the chunks that fit in the window. If one is refused, Raft finds the append lost.
func (b *bulkSender) sendLarge() {
	for len(b.large.bytes) > 0 && b.inTransit() < bulkWindow {
		piece, n := b.large, min(len(b.large.bytes), chunkBytes)
		piece.bytes, b.large.bytes, b.large.at = piece.bytes[:n], piece.bytes[n:], piece.at+uint32(n)
		b.sendParts([][]byte{piece.bulkFrame()}, nil)
		b.advance(n)
	}
	if len(b.large.bytes) == 0 {
		b.large = chunk{}
	}
}

func (b *bulkSender) sendParts(parts [][]byte, release func()) bool {
	if !b.c.seams.Peers.(BulkPeers).SendBulk(b.c.peer.node, parts, release) {
		return false
	}
	for _, part := range parts {
		b.c.load.bytes.Add(int64(len(part))) // both connections share the network
	}
	return true
}

// advance counts bytes that were passed to the bulk connection.
func (b *bulkSender) advance(bytes int) {
	p := &b.positions[bulkConnection]
	if p.sent += uint64(bytes); p.sent-p.announced >= barrierEvery {
		b.sendBarrier(bulkConnection)
	}
}

func (b *bulkSender) sendBarrier(on connection) {
	p := &b.positions[on]
	p.announced = p.sent
	frame := barrier{b.c.incarnation, on, p.sent}.frame(frameBarrier)
	if on == bulkConnection {
		b.sendParts([][]byte{frame}, nil)
		return
	}
	b.c.sendMerged()
	b.c.sendFrame(frame)
}

// endTurn sends barriers for whatever has none yet.
func (b *bulkSender) endTurn() {
	for on := range connections {
		if p := &b.positions[on]; p.announced < p.sent {
			b.sendBarrier(on)
		}
	}
}

// confirm handles a receipt.
func (b *bulkSender) confirm(on connection, position uint64) {
	if p := &b.positions[on]; position > p.confirmed && position <= p.sent {
		p.confirmed = position
		b.resume()
	}
}

// resume sends what no longer has to wait. A stream that has sent goes to the end of the line.
func (b *bulkSender) resume() {
	b.sendLarge()
	kept := 0
	for i := 0; i < len(b.blocked); i++ {
		if s := b.blocked[i]; !b.step(s) {
			b.blocked[kept] = s
			kept++
		} else if len(s.waiting) > 0 {
			b.blocked = append(b.blocked, s)
		}
	}
	b.blocked = slices.Delete(b.blocked, kept, len(b.blocked))
}

// tick repeats barriers, which may be lost, and forgets the streams that have caught up.
func (b *bulkSender) tick() {
	b.c.progress.TickInTransit(int64(b.inTransit()) + b.bytes)
	b.resume()
	b.endTurn()
	if b.c.ticks%barrierTicks != 0 {
		return
	}
	for on := range connections {
		if !b.confirmed(on, b.positions[on].sent) {
			b.sendBarrier(on)
		}
	}
	maps.DeleteFunc(b.streams, func(_ stream, s *bulkStream) bool {
		return len(s.waiting) == 0 && b.confirmed(s.on, s.position) && b.c.ticks-s.used >= bulkIdleTicks
	})
}

// reset abandons everything, because the link has ended.
func (b *bulkSender) reset() {
	for _, s := range b.blocked {
		s.waiting[0].abandon(b.c)
		b.drop(s, 0)
	}
	clear(b.streams)
	b.blocked, b.large = nil, chunk{}
	for on := range connections {
		p := &b.positions[on]
		p.announced, p.confirmed = p.sent, p.sent
	}
}

// bulkReply is a response with compacted data for a replica that is catching up. Its receiver
// asks again for one that is throttled or lost.
type bulkReply struct {
	reply
	request peerRequest
}

func (r bulkReply) deliver(c *peerSender) {
	switch b := &c.bulk; {
	case !b.enabled():
		r.reply.deliver(c)
	case b.inTransit() < bulkWindow && b.sendParts([][]byte{r.encodedFrame}, nil):
		b.advance(len(r.encodedFrame) + bulkFrameCharge)
	default:
		reply{r.request.errorFrame(c.sendQueueFull())}.deliver(c)
	}
}
