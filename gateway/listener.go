package gateway

import (
	"crypto/tls"
	"net"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
)

// Listener is where clients come in, and what holds for them there.
type Listener struct {
	net.Listener
	// Language is what they speak; nil: the gateway's own.
	Language exchange.Protocol
	// Meters are told what they do, beside the server's.
	Meters []Meter
	// Policy is what they are asked for, and may do; nil: nobody need log in.
	Policy *access.Policy
	Encryption
}

// Encryption is whether connections of a listener are encrypted. Its zero value is that none is.
type Encryption struct {
	// TLS encrypts; nil: nothing does. Each handshake asks it anew, so that its functions can change certificates while clients are connected.
	TLS *tls.Config
	// Plain takes connections that are not encrypted beside those that are: the first byte tells.
	Plain bool
}

// port is what a connection knows of the listener that it came from.
type port struct {
	Encryption
	language exchange.Protocol
	policy   *access.Policy
	meter    Meter
	turns    turns // of handshakes
}

// portOf returns what connections of a listener are to know.
func (s *Server) portOf(l Listener) *port {
	p := &port{Encryption: l.Encryption, language: l.Language, policy: l.Policy, meter: s.meter, turns: s.handshakes}
	if p.language == nil {
		p.language = own{s.limits}
	}
	if p.policy == nil {
		p.policy = &access.Policy{Open: true}
	}
	if len(l.Meters) > 0 {
		p.meter = append(meters{s.meter}, l.Meters...)
	}
	return p
}
