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
	"troupe/gateway/protocol"
)

// readBuffer is the size of each connection's buffer. Larger frames are read into memory of their own.
const readBuffer = 16 << 10

// connection joins a socket and a session. The reader stops while too many requests, or too many of their bytes, are unanswered. So a client that
// sends faster than the broker answers, or does not read the answers, finds its socket full.
type connection struct {
	server  *Server
	port    *port
	conn    net.Conn   // the socket
	secure  *encrypted // TLS over the socket; nil: not encrypted
	session exchange.Conversation
	client  *access.Identity

	address string        // of the client, for limits by address
	account memoryAccount // of its requests; only the reader touches it
	gone    chan struct{} // closed when no more requests are read
	readBy  time.Time     // the socket's read deadline, as the reader set it; only the reader touches it
	began   time.Time     // when the newest frame's first byte came; zero: the whole frame was there. Only the reader touches it
	largest int           // size of the largest complete frame; only the reader touches it
	// accepted is when the client's time for Hello began. Only the reader touches it.
	accepted time.Time
	place    *loginRate // where the client's login under way is counted; nil: nowhere. Only the reader touches it

	mu       sync.Mutex
	changed  *sync.Cond // broadcast when a field below has changed
	requests int        // read, and not yet answered on the socket
	bytes    int        // that these requests hold
	draining bool       // no more requests are read
	broken   bool       // writing has failed; replies are dropped
	left     bool       // gone is closed
	sending
}

func newConnection(s *Server, conn net.Conn, from *port) *connection {
	c := &connection{server: s, port: from, conn: conn, address: addressOf(conn), gone: make(chan struct{})}
	c.changed = sync.NewCond(&c.mu)
	c.direct = newDirectWriter(conn)
	c.begin()
	return c
}

