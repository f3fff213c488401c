package actors

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

const (
	// chunkBytes is the size of each chunk of an oversized frame.
	chunkBytes = 1 << 20
	// chunkWindow is how far chunks fill the link's send queue. It bounds how long they delay
	// heartbeats and other partitions, and allows 160 MiB/s when it is refilled at each tick.
	chunkWindow = 8 << 20
)

// chunkedFrames is the queue of frames above MaxFrameBytes: snapshots of large partitions, and
// everything that carries a large batch. They are sent chunk by chunk, one frame at a time, while
// other frames overtake them.
//
// Invariants: only the first frame may be partly sent. bytes is the sum of the frames' sizes and of
// what waits behind them, and at most Limits.ChunkedBytes.
type chunkedFrames struct {
	frames  []*chunkedFrame
	bytes   int
	numbers uint64 // of the last frame that was queued
	// sentSince is how many bytes were given to the link after the last chunk.
	sentSince int
}

// chunkedFrame is a frame in the queue. If it has neither message nor request, it is a response.
type chunkedFrame struct {
	number  uint64
	size    int
	frame   []byte // nil for a message until its first chunk leaves
	at      int
	paced   bool // it holds a snapshot, which is sent at Limits.ChunkedATick
	message *replicaMessage
	request *forward
	// undelivered is set for a guardedReply.
	undelivered func(why error)

	stream stream
	behind []ordered // later frames of the stream, which leave when this one has
}

// stream identifies frames that must not pass each other: the appends to one replica, or the
// produce requests for one partition. The zero value stands for frames that may.
type stream struct {
	partition id.Partition
	to        id.Replica // 0 for produce requests
}

// ordered is a message or request that may have to wait behind a chunked frame of its stream.
type ordered interface {
	outgoing
	// send sends it in one frame.
	send(c *peerSender)
	// abandon reports that it was certainly not sent.
	abandon(c *peerSender)
}

func (f *chunkedFrames) waits() bool { return len(f.frames) > 0 }

// last returns the newest queued frame of a stream, or nil.
func (f *chunkedFrames) last(s stream) *chunkedFrame {
	if s == (stream{}) {
		return nil
	}
	for _, l := range slices.Backward(f.frames) {
		if l.stream == s {
			return l
		}
	}
	return nil
}

// release takes a frame that has left the queue out of the byte count.
func (f *chunkedFrames) release(l *chunkedFrame) {
	f.bytes -= l.size
	for _, o := range l.behind {
		f.bytes -= int(o.weight())
	}
}

// reserveChunked counts n more bytes in the queue, and reports whether they fit.
func (c *peerSender) reserveChunked(n int) bool {
	if c.chunked.bytes+n > c.limits.ChunkedBytes {
		return false
	}
	c.chunked.bytes += n
	return true
}

// sendChunked queues a frame and reports whether it fit.
func (c *peerSender) sendChunked(l *chunkedFrame) bool {
	if !c.reserveChunked(l.size) {
		return false
	}
	c.chunked.numbers++
	l.number = c.chunked.numbers
	c.chunked.frames = append(c.chunked.frames, l)
	c.sendChunks()
	return true
}

// sendBehind makes o wait until l is sent, and reports whether it fit in the queue.
func (c *peerSender) sendBehind(l *chunkedFrame, o ordered) bool {
	if !c.reserveChunked(int(o.weight())) {
		return false
	}
	l.behind = append(l.behind, o)
	return true
}

// sendLargeMessage queues a message that is too large for a frame.
func (c *peerSender) sendLargeMessage(m *replicaMessage) {
	size := frameHeader + m.size()
	if size > c.limits.ChunkedBytes {
		c.send(m.address.pid, unreachable{replica: m.message.To, problem: fmt.Sprintf(
			"serving, but its replica on broker %v cannot catch up: the snapshot has %d bytes, and the limit is %d",
			c.peer.node, size, c.limits.ChunkedBytes)})
		return
	}
	// While raft probes a follower, it repeats its append after every heartbeat.
	queued := func(l *chunkedFrame) bool {
		return l.message != nil && l.stream == m.stream() && m.message.Repeats(l.message.message)
	}
	if slices.ContainsFunc(c.chunked.frames, queued) {
		return
	}
	c.sendMerged() // it may hold an earlier append
	paced := m.message.Kind() == replica.KindSnapshot
	if !c.sendChunked(&chunkedFrame{size: size, message: m, stream: m.stream(), paced: paced}) {
		m.abandon(c)
	}
}

// sendLargeReply queues a response that is too large for a frame, or sends an error in its place.
func (c *peerSender) sendLargeReply(frame []byte) {
	body := frameReader{rest: frame[frameHeader:]}
	q, _ := body.responseHead() // this broker has encoded it
	if !c.sendChunked(&chunkedFrame{size: len(frame), frame: frame, paced: q.kindNumber == reqState}) {
		c.sendFrame(q.errorFrame(fmt.Errorf("%d bytes are queued on the peer connection of broker %v: %w",
			c.chunked.bytes, c.shared.node, partitions.ErrThrottled)))
	}
}

