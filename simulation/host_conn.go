package simulation

import (
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/simulation/internal/hosting"
)

// hostedConn adds the behavior of TCP to the wire of an outside client. Data waits while the network
// is cut or the receiver is slow, and a machine without power sends nothing, not even a reset. It
// implements hosting.Conn and caller.
type hostedConn struct {
	host     *host
	machine  *hosting.Machine
	handler  hosting.Handler
	name     string
	broker   *Broker
	protocol hosting.Protocol
	wire     *Wire // nil until the broker has accepted the connection

	// up and down hold the frames that wait for the wire and for the client.
	up, down [][]byte
	// unanswered has the sizes of the requests that have no response yet. inFlight is their sum.
	unanswered []int
	inFlight   int

	closing bool // the client has closed its side
	cut     bool // the broker's side is gone
	// noticeAt is when an idle client learns that the broker's side is gone.
	noticeAt time.Duration
	retrying bool // a retransmission is scheduled
	done     bool // nothing more happens
}

const (
	// retransmitEvery is how often a blocked connection retries. It is Linux's minimum timeout.
	retransmitEvery = 200 * time.Millisecond
	// keepAliveAfter is how long a connection is idle before it probes its peer, as with net.Dialer.
	keepAliveAfter = 15 * time.Second
)

// Dial implements hosting.Cluster.
func (h *host) Dial(from *hosting.Machine, name string, broker int, p hosting.Protocol,
	handler hosting.Handler) hosting.Conn {
	c := &hostedConn{
		host: h, machine: from, handler: handler, name: name, broker: h.world.cluster.brokers[broker], protocol: p,
	}
	h.After(time.Millisecond, c.pump)
	return c
}

// Send implements hosting.Conn.
func (c *hostedConn) Send(frame []byte) {
	if !c.done && !c.closing {
		c.up = append(c.up, frame)
		c.pump()
	}
}

// Close implements hosting.Conn.
func (c *hostedConn) Close() {
	c.closing, c.down = true, nil
	c.pump()
}

func (c *hostedConn) emitted([]byte) {}

func (c *hostedConn) received(frame []byte) {
	if !c.closing {
		c.down = append(c.down, frame)
		c.pump()
	}
}

func (c *hostedConn) hungUp() {
	c.cut = true
	if c.wire.host.Unpowered() {
		c.down, c.noticeAt = nil, c.host.Now()+keepAliveAfter
	}
	c.pump()
}

// pump moves whatever can move, and retries later if anything is blocked.
func (c *hostedConn) pump() {
	if c.done || c.flow() || c.retrying {
		return
	}
	c.retrying = true
	c.host.After(retransmitEvery, func() {
		c.retrying = false
		c.pump()
	})
}

// flow returns false if the connection waits for something that causes no call of pump.
func (c *hostedConn) flow() bool {
	switch {
	case c.closing && (c.wire == nil || c.cut):
		c.done = true
		return true
	case !c.reachable():
		return false
	case c.wire == nil:
		c.connect()
		return true
	}
	for ; len(c.down) > 0; c.down = c.down[1:] {
		if c.handler.Full() {
			return false
		}
		c.handler.Received(c.down[0])
	}
	if !c.cut {
		c.send()
		return true
	}
	if len(c.up) == 0 && c.host.Now() < c.noticeAt {
		return false // the restarted machine resets the connection only in response to a packet
	}
	c.done = true
	c.handler.Closed()
	return true
}

// reachable reports whether packets pass between the client and the broker's machine, both ways.
func (c *hostedConn) reachable() bool {
	partitioned := c.host.world.cluster.network.Blocked(c.machine.Zone, c.broker.number)
	return c.machine.Isolated == 0 && !partitioned && !c.broker.instance.Unpowered()
}

func (c *hostedConn) connect() {
	if !c.broker.Up() {
		c.done = true
		c.handler.Closed()
		return
	}
	h := c.host
	c.wire = c.broker.accept(c, c.machine.Name, h.scope, true, func(send func(exchange.Reply), hangUp func(error)) session {
		return h.gateway.begin(c, func(r exchange.Reply) {
			send(c.watched(r))
			c.answered()
		}, hangUp)
	})
	c.wire.random = h.world.streams.Named("connection " + c.name)
	c.handler.Opened()
}

// watched returns a reply that reports its errors to the handler.
func (c *hostedConn) watched(r exchange.Reply) exchange.Reply {
	encode, api := r.Encode, r.API
	r.Encode = func() (protocol.Frame, []protocol.Code) {
		frame, codes := encode()
		if h, ok := c.handler.(hosting.ErrorHandler); ok && len(codes) > 0 && !c.closing && !c.done {
			h.Rejected(api, codes)
		}
		return frame, codes
	}
	return r
}

// send passes frames to the wire while the broker would read them. Like gateway.Server, it stops at
// the limits on a connection's unanswered requests.
func (c *hostedConn) send() {
	limits := &c.host.gateway.limits
	for len(c.up) > 0 && len(c.unanswered) < limits.InflightRequests && c.inFlight < limits.InflightBytes {
		frame := c.up[0]
		c.up, c.unanswered, c.inFlight = c.up[1:], append(c.unanswered, len(frame)), c.inFlight+len(frame)
		c.wire.Send(frame)
		if !c.closing {
			c.handler.Sent(len(frame))
		}
	}
	if c.closing && len(c.up) == 0 {
		c.done = true
		c.host.After(2*slowestWire, c.wire.Cut)
	}
}

// answered makes room for another request. A session responds exactly once to each.
func (c *hostedConn) answered() {
	c.unanswered, c.inFlight = c.unanswered[1:], c.inFlight-c.unanswered[0]
	if len(c.up) > 0 {
		c.host.After(0, c.pump)
	}
}