// begin starts the conversation. It is called again if TLS shows who the client is before the first request.
func (c *connection) begin() {
	s, client := c.server, c.port.policy.Begin(c.peer())
	if client.Revoked(s.broker.Catalog().Security) == nil {
		client.TellCertificate(s.broker.Now().Elapsed)
	}
	session := c.port.language.Begin(exchange.ConnConfig{
		Broker: exchange.Audited(s.broker, client), Limits: s.limits, Shared: s.shared, Client: c.address, Identity: client,
		Send: c.queue, HangUp: c.hangUp, Run: func(f func()) { go f() }, Began: func() time.Time { return c.began },
		Disconnected: func() bool { return peerClosed(c.conn) },
	})
	c.mu.Lock()
	c.session, c.client = session, client
	late := c.draining
	c.mu.Unlock()
	if late {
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
	p := access.Peer{Host: c.address, Encrypted: true}
	if len(state.VerifiedChains) > 0 {
		p.Leaf = state.VerifiedChains[0][0]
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
	c.awaitAnswers()
	if c.secure != nil {
		c.secure.close()
	}
	linger(c.conn, c.server.limits.LingerTime)
	c.conn.Close()
}

// change changes fields under the lock, and wakes the goroutines that wait for a change.
func (c *connection) change(f func()) {
	c.mu.Lock()
	f()
	if (c.draining || c.broken) && !c.left {
		c.left = true
		close(c.gone)
	}
	c.mu.Unlock()
	c.changed.Broadcast()
}

// read hands frames to the session until the client closes the connection, breaks the protocol or takes too long, or the server drains.
func (c *connection) read() error {
	c.accepted = time.Now()
	from, err := c.enter()
	if from == nil || err != nil {
		return err
	}
	defer c.account.close()
	arrived := c.accepted // of the newest request
	for c.room() {
		hurry := deadline{c.accepted.Add(c.server.limits.HandshakeTime), "handshake_ms", c.server.limits.HandshakeTime}
		if c.session.Greeted() {
			hurry = deadline{arrived.Add(c.server.limits.IdleTime), "idle_ms", c.server.limits.IdleTime}
		}
		switch err := c.await(from, hurry); {
		case err == nil:
		case errors.Is(err, os.ErrDeadlineExceeded) && c.session.Greeted() && c.unanswered():
			arrived = time.Now()
			continue // the client waits for an answer, so it is not idle
		default:
			return c.ends(err, hurry)
		}
		held := c.account.hold(c)
		payload, hurry, err := c.frame(from, held, hurry)
		if err != nil {
			held.Release()
			return c.ends(err, hurry)
		}
		arrived = c.request(len(payload))
		reserved, err := c.session.Take(payload, held, arrived)
		c.charge(0, reserved)
		if err != nil {
			c.refused(err)
			return err
		}
		c.loggedIn()
	}
	return nil
}

// request counts a request of so many bytes, and returns its time of arrival.
func (c *connection) request(bytes int) (arrived time.Time) {
	c.port.meter.Received(bytes)
	c.charge(1, 0)
	return time.Now()
}

// charge adds to the unanswered requests and their bytes. Unlike change it wakes nobody: no goroutine waits for these to grow, and a wake-up costs
// more than the rest of the work for a small request.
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

// errLeaving ends the reading of a connection that is being drained or cut.
var errLeaving = errors.New("gateway: connection is closing")

// await waits for the first byte of a frame. If the socket already has an earlier deadline, it keeps that and sets the new one only when the earlier
// has passed: setting a deadline costs as much as decoding a small request.
func (c *connection) await(from *bufio.Reader, until deadline) error {
	for from.Buffered() == 0 {
		if c.readBy.IsZero() || c.readBy.After(until.at) {
			if err := c.hurry(until); err != nil {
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

// hurry sets the read deadline. It returns errLeaving if drain or cut has set one before, which must stand.
func (c *connection) hurry(until deadline) error {
	c.readBy = until.at
	if err := c.conn.SetReadDeadline(until.at); err != nil {
		return err
	}
	select {
	case <-c.gone:
		return errLeaving
	default:
		return nil
	}
}

// frame reads the rest of a frame within FrameTime; before Hello, also within the handshake's time. Time that it waits for memory does not count
// against the client.
func (c *connection) frame(from *bufio.Reader, held *exchange.Hold, begun deadline) ([]byte, deadline, error) {
	until := begun
	c.began = time.Time{}
	if !holdsFrame(from) {
		limits := &c.server.limits
		c.began = time.Now()
		until = deadline{c.began.Add(limits.FrameTime), "frame_ms", limits.FrameTime}
		if !c.session.Greeted() && begun.at.Before(until.at) {
			until = begun
		}
		if err := c.hurry(until); err != nil {
			return nil, until, err
		}
	}
	if payload, err := c.pooledFrame(from, held); payload != nil || err != nil {
		return payload, until, err
	}
	payload, err := protocol.ReadFrameWithin(from, c.session.FrameLimit(), func(more int) error {
		if held.Try(more) {
			return nil
		}
		asked := time.Now()
		if !held.Wait(more, c.gone) {
			return errLeaving
		}
		until.at = until.at.Add(time.Since(asked))
		return c.hurry(until)
	})
	c.largest = max(c.largest, len(payload))
	return payload, until, err
}

// pooledFrame reads a large frame into a pooled buffer. It returns nil and consumes nothing if the
// frame must be read in steps. A client has to send a frame of at least half the size first, so
// that merely announcing large frames takes no memory from other clients.
func (c *connection) pooledFrame(from *bufio.Reader, held *exchange.Hold) ([]byte, error) {
	length, err := from.Peek(lengthBytes)
	if err == io.EOF {
		return nil, nil // ReadFrameWithin reports the truncated frame
	} else if err != nil {
		return nil, err
	}
	n := int64(binary.BigEndian.Uint32(length))
	if n < exchange.MinPooledFrame || n > int64(min(2*c.largest, c.session.FrameLimit())) {
		return nil, nil
	}
	payload := held.Frame(int(n))
	if payload == nil {
		return nil, nil
	}
	_, _ = from.Discard(lengthBytes) // they are buffered
	if _, err := io.ReadFull(from, payload); err == io.EOF {
		return nil, io.ErrUnexpectedEOF
	} else if err != nil {
		return nil, err
	}
	c.largest = max(c.largest, len(payload))
	return payload, nil
}

// lengthBytes is the size of the length that precedes a frame, in both protocols.
const lengthBytes = 4

// holdsFrame tells whether a whole frame is in the buffer, as most small ones are. Such a frame needs no deadline.
func holdsFrame(from *bufio.Reader) bool {
	there := from.Buffered()
	if there < lengthBytes {
		return false
	}
	length, err := from.Peek(lengthBytes)
	return err == nil && int64(binary.BigEndian.Uint32(length)) <= int64(there-lengthBytes)
}

// ends tells the client why its connection ends, if it has exceeded a limit.
func (c *connection) ends(err error, until deadline) error {
	select {
	case <-c.gone:
		return nil
	default:
	}
	switch {
	case errors.Is(err, protocol.ErrFrameTooLarge):
		c.warnOfForeign(err)
		return c.session.TooLarge(err, c.request(0))
	case errors.Is(err, os.ErrDeadlineExceeded):
		c.session.TimedOut(until.limit, until.after, c.request(0))
	}
	return ignoreEnd(err)
}

// unanswered tells whether the client waits for an answer.
func (c *connection) unanswered() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.requests > 0
}

// ignoreEnd returns nil for the usual end of a connection.
func ignoreEnd(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// room waits until another request may be read. It returns false if no more will be.
func (c *connection) room() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for !c.draining && !c.broken && (c.requests >= c.server.limits.InflightRequests || c.bytes >= c.server.limits.InflightBytes) {
		c.changed.Wait()
	}
	return !c.draining && !c.broken
}

// linger gives the client time to read the last replies. Closing a socket with unread requests in it resets the connection, and the reset can
// overtake those replies.
func linger(conn net.Conn, most time.Duration) {
	half, ok := conn.(interface{ CloseWrite() error })
	if !ok || half.CloseWrite() != nil {
		return
	}
	if conn.SetReadDeadline(time.Now().Add(most)) == nil {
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

// drain ends the connection once the requests that were read are answered.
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

// cut ends the connection at once, without answers.
func (c *connection) cut() {
	c.change(func() { c.broken = true })
	c.conn.Close()
}
