package network

import (
	"bytes"
	"time"

	"troupe/actors"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// link is one direction between two brokers.
type link struct {
	network    *Network
	from, to   *station
	connection *connection // nil if the sender knows that there is none
	blocked    int         // the number of network partitions that drop its frames
	clogs      int         // the number of stalls that delay its frames
}

// connection is one connection over a link.
type connection struct {
	instance *engine.Life // over once the connection has ended, whether or not the sender knows
	receiver *engine.Life // the receiving broker's instance
	node     id.Node      // the sender
	to       id.Node      // the receiver; a later broker on its machine has another ID
	queue    [][]byte     // frames in flight, in order
	bytes    int          // the size of queue
	held     int          // the number of deliveries that wait for a stall to end

	bulk    *connection   // see bulkConnection; nil until it is used, and in that one
	backlog time.Duration // added to the delay of each frame while faults are injected
}

// maxQueued limits the bytes in flight on a link. Above it, send fails.
const maxQueued = 16 << 20

// String names the link by its ends.
func (l *link) String() string {
	return engine.BrokerName(l.from.number) + " to " + engine.BrokerName(l.to.number)
}

// connected reports whether the link has a live connection.
func (l *link) connected() bool { return l.connection != nil && !l.connection.instance.Over() }

// renew starts a new connection.
func (l *link) renew() {
	l.lose()
	if l.connection != nil {
		l.from.peer.Reachable(l.connection.to, false)
	}
	l.connection = &connection{instance: &engine.Life{}, receiver: l.to.instance, node: l.from.node, to: l.to.node}
	l.network.trace.Mix(uint64(l.from.number)<<8 | uint64(l.to.number))
	l.from.peer.Reachable(l.to.node, true)
}

// lose ends the connection without notifying either side.
func (l *link) lose() {
	for c := l.connection; c != nil; c = c.bulk {
		c.instance.End()
		c.queue, c.bytes, c.held = nil, 0, 0
	}
}

// learn notifies the sender, after a delay, that its connection has ended.
func (l *link) learn(after time.Duration) {
	lost, sender := l.connection, l.from.instance
	if lost == nil {
		return
	}
	n := l.network
	n.scheduler.At(sender, after, func() {
		if l.connection == lost && l.from.peer != nil {
			l.connection = nil
			l.from.peer.Reachable(lost.to, false)
			n.dial(l.from.number, l.to.number)
		}
	})
}

// hint tells the sender, after a delay, that the receiver's port refuses connections, unless a new
// connection has started by then.
func (l *link) hint(after time.Duration) {
	node := l.to.node
	l.network.scheduler.At(l.from.instance, after, func() {
		if listener, ok := l.from.peer.(crashListener); ok && !l.connected() {
			listener.Crashed(node)
		}
	})
}

// send queues a frame. The sender does not learn whether it arrives.
func (l *link) send(frame []byte) bool { return l.sendOver(l.connection, frame) }

func (l *link) sendOver(c *connection, frame []byte) bool {
	n := l.network
	if c == nil || c.bytes+len(frame) > maxQueued {
		return false
	}
	frame = l.takeOver(frame)
	if c.instance.Over() || l.blocked > 0 {
		return true
	}
	if !n.injecting() {
		l.put(c, frame)
		return true
	}
	if n.random.IntN(10_000) < n.weather.Lost && n.plan.Strike(fault.LostFrame, l.String()) {
		return true
	}
	if n.random.IntN(100_000) < n.weather.Broken {
		if what, corrupted := n.broken(frame); n.plan.Strike(what, l.String()) {
			frame = corrupted
		}
	}
	l.put(c, frame)
	if repeatable(frame) && n.random.IntN(10_000) < n.weather.Doubled && n.plan.Strike(fault.DoubledFrame, l.String()) {
		l.put(c, bytes.Clone(frame))
	}
	return true
}

// takeOver takes ownership of a frame. It sometimes overwrites the original bytes, to catch a
// sender that still reads them.
func (l *link) takeOver(frame []byte) []byte {
	if l.network.random.IntN(8) > 0 {
		return frame
	}
	own := bytes.Clone(frame)
	for i := range frame {
		frame[i] = 0xEE
	}
	return own
}

// repeatable reports whether a frame may be duplicated or reordered, which is true of those with
// replica messages (actors/frame.go).
func repeatable(frame []byte) bool { return len(frame) > 1 && frame[1] == 1 }

func (l *link) put(c *connection, frame []byte) {
	c.queue = append(c.queue, frame)
	c.bytes += len(frame)
	l.network.scheduler.At(c.instance, l.delay()+c.backlog+l.from.delay+l.to.delay, func() { l.arrive(c) })
}

func (l *link) delay() time.Duration {
	n := l.network
	if n.injecting() && n.random.IntN(10_000) < n.weather.Slow {
		if slow := time.Duration(n.random.Int64N(int64(n.weather.Slowest))); n.plan.Strike(fault.SlowFrame, l.String()) {
			return slow
		}
	}
	return time.Duration(n.random.Int64N(int64(n.weather.Latency)))
}

// arrive delivers the next frame, once neither a stall nor a pause delays it.
func (l *link) arrive(c *connection) {
	switch {
	case c.receiver.Over():
		return
	case l.clogs > 0:
		c.held++
		return
	case c.receiver.Paused():
		c.receiver.Hold(c.instance, func() { l.arrive(c) })
		return
	}
	n, next := l.network, 0
	if len(c.queue) > 1 && n.injecting() && n.random.IntN(10_000) < n.weather.Overtakes {
		if other := n.random.IntN(len(c.queue)); repeatable(c.queue[other]) && n.plan.Strike(fault.OvertakingFrame, l.String()) {
			next = other
		}
	}
	frame := c.queue[next]
	c.queue = append(c.queue[:next], c.queue[next+1:]...)
	c.bytes -= len(frame)
	n.trace.MixBytes(frame)
	l.to.peer.Receive(c.node, frame)
}

// release schedules the deliveries that a stall has delayed, at random times.
func (l *link) release() {
	for c := l.connection; c != nil; c = c.bulk {
		l.releaseHeld(c)
	}
}

func (l *link) releaseHeld(c *connection) {
	for ; c.held > 0; c.held-- {
		l.network.scheduler.At(c.instance, time.Duration(l.network.random.Int64N(int64(20*time.Millisecond))), func() { l.arrive(c) })
	}
}

// broken returns a variant of a frame that the receiver must reject: truncated, of an unknown
// format or type, or too large.
func (n *Network) broken(frame []byte) (fault.Kind, []byte) {
	corrupted := bytes.Clone(frame)
	switch n.random.IntN(4) {
	case 0:
		return fault.CutFrame, truncated(corrupted, n.random.IntN(len(corrupted)))
	case 1:
		corrupted[0] += byte(1 + n.random.IntN(255))
	case 2:
		corrupted[1] |= 0x80
	default:
		return fault.OversizeFrame, append(corrupted, make([]byte, actors.MaxFrameBytes+1-len(corrupted))...)
	}
	return fault.ForeignFrame, corrupted
}

// truncated returns the first bytes of a frame. It takes one fewer if the rest could be exactly a response's
// optional fields (actors/frame_isolation.go). That would forge another valid response, which a real
// connection cannot deliver, because it checks each frame's length.
func truncated(frame []byte, length int) []byte {
	const response, withheld, withEpoch = 3, 16, 24
	if cut := len(frame) - length; length > 1 && frame[1] == response && (cut == withheld || cut == withEpoch) {
		length--
	}
	return frame[:length]
}

// SendBulk implements actors.BulkPeers.
func (p *port) SendBulk(to id.Node, parts [][]byte, release func()) bool {
	frame := bytes.Join(parts, nil)
	if release != nil {
		release()
	}
	for _, l := range p.network.links[p.station.number] {
		if l != nil && l.to.node == to {
			return l.sendOver(l.bulkConnection(), frame)
		}
	}
	return false
}

// bulkConnection returns the link's second connection, or nil if the link is down. It ends with the
// first, and suffers the same kinds of faults. Frames on either one overtake those on the other.
func (l *link) bulkConnection() *connection {
	c, n := l.connection, l.network
	if c == nil {
		return nil
	}
	if c.bulk == nil {
		c.bulk = &connection{instance: c.instance, receiver: c.receiver, node: c.node, to: c.to}
	}
	if len(c.bulk.queue) == 0 || !n.injecting() {
		c.bulk.backlog = 0
		if n.injecting() && n.random.IntN(1000) < n.weather.Slow {
			backlog := time.Duration(n.random.Int64N(int64(n.weather.Slowest)))
			if n.plan.Strike(fault.SlowFrame, l.String()) {
				c.bulk.backlog = backlog
			}
		}
	}
	return c.bulk
}
