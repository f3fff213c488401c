package stage

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/simulation/internal/hosting"
)

const (
	// socketBytes is the size of a connection's send buffer, and of its receive buffer.
	socketBytes = 4 << 20
	// lengthBytes is the size of the length that precedes every frame, in both protocols.
	lengthBytes = 4
	// refusalDelay is how long a dial takes that cannot reach the cluster. Without it, a retry loop
	// that has no backoff would stop the clock.
	refusalDelay = 100 * time.Millisecond
	// kafka-go spins on a mutex, and sets the read deadline each time, until another goroutine has taken its
	// response. Every maxSpins deadlines without a read therefore take spinDelay, after which a mutex is fair.
	maxSpins  = 1000
	spinDelay = 2 * time.Millisecond
)

// maxFrameBytes is the size of the largest frame that a broker reads.
var maxFrameBytes = uint32(exchange.Limits{}.WithDefaults().FrameBytes)

// conn is a process's connection to a broker. It implements net.Conn.
type conn struct {
	process *Process
	key     string // unique in the run
	remote  address
	spins   atomic.Int64 // calls of SetReadDeadline since the last Read

	// Only the simulator's goroutine uses these.
	link     hosting.Conn
	accepted bool
	lost     bool // a response was dropped, so no later one may arrive

	mu      sync.Mutex // guards the fields below
	open    bool
	in      bytes.Buffer
	partial []byte // the start of a frame that is not completely written yet
	unsent  int    // the size of the complete frames that are still in the send buffer
	err     error  // set once the connection has ended
	readBy  time.Time
	writeBy time.Time
	changed chan struct{} // closed on any change; nil if no goroutine is waiting
}

// Dial connects to a simulated broker, or to a process that listens. It has the signature of net.Dialer.DialContext.
func (p *Process) Dial(ctx context.Context, _, to string) (net.Conn, error) {
	s := p.stage
	c := &conn{process: p, remote: address(to)}
	target, known := s.listeners[to]
	if !known {
		return p.dialLocal(ctx, to)
	}
	p.mu.Lock()
	p.dials[to]++
	c.key = fmt.Sprintf("%s %s #%d", p.key, to, p.dials[to])
	dead := p.dead
	p.mu.Unlock()
	if dead {
		time.Sleep(refusalDelay)
		return nil, c.failure("dial", syscall.ECONNREFUSED)
	}
	s.bridge.post(c.key, func() {
		p.program.dialed = true
		if !p.ended {
			p.conns = append(p.conns, c)
			c.link = s.cluster.Dial(&p.program.machine, c.key, target.broker, target.protocol, (*handler)(c))
		}
	})
	c.mu.Lock()
	for !c.open && c.err == nil && ctx.Err() == nil {
		c.wait(time.Time{}, ctx.Done())
	}
	open := c.open
	c.mu.Unlock()
	if open {
		return c, nil
	}
	c.Close()
	if err := ctx.Err(); err != nil {
		return nil, c.failure("dial", err)
	}
	return nil, c.failure("dial", syscall.ECONNREFUSED)
}

func (c *conn) failure(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Addr: c.remote, Err: err}
}

// wait releases mu until the connection changes, the deadline passes or canceled is closed.
func (c *conn) wait(deadline time.Time, canceled <-chan struct{}) {
	if c.changed == nil {
		c.changed = make(chan struct{})
	}
	changed := c.changed
	var expired <-chan time.Time
	if !deadline.IsZero() {
		timer := time.NewTimer(time.Until(deadline))
		defer timer.Stop()
		expired = timer.C
	}
	c.mu.Unlock()
	select {
	case <-changed:
	case <-expired:
	case <-canceled:
	case <-c.process.ctx.Done():
		c.fail(syscall.ECONNRESET)
	}
	c.mu.Lock()
}

// change runs f under mu, and wakes the waiting goroutines.
func (c *conn) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
	if c.changed != nil {
		close(c.changed)
		c.changed = nil
	}
}

func (c *conn) fail(err error) {
	c.change(func() {
		if c.err == nil {
			c.err = err
		}
	})
}

func passed(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }

// Read implements net.Conn.
func (c *conn) Read(b []byte) (int, error) {
	c.spins.Store(0)
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		switch {
		case c.err != net.ErrClosed && passed(c.readBy):
			return 0, c.failure("read", os.ErrDeadlineExceeded)
		case c.in.Len() > 0:
			return c.in.Read(b)
		case c.err != nil:
			return 0, c.failure("read", c.err)
		case len(b) == 0:
			return 0, nil
		}
		c.wait(c.readBy, nil)
	}
}