// chunkAllowance returns how many bytes of chunks the link may be given now.
func (c *peerSender) chunkAllowance() int {
	links, ok := c.seams.Peers.(QueuedPeers)
	if !ok {
		return chunkWindow
	}
	queued := links.Queued(c.peer.node)
	if c.chunked.sentSince >= queued {
		// The last chunk has left. Other traffic that keeps the link full must not starve the next.
		return max(chunkWindow-queued, chunkWindow/2)
	}
	return chunkWindow - queued
}

// sendChunks sends the next chunks.
func (c *peerSender) sendChunks() {
	if !c.chunked.waits() {
		return
	}
	for sent, allowed := 0, c.chunkAllowance(); sent < allowed && c.chunked.waits(); {
		l := c.chunked.frames[0]
		if l.paced && sent >= c.limits.ChunkedATick {
			return
		}
		n, ok := c.sendChunk(l)
		sent += n
		switch {
		case !ok:
			c.dropChunked(func(other *chunkedFrame) bool { return other == l || l.precedes(other) })
		case l.at == l.size:
			c.chunked.frames = slices.Delete(c.chunked.frames, 0, 1)
			c.chunked.release(l)
			if l.request != nil {
				c.await(l.request)
			}
			for _, o := range l.behind {
				o.send(c)
			}
			c.sendMerged()
		}
	}
}

// precedes reports whether a later frame belongs to the same stream.
func (l *chunkedFrame) precedes(later *chunkedFrame) bool {
	return l.stream != stream{} && l.stream == later.stream
}

// sendChunk sends the next chunk of a frame. It returns its size, and whether the link took it.
func (c *peerSender) sendChunk(l *chunkedFrame) (n int, ok bool) {
	if l.frame == nil {
		l.frame = l.message.appendTo(startFrame(frameMessages, l.message.size()))
	}
	end := l.at + chunkBytes
	if end > l.size-numberBytes { // the number of a request is never split
		end = l.size
		if l.request != nil {
			binary.LittleEndian.PutUint64(l.frame[end-numberBytes:], c.assignNumber(l.request))
		}
	}
	ok = c.sendFrame(chunk{number: l.number, size: uint32(l.size), at: uint32(l.at), bytes: l.frame[l.at:end]}.frame())
	n, l.at, c.chunked.sentSince = end-l.at, end, 0
	return n, ok
}

// dropChunked abandons the frames for which drop returns true, and what waits behind them.
func (c *peerSender) dropChunked(drop func(*chunkedFrame) bool) {
	var dropped []*chunkedFrame
	c.chunked.frames = slices.DeleteFunc(c.chunked.frames, func(l *chunkedFrame) bool {
		if !drop(l) {
			return false
		}
		dropped = append(dropped, l)
		c.chunked.release(l)
		return true
	})
	for _, l := range dropped {
		switch {
		case l.message != nil:
			l.message.abandon(c)
		case l.request != nil:
			l.request.abandon(c)
		case l.undelivered != nil:
			c.notDelivered(l.undelivered)
		}
		for _, o := range l.behind {
			o.abandon(c)
		}
	}
}

func everyFrame(*chunkedFrame) bool { return true }

// chunkAssembly reassembles one broker's chunked frames. Chunks arrive in order or not at all. A
// chunk that does not continue the current frame discards it, and a new frame starts only with its
// first chunk.
type chunkAssembly struct {
	mu     sync.Mutex
	number uint64
	frame  []byte // nil if none is in progress

	// responding is set by each chunk of a response, and cleared by the sender at each tick.
	responding atomic.Bool
}

// receiveChunk handles a chunk, and the frame that it completes.
func (n *Node) receiveChunk(from *peer, kind byte, body frameReader) error {
	assembly := &from.chunks
	if kind == frameBulkChunk {
		assembly = &from.bulkChunks
	}
	whole, err := assembly.add(body, n.shared.limits.ChunkedBytes)
	if err != nil || whole == nil {
		return err
	}
	return n.receive(from, whole)
}

// add adds a chunk, and returns the frame if it is now complete.
func (a *chunkAssembly) add(r frameReader, limit int) (whole []byte, err error) {
	p, err := r.chunk()
	if err != nil {
		return nil, err
	}
	if int64(p.size) > int64(limit) {
		return nil, fmt.Errorf("the chunked frame has %d bytes: must be at most %d: %w",
			p.size, limit, partitions.ErrMalformed)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case p.at == 0:
		a.number, a.frame = p.number, make([]byte, 0, p.size)
	case a.frame == nil || p.number != a.number || int(p.at) != len(a.frame) || int(p.size) != cap(a.frame):
		a.frame = nil
		return nil, nil
	}
	a.frame = append(a.frame, p.bytes...)
	if len(a.frame) >= frameHeader && a.frame[1] == frameResponse {
		a.responding.Store(true)
	}
	if len(a.frame) < int(p.size) {
		return nil, nil
	}
	whole, a.frame = a.frame, nil
	if kind, _, _ := openFrame(whole); kind == frameChunk || kind == frameBulkChunk {
		return nil, fmt.Errorf("nested frame chunk: %w", partitions.ErrMalformed)
	}
	return whole, nil
}
