package remote

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"
)

// secureConn is a connection on which the hellos can be exchanged, with what is known about its peer.
type secureConn struct {
	io.ReadWriter // TLS, or the socket itself on plain links
	socket        *socket
	chain         []*x509.Certificate // verified; empty on plain links
	began         time.Time           // when chain was verified
}

// checkIdentity returns errImpostor if the certificate names a different broker than the peer
// claims to be.
func (c *secureConn) checkIdentity(i Identity) error {
	if len(c.chain) == 0 {
		return nil
	}
	cluster, node, named := namedBy(c.chain[0])
	if named && (cluster != i.Cluster || node != i.Node) {
		return fmt.Errorf("the peer claims to be broker %v of cluster %v, but its certificate is for broker %v of "+
			"cluster %v: %w", i.Node, i.Cluster, node, cluster, errImpostor)
	}
	return nil
}

// secure performs the TLS handshake of an encrypted link. side is tls.Client or tls.Server.
func (k *keyring) secure(s *socket, side func(net.Conn, *tls.Config) *tls.Conn, config *tls.Config) (*secureConn, error) {
	if !k.secured() {
		return &secureConn{ReadWriter: s, socket: s}, nil
	}
	conn := side(s, config)
	if err := conn.Handshake(); err != nil {
		return nil, err
	}
	return &secureConn{ReadWriter: conn, socket: s, chain: conn.ConnectionState().PeerCertificates, began: k.now()}, nil
}

// secureAccepted is secure for a connection that a peer has dialed. If that offers only other protocols, it returns
// errVersion for a broker and otherwise errHandshake. Package tls tells the peer, but has no type for the error.
func (k *keyring) secureAccepted(s *socket) (*secureConn, error) {
	var offered []string
	config := k.serverTLS()
	config.GetConfigForClient = func(h *tls.ClientHelloInfo) (*tls.Config, error) {
		if offered = h.SupportedProtos; len(offered) == 0 {
			return nil, fmt.Errorf("the remote process is not a Troupe broker: %w", errHandshake)
		}
		return nil, nil
	}
	conn, err := k.secure(s, tls.Server, config)
	switch shown := offered[:min(len(offered), 4)]; {
	case len(offered) == 0 || slices.Contains(offered, protocolName):
		return conn, err
	case offeredByBroker(offered):
		return nil, fmt.Errorf("the peer offers the protocols %.20q, but this broker supports only %q: %w",
			shown, protocolName, errVersion)
	default:
		return nil, fmt.Errorf("the remote process offers the protocols %.20q, and is not a Troupe broker: %w",
			shown, errHandshake)
	}
}

// offeredByBroker reports whether a broker of some version offers these protocols. One before version 3 offers
// h2 alone, whereas browsers and curl add http/1.1.
func offeredByBroker(protocols []string) bool {
	return slices.Equal(protocols, []string{"h2"}) ||
		slices.ContainsFunc(protocols, func(p string) bool { return strings.HasPrefix(p, "troupe/") })
}

// noProtocol is the alert no_application_protocol (RFC 7301).
const noProtocol = tls.AlertError(120)

// classifyConnError wraps the error of a connection or its handshake in one that nextSteps knows.
func classifyConnError(err error) error {
	for _, s := range nextSteps {
		if errors.Is(err, s.err) {
			return markDates(err)
		}
	}
	op, network := errors.AsType[*net.OpError](err)
	alert := network && op.Op == "remote error" // how package tls wraps an alert from the other side
	_, plain := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case plain:
		return fmt.Errorf("%w: %w", errPlain, err)
	case alert && op.Err.Error() == noProtocol.Error():
		return fmt.Errorf("the peer does not support the peer protocol %q: %w", protocolName, errVersion)
	case alert: // TLS 1.3 reports this after the dialer's handshake has succeeded
		return fmt.Errorf("%w: %w", errOwnCertificate, err)
	case errors.Is(err, os.ErrDeadlineExceeded), network && op.Op == "dial" && op.Timeout():
		return fmt.Errorf("%w: %w", errTimeout, err)
	case network, errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("%w: %w", errBroken, err)
	}
	return fmt.Errorf("%w: %w", errHandshake, err)
}
