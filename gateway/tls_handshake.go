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
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/sizing"
)

// tlsFirstByte is the first byte of every TLS handshake. No frame of either protocol begins with
// it: it would be at least 352 MiB long.
const tlsFirstByte = 22

// errPlain closes a plaintext connection to a listener that requires TLS.
var errPlain = errors.New("gateway: client connected without TLS")

// handshakeSlots bounds how many TLS handshakes use the CPU at the same time, so that half of the
// CPUs, and at least one, are left for connected clients. A handshake gives up its slot while it
// waits for its client.
type handshakeSlots chan struct{}

func newHandshakeSlots() handshakeSlots {
	return make(handshakeSlots, sizing.ForThreads(runtime.GOMAXPROCS(0)).Logins)
}

func (t handshakeSlots) take()     { t <- struct{}{} }
func (t handshakeSlots) giveBack() { <-t }

// negotiateTLS starts TLS if the client's first byte asks for it, and returns the reader for
// requests. If that is nil the connection ends, without an error if the client has closed it.
func (c *connection) negotiateTLS() (*bufio.Reader, error) {
	from := bufio.NewReaderSize(c.conn, c.readBuffer)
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
			return nil, c.handleReadError(err, until)
		}
		return nil, ignoreEnd(err) // a TLS client would not understand a response
	}
	first, err := from.Peek(1)
	switch {
	case err != nil:
		return nil, err
	case first[0] == tlsFirstByte:
	case c.port.Plain:
		c.warnPlaintext()
		return from, c.queueForLogin(from)
	default:
		c.rejectPlaintext()
		return nil, errPlain
	}
	if err := c.queueForLogin(from); err != nil {
		return nil, err
	}
	until = deadline{time.Now().Add(limits.HandshakeTime), "handshake_ms", limits.HandshakeTime}
	if err := errors.Join(c.setReadDeadline(until), c.conn.SetWriteDeadline(until.at)); err != nil {
		return nil, err
	}
	if c.secure, err = serverHandshake(c.conn, from, c.tlsConfig(), c.port.handshakes); err != nil {
		c.server.logins.recordFailure(c.address)
		c.server.warnHandshakeFailed(c.conn, err)
		return nil, fmt.Errorf("TLS handshake: %w", err)
	}
	c.secure.records.writeTo((*socketWriter)(c))
	c.begin()
	return bufio.NewReaderSize(c.secure, c.readBuffer), nil
}

// warnPlaintext logs clients on other machines that could use TLS and do not.
func (c *connection) warnPlaintext() {
	if ip := net.ParseIP(c.address); ip == nil || ip.IsLoopback() {
		return
	}
	c.server.warnRateLimited("plain", func(clients int) {
		c.server.log.Warn("remote client connected without TLS: its traffic can be read and modified in transit",
			"client", c.conn.RemoteAddr().String(), "listener", c.conn.LocalAddr().String(), "clients", clients,
			"next", "enable TLS in all clients (this listener already accepts it), "+
				"then restart the broker without --insecure")
	})
}

// rejectPlaintext responds that this listener requires TLS, if the protocol can express that.
func (c *connection) rejectPlaintext() {
	c.server.warnRateLimited("no TLS", func(clients int) {
		c.server.log.Warn("plaintext connection rejected: this listener requires TLS",
			"client", c.conn.RemoteAddr().String(), "listener", c.conn.LocalAddr().String(), "clients", clients,
			"next", "enable TLS in the client (Kafka clients: security.protocol=SASL_SSL)")
	})
	if last := c.port.protocol.NeedsTLS(); last != nil {
		c.countRequest(0)
		c.queue(exchange.Reply{Encode: func() (protocol.Frame, []protocol.Code) { return last, nil }})
	}
}

// warnHandshakeFailed logs why a handshake failed. It ignores clients that have closed the connection, which may only have tested the port.
func (s *Server) warnHandshakeFailed(client net.Conn, err error) {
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
	s.warnRateLimited("TLS handshake", func(clients int) {
		s.log.Warn("client TLS handshake failed", "client", client.RemoteAddr().String(),
			"listener", client.LocalAddr().String(), "clients", clients, "error", err, "next", next)
	})
}
