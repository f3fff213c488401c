package gateway

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/internal/activity"
	"troupe/gateway/internal/quota"
	"troupe/gateway/protocol"
)

// Each connection has a buffer, which no budget counts. Larger frames are read into memory of their own.
const (
	readBuffer = 16 << 10
	// A broker with a budget below smallBudget gives smallReadBuffer to the connections beyond manyConnections.
	smallReadBuffer = 4 << 10
	smallBudget     = 128 << 20
	manyConnections = 256
)

// readBufferFor returns the size of a new connection's buffer, given the budget and how many are open.
func readBufferFor(budget, open int) int {
	if budget < smallBudget && open >= manyConnections {
		return smallReadBuffer
	}
	return readBuffer
}

// connection joins a socket and a session. The reader pauses while too many requests, or too many
// of their bytes, are outstanding. This applies back-pressure to a client that sends faster than
// the broker responds, or does not read the responses.
type connection struct {
	server  *Server
	port    *port
	conn    net.Conn // the socket
	secure  *tlsConn // TLS over the socket, or nil
	session exchange.Conversation
	client  *access.Identity
	quota   *quota.Conn
	tracked *activity.Conn

	readBuffer int // its size

	address string        // of the client, for per-address limits
	user    string        // its key in Server.users, or ""; only the reader touches it
	account memoryAccount // of its requests; only the reader touches it
	stopped chan struct{} // closed when no more requests are read
	readBy  time.Time     // the socket's read deadline, as the reader set it; only the reader touches it
	// began is when the newest frame's first byte arrived, or zero if the whole frame was buffered.
	// Only the reader touches it.
	began   time.Time
	largest int // size of the largest complete frame; only the reader touches it
	// accepted is when the handshake timeout started. Only the reader touches it.
	accepted  time.Time
	loginSlot *loginRate // the rate limit that the current login counts against, or nil. Only the reader touches it

	mu         sync.Mutex
	changed    *sync.Cond // broadcast when a field below has changed
	requests   int        // that were read, and whose replies are not yet written
	bytes      int        // that these requests hold
	draining   bool       // no more requests are read
	broken     bool       // writing has failed; replies are dropped
	stopClosed bool       // stopped has been closed
	sending
}

// newConnection is called under s.mu.
func newConnection(s *Server, conn net.Conn, from *port) *connection {
	c := &connection{server: s, port: from, conn: conn, address: addressOf(conn), stopped: make(chan struct{})}
	c.readBuffer = readBufferFor(s.shared.Bytes.Limit(), len(s.connections))
	c.changed = sync.NewCond(&c.mu)
	c.direct = newDirectWriter(conn)
	c.quota, c.tracked = s.quotas.NewConn(), s.clients.NewConn(c.address)
	c.begin()
	return c
}

// begin starts the conversation. It is called again after a TLS handshake, which may identify the
// client.
func (c *connection) begin() {
	s, client := c.server, c.port.policy.Begin(c.peer())
	if client.Revoked(s.broker.Catalog().Security) == nil {
		client.TellCertificate(s.broker.Now().Elapsed)
	}
	session := c.port.protocol.Begin(exchange.ConnConfig{
		Broker: exchange.Audited(s.broker, client), Limits: s.limits, Shared: s.shared, Client: c.address, Identity: client,
		Send: c.queue, HangUp: c.hangUp, Run: func(f func()) { go f() }, Began: func() time.Time { return c.began },
		Disconnected: func() bool { return peerClosed(c.conn) }, Quota: c.quota, Await: c.awaitDone, Activity: c.tracked,
	})
	c.mu.Lock()
	c.session, c.client = session, client
	draining := c.draining
	c.mu.Unlock()
	if draining {
		session.Close()
	}
}

// peer returns what is known of the client before its first request. A certificate names its user.
func (c *connection) peer() access.Peer {
	if c.secure == nil {
		return access.Peer{Host: c.address}
	}
	return c.securePeer(c.secure.ConnectionState())
}

// securePeer is peer for a TLS connection.
func (c *connection) securePeer(state tls.ConnectionState) access.Peer {
	p := access.Peer{Host: c.address, Encrypted: true}.WithCertificate(&state)
	if p.Leaf != nil {
		p.Certificate, p.Unnamed = c.port.policy.CertificateName.User(p.Leaf)
	}
	return p
}