// Write implements net.Conn. It blocks while the send buffer is full.
func (c *conn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.err == nil && !passed(c.writeBy) && c.unsent >= socketBytes {
		c.wait(c.writeBy, nil)
	}
	if c.err != nil {
		return 0, c.failure("write", c.err)
	} else if passed(c.writeBy) {
		return 0, c.failure("write", os.ErrDeadlineExceeded)
	}
	if c.process.cutOff.Load() {
		return len(b), nil
	}
	s := c.process.stage
	for c.partial = append(c.partial, b...); len(c.partial) >= lengthBytes; {
		size := binary.BigEndian.Uint32(c.partial)
		if size > maxFrameBytes {
			c.partial = nil
			s.bridge.post(c.key, func() { c.rejectFrame(size) })
			break
		}
		end := lengthBytes + int(size)
		if len(c.partial) < end {
			break
		}
		frame := c.partial[lengthBytes:end:end]
		c.partial, c.unsent = c.partial[end:], c.unsent+len(frame)
		s.bridge.post(c.key, func() { c.link.Send(frame) })
	}
	return len(b), nil
}

func (c *conn) rejectFrame(size uint32) {
	c.process.stage.warn("%s sent a frame of %d bytes, but the limit is %d; if the client uses TLS, turn that off, "+
		"because the simulated brokers do not support it", c.process.Name(), size, maxFrameBytes)
	c.reset()
}

// Close implements net.Conn. Frames that were already written still reach the broker.
func (c *conn) Close() (err error) {
	c.change(func() {
		if c.err == net.ErrClosed {
			err = c.failure("close", net.ErrClosed)
			return
		}
		c.in, c.err = bytes.Buffer{}, net.ErrClosed
		c.process.stage.bridge.post(c.key, c.release)
	})
	return err
}

// release closes the cluster's side of the connection.
func (c *conn) release() {
	p := c.process
	if i := slices.Index(p.conns, c); i >= 0 {
		p.conns = slices.Delete(p.conns, i, i+1)
		c.link.Close()
	}
}

// reset breaks the connection at both ends.
func (c *conn) reset() {
	c.release()
	(*handler)(c).Closed()
}

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(t time.Time) error {
	c.change(func() { c.readBy, c.writeBy = t, t })
	return nil
}

// SetReadDeadline implements net.Conn.
func (c *conn) SetReadDeadline(t time.Time) error {
	c.change(func() { c.readBy = t })
	if c.spins.Add(1)%maxSpins == 0 {
		time.Sleep(spinDelay)
	}
	return nil
}

// SetWriteDeadline implements net.Conn.
func (c *conn) SetWriteDeadline(t time.Time) error {
	c.change(func() { c.writeBy = t })
	return nil
}

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return address(c.process.Name() + ":0") }

// RemoteAddr implements net.Conn.
func (c *conn) RemoteAddr() net.Addr { return c.remote }

// address implements net.Addr.
type address string

// Network implements net.Addr.
func (address) Network() string { return "tcp" }

// String implements net.Addr.
func (a address) String() string { return string(a) }

// handler is a conn as the cluster sees it. It implements hosting.Handler.
type handler conn

// change applies a change when the processes next run.
func (h *handler) change(f func()) {
	h.process.stage.bridge.wake(func() { (*conn)(h).change(f) })
}

// Observe implements hosting.Handler.
func (h *handler) Observe(b exchange.Broker) exchange.Broker {
	return h.process.observer.Observe(b)
}

// Opened implements hosting.Handler.
func (h *handler) Opened() {
	h.accepted = true
	h.change(func() { h.open = true })
}

// Sent implements hosting.Handler.
func (h *handler) Sent(size int) {
	h.process.stage.bridge.collector.count(size)
	h.mu.Lock()
	wasFull := h.unsent >= socketBytes
	h.unsent -= size
	h.mu.Unlock()
	if wasFull {
		h.change(func() {})
	}
}

// Full implements hosting.Handler.
func (h *handler) Full() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.in.Len() >= socketBytes
}

// Received implements hosting.Handler.
func (h *handler) Received(frame []byte) {
	if h.lost = h.lost || h.process.program.deaf > 0; h.lost {
		h.process.observer.ConnectionFailed("response lost", string(h.remote))
		return
	}
	h.process.stage.bridge.collector.count(len(frame))
	h.change(func() {
		if h.err == nil {
			h.in.Write(binary.BigEndian.AppendUint32(h.in.AvailableBuffer(), uint32(len(frame))))
			h.in.Write(frame)
		}
	})
}

// Rejected implements hosting.ErrorHandler.
func (h *handler) Rejected(api string, codes []protocol.Code) {
	h.process.observer.Rejected(string(h.remote), api, codes)
}

// Unsupported implements hosting.ErrorHandler.
func (h *handler) Unsupported(request string) { h.process.observer.Unsupported(request) }

// Closed implements hosting.Handler.
func (h *handler) Closed() {
	what := "dial refused"
	if h.accepted {
		what = "disconnected"
	}
	h.process.observer.ConnectionFailed(what, string(h.remote))
	h.process.stage.bridge.wake(func() { (*conn)(h).fail(syscall.ECONNRESET) })
}
