package gateway

import (
	"crypto/tls"
	"net"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
)

// Listener is a net.Listener with the protocol and security settings for its clients.
type Listener struct {
	net.Listener
	// Language is the protocol that clients speak. It must not be nil.
	Language exchange.Protocol
	// Meters count this listener's traffic, in addition to the server's meter.
	Meters []Meter
	// Policy governs logins and permissions. If it is nil, no login is required.
	Policy *access.Policy
	Encryption
	// Spare is by how many connections this listener may exceed the server's limits, as far as the
	// clients of other listeners have used them.
	Spare int
}

// Encryption holds a listener's TLS settings. The zero value means plaintext.
type Encryption struct {
	// TLS is the configuration, or nil for plaintext. Each handshake consults it, so its callbacks
	// can change certificates while clients are connected.
	TLS *tls.Config
	// Plain also accepts plaintext connections. The first byte distinguishes them from TLS.
	Plain bool
}

// port holds the settings of the listener that accepted a connection.
type port struct {
	Encryption
	protocol   exchange.Protocol
	policy     *access.Policy
	meter      Meter
	handshakes handshakeSlots // shared by all listeners
	spare      int            // Listener.Spare
	open       int            // connections; Server.mu guards it
}

// portOf returns a listener's settings, with defaults applied.
func (s *Server) portOf(l Listener) *port {
	p := &port{Encryption: l.Encryption, protocol: l.Language, policy: l.Policy, meter: s.meter, handshakes: s.handshakes}
	p.spare = l.Spare
	if p.policy == nil {
		p.policy = &access.Policy{Open: true}
	}
	if len(l.Meters) > 0 {
		p.meter = append(meters{s.meter}, l.Meters...)
	}
	return p
}