// run serves the connection until it ends.
func (c *connection) run() {
	defer c.server.forget(c)
	if err := c.read(); err != nil {
		c.server.log.Debug("client connection closed", "client", c.conn.RemoteAddr().String(), "error", err)
	}
	c.session.Close()
	c.awaitReplies()
	c.tracked.Close()
	if c.secure != nil {
		c.secure.close()
	}
	linger(c.conn, c.server.limits.LingerTime)
	c.conn.Close()
}

// change calls f under the lock, and wakes the goroutines that wait for a change.
func (c *connection) change(f func()) {
	c.mu.Lock()
	f()
	if (c.draining || c.broken) && !c.stopClosed {
		c.stopClosed = true
		close(c.stopped)
	}
	c.mu.Unlock()
	c.changed.Broadcast()
}

// read hands frames to the session until the client closes the connection, breaks the protocol or takes too long, or the server drains.
func (c *connection) read() error {
	c.accepted = time.Now()
	from, err := c.negotiateTLS()
	if from == nil || err != nil {
		return err
	}
	defer c.account.close()
	arrived := c.accepted // of the newest request
	for c.awaitCapacity() {
		until := deadline{c.accepted.Add(c.server.limits.HandshakeTime), "handshake_ms", c.server.limits.HandshakeTime}
		if c.session.Greeted() {
			until = deadline{arrived.Add(c.server.limits.IdleTime), "idle_ms", c.server.limits.IdleTime}
		}
		switch err := c.await(from, until); {
		case err == nil:
		case errors.Is(err, os.ErrDeadlineExceeded) && c.session.Greeted() && c.hasOutstanding():
			arrived = time.Now()
			continue // a client that waits for a response is not idle
		default:
			return c.handleReadError(err, until)
		}
		if !c.awaitQuota() {
			return nil
		}
		held := c.account.hold(c)
		payload, until, err := c.readFrame(from, held, until)
		if err != nil {
			held.Release()
			return c.handleReadError(err, until)
		}
		arrived = c.countRequest(len(payload))
		reserved, err := c.session.Take(payload, held, arrived)
		c.charge(0, reserved)
		if err != nil {
			c.recordLoginFailure(err)
			return err
		}
		c.loggedIn()
		if err := c.countUser(); err != nil {
			return err
		}
	}
	return nil
}

// countRequest counts a request of the given size, and returns its time of arrival.
func (c *connection) countRequest(bytes int) (arrived time.Time) {
	c.port.meter.Received(bytes)
	c.charge(1, 0)
	return time.Now()
}

// charge adds to the outstanding requests and their bytes. Unlike change it wakes no goroutine:
// none waits for these to grow, and a wake-up costs more than the rest of the work for a small
// request.
func (c *connection) charge(requests, bytes int) {
	c.mu.Lock()
	c.requests += requests
	c.bytes += bytes
	c.mu.Unlock()
}

// deadline is the time by which a client must have done something, and the limit that sets it.
type deadline struct {
	at    time.Time
	limit string
	after time.Duration
}

// errClosing stops the reader of a connection that is being drained or aborted.
var errClosing = errors.New("gateway: connection is closing")

// await waits for the first byte of a frame. If the socket already has an earlier deadline, it keeps that and sets the new one only when the earlier
// has passed: setting a deadline costs as much as decoding a small request.
func (c *connection) await(from *bufio.Reader, until deadline) error {
	for from.Buffered() == 0 {
		if c.readBy.IsZero() || c.readBy.After(until.at) {
			if err := c.setReadDeadline(until); err != nil {
				return err
			}
		}
		_, err := from.Peek(1)
		if !errors.Is(err, os.ErrDeadlineExceeded) || !time.Now().Before(until.at) {
			return err
		}
		c.readBy = time.Time{}
	}
	return nil
}

// setReadDeadline sets the read deadline. It returns errClosing if the connection is being drained
// or aborted, because it may have overwritten the deadline that was meant to wake the reader.
func (c *connection) setReadDeadline(until deadline) error {
	c.readBy = until.at
	if err := c.conn.SetReadDeadline(until.at); err != nil {
		return err
	}
	select {
	case <-c.stopped:
		return errClosing
	default:
		return nil
	}
}

