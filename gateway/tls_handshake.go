package gateway

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"strings"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/protocol"
)

// firstOfTLS is the first byte of every TLS handshake. No frame of either language begins with it: it would have 352 MiB.
const firstOfTLS = 22

// errPlain ends a connection that is not encrypted where all must be.
var errPlain = errors.New("gateway: client connected without TLS")

// turns bounds how many handshakes compute at the same time, so that half of the processors, and one at least, are left for clients that are served.
// A handshake that waits for its client gives up its turn.
type turns chan struct{}

// newTurns counts a quarter of the threads that run goroutines, because a broker may have two for each processor.
func newTurns() turns { return make(turns, max(1, runtime.GOMAXPROCS(0)/4)) }

func (t turns) take()     { t <- struct{}{} }
func (t turns) giveBack() { <-t }

// enter starts TLS if the client's first byte asks for it. It returns the reader for requests. If that is nil the connection ends, without an error
// if the client has closed it.
func (c *connection) enter() (*bufio.Reader, error) {
	from := bufio.NewReaderSize(c.conn, readBuffer)
	if c.port.TLS == nil {
		return from, nil
	}
	limits := &c.server.limits
	until := deadline{c.accepted.Add(limits.HandshakeTime), "handshake_ms", limits.HandshakeTime}
	if c.port.Plain && c.session.Greeted() {
		until = deadline{c.accepted.Add(limits.IdleTime), "idle_ms", limits.IdleTime}
	}
	if err := c.await(from, until); err != nil {
		if c.port.Plain {
			return nil, c.ends(err, until)
		}
		return nil, ignoreEnd(err) // a client that speaks TLS would not understand an answer
	}
	first, err := from.Peek(1)
	switch {
	case err != nil:
		return nil, err
	case first[0] == firstOfTLS:
	case c.port.Plain:
		c.warnOfPlain()
		return from, c.queueForLogin(from)
	default:
		c.refusePlain()
		return nil, errPlain
	}
	if err := c.queueForLogin(from); err != nil {
		return nil, err
	}
	until = deadline{time.Now().Add(limits.HandshakeTime), "handshake_ms", limits.HandshakeTime}
	if err := errors.Join(c.hurry(until), c.conn.SetWriteDeadline(until.at)); err != nil {
		return nil, err
	}
	if c.secure, err = encrypt(c.conn, from, c.tlsConfig(), c.port.turns); err != nil {
		c.server.logins.fails(c.address)
		c.server.warnOfHandshake(c.conn, err)
		return nil, fmt.Errorf("TLS handshake: %w", err)
	}
	c.secure.records.writeTo((*socketWriter)(c))
	c.begin()
	return bufio.NewReaderSize(c.secure, readBuffer), nil
}

// warnOfPlain logs clients on other machines that could use TLS and do not.
func (c *connection) warnOfPlain() {
	if ip := net.ParseIP(c.address); ip == nil || ip.IsLoopback() {
		return
	}
	c.server.warnOf("plain", func(clients int) {
		c.server.log.Warn("remote client connected without TLS: its traffic can be read and modified in transit",
			"client", c.conn.RemoteAddr().String(), "listener", c.conn.LocalAddr().String(), "clients", clients,
			"next", "enable TLS in all clients (this listener already accepts it), "+
				"then restart the broker without --insecure")
	})
}

// refusePlain tells a client that this listener demands TLS, if its language can express that.
func (c *connection) refusePlain() {
	c.server.warnOf("no TLS", func(clients int) {
		c.server.log.Warn("plaintext connection rejected: this listener requires TLS",
			"client", c.conn.RemoteAddr().String(), "listener", c.conn.LocalAddr().String(), "clients", clients,
			"next", "enable TLS in the client (Kafka clients: security.protocol=SASL_SSL)")
	})
	if last := c.port.language.NeedsTLS(); last != nil {
		c.request(0)
		c.queue(Reply{Encode: func() (protocol.Frame, []protocol.Code) { return last, nil }})
	}
}

// warnOfHandshake logs why a handshake failed. It ignores clients that have closed the connection, which may only have tested the port.
func (s *Server) warnOfHandshake(client net.Conn, err error) {
	var failed *net.OpError
	next := "check the client's log for details"
	switch {
	case ignoreEnd(err) == nil, errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, os.ErrDeadlineExceeded), errors.As(err, &failed) && (failed.Op == "read" || failed.Op == "write"):
		return
	case errors.As(err, new(*access.Revoked)):
		return // already in the audit log
	case strings.Contains(err.Error(), "remote error: tls: "): // an alert with the client's reason
		next = "make the client trust the CA that signed this broker's certificate (`troupe cert authority` " +
			"prints the cluster's CA certificate) and connect to a host name listed in the certificate"
	case errors.As(err, new(*tls.CertificateVerificationError)):
		next = "give the client a certificate signed by a CA that this broker trusts"
	}
	s.warnOf("TLS handshake", func(clients int) {
		s.log.Warn("client TLS handshake failed", "client", client.RemoteAddr().String(),
			"listener", client.LocalAddr().String(), "clients", clients, "error", err, "next", next)
	})
}