// readFrame reads the rest of a frame within FrameTime, and before Hello also within HandshakeTime.
// Time spent waiting for memory does not count against the client.
func (c *connection) readFrame(from *bufio.Reader, held *exchange.Hold, begun deadline) ([]byte, deadline, error) {
	until := begun
	c.began = time.Time{}
	if !holdsFrame(from) {
		limits := &c.server.limits
		c.began = time.Now()
		until = deadline{c.began.Add(limits.FrameTime), "frame_ms", limits.FrameTime}
		if !c.session.Greeted() && begun.at.Before(until.at) {
			until = begun
		}
		if err := c.setReadDeadline(until); err != nil {
			return nil, until, err
		}
	}
	frame := incomingFrame{connection: c, from: from, held: held, until: until}
	payload, err := frame.read()
	c.server.shared.Bytes.MakeRoom(exchange.CopyBytes(len(payload))) // others may have taken the room while it arrived
	c.largest = max(c.largest, len(payload))
	return payload, frame.until, err
}

// lengthBytes is the size of the length that precedes a frame, in both protocols.
const lengthBytes = 4

// holdsFrame reports whether a whole frame is in the buffer, as most small ones are. Such a frame
// needs no deadline.
func holdsFrame(from *bufio.Reader) bool {
	buffered := from.Buffered()
	if buffered < lengthBytes {
		return false
	}
	length, err := from.Peek(lengthBytes)
	return err == nil && int64(binary.BigEndian.Uint32(length)) <= int64(buffered-lengthBytes)
}

// handleReadError sends the client an error if it has exceeded a limit, and returns the error to
// log.
func (c *connection) handleReadError(err error, until deadline) error {
	select {
	case <-c.stopped:
		return nil
	default:
	}
	switch {
	case errors.Is(err, protocol.ErrFrameTooLarge):
		c.warnWrongProtocol(err)
		return c.session.TooLarge(err, c.countRequest(0))
	case errors.Is(err, os.ErrDeadlineExceeded):
		c.session.TimedOut(until.limit, until.after, c.countRequest(0))
	}
	return ignoreEnd(err)
}

// hasOutstanding reports whether the client is waiting for a response.
func (c *connection) hasOutstanding() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.requests > 0
}

// ignoreEnd returns nil if err is a normal close of the connection.
func ignoreEnd(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// awaitCapacity waits until another request may be read. It returns false if no more will be.
func (c *connection) awaitCapacity() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for !c.draining && !c.broken && (c.requests >= c.server.limits.InflightRequests || c.bytes >= c.server.limits.InflightBytes) {
		c.changed.Wait()
	}
	return !c.draining && !c.broken
}

// awaitDone implements exchange.ConnConfig.Await. The caller may be the reader, so nothing else would
// notice that the client has left.
func (c *connection) awaitDone(done <-chan struct{}, timeout time.Duration) {
	for ; timeout > 0 && !peerClosed(c.conn); timeout -= time.Second {
		select {
		case <-done:
			return
		case <-c.stopped:
			return
		case <-time.After(min(timeout, time.Second)):
		}
	}
}

// linger gives the client time to read the last replies. Closing a socket with unread requests in it resets the connection, and the reset can
// overtake those replies.
func linger(conn net.Conn, timeout time.Duration) {
	half, ok := conn.(interface{ CloseWrite() error })
	if !ok || half.CloseWrite() != nil {
		return
	}
	if conn.SetReadDeadline(time.Now().Add(timeout)) == nil {
		_, _ = io.Copy(io.Discard, conn) // ends with the client, or with the deadline
	}
}

// addressOf returns the client's IP address without the port.
func addressOf(conn net.Conn) string {
	whole := conn.RemoteAddr().String()
	if host, _, err := net.SplitHostPort(whole); err == nil {
		return host
	}
	return whole
}

// drain closes the connection once the requests that were read have their responses.
func (c *connection) drain() {
	c.change(func() { c.draining = true })
	_ = c.conn.SetReadDeadline(time.Now()) // wakes the reader
	c.mu.Lock()
	session := c.session
	c.mu.Unlock()
	session.Close()
}

// hangUp implements exchange.ConnConfig.HangUp. The reader closes the session.
func (c *connection) hangUp(reason error) {
	c.server.log.Debug("closing client connection", "client", c.conn.RemoteAddr().String(), "error", reason)
	c.change(func() { c.draining = true })
	_ = c.conn.SetReadDeadline(time.Now()) // wakes the reader
}

// abort closes the connection at once, without responses.
func (c *connection) abort() {
	c.change(func() { c.broken = true })
	c.conn.Close()
}
