package kafka

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// Kafka's error codes for logins.
const (
	codeUnsupportedMechanism int16 = 33
	codeIllegalLogin         int16 = 34
	codeLoginFailed          int16 = 58
)

// errLoginRequired closes the connection of a client that has skipped a required login. Kafka has
// no error code for that.
var errLoginRequired = errors.New(
	"kafka: the listener requires a login; set sasl.mechanism, a user name and a password in the client")

// login is the state of a client's login. Only Take touches it.
type login struct {
	complete  bool // the client has logged in, or did not need to
	mechanism string
	// bare is set after version 0 of SaslHandshake: the next frames are raw SASL messages without a
	// header.
	bare bool
}

// admitted reports whether the client may send requests other than those for logging in.
func (s *Session) admitted() bool {
	return s.cfg.Identity.Admitted(s.cfg.Broker.Catalog().Security)
}

// checkSession returns the error that closes the connection if the client's session has ended. As in
// Kafka (KIP-368), the client may still log in again, and an idle connection stays open.
func (s *Session) checkSession(c *call) error {
	if c.api.beforeLogin || !s.cfg.Identity.HasCredential() {
		return nil
	}
	return s.cfg.Identity.CheckSession(s.cfg.Broker.Catalog().Security, s.cfg.Broker.Now().Elapsed)
}

// loginFrameBytes returns the max size of a request before the login.
func (s *Session) loginFrameBytes() int {
	if s.login.mechanism == "" {
		return protocol.HelloFrameBytes
	}
	return s.cfg.Identity.LoginFrameBytes(s.cfg.Broker.Catalog().Security, protocol.HelloFrameBytes)
}

// Greeted reports whether the client has logged in, or need not. Kafka has no other handshake, and
// some clients open connections long before they use them.
func (s *Session) Greeted() bool {
	s.login.complete = s.login.complete || s.admitted()
	return s.login.complete
}

var saslHandshakeAPI = api{
	key: keySaslHandshake, name: "SaslHandshake", minVersion: 0, maxVersion: 1, flexible: 2,
	shape: []field{text},
	needs: access.Needs{Anyone: true}, beforeLogin: true,
	ordering: exclusive,
	serve:    by((*Session).saslHandshake),
}

// saslHandshake selects the SASL mechanism.
func (s *Session) saslHandshake(c *call, r *kmsg.SASLHandshakeRequest) {
	resp := r.ResponseKind().(*kmsg.SASLHandshakeResponse)
	resp.SupportedMechanisms = s.cfg.Identity.OfferedMechanisms(s.cfg.Broker.Catalog().Security)
	if !slices.Contains(resp.SupportedMechanisms, r.Mechanism) {
		resp.ErrorCode = codeUnsupportedMechanism
		c.reply(resp)
		return
	}
	s.login.mechanism, s.login.bare = r.Mechanism, r.Version == 0
	c.reply(resp)
}

var saslAuthenticateAPI = api{
	key: keySaslAuthenticate, name: "SaslAuthenticate", minVersion: 0, maxVersion: 2, flexible: 2,
	shape: []field{blob},
	needs: access.Needs{Anyone: true}, beforeLogin: true,
	ordering: exclusive,
	serve:    by((*Session).saslAuthenticate),
}

// saslAuthenticate handles one message of a login. A failed login closes the connection.
func (s *Session) saslAuthenticate(c *call, r *kmsg.SASLAuthenticateRequest) {
	resp := r.ResponseKind().(*kmsg.SASLAuthenticateResponse)
	reject := func(code int16, message string) {
		resp.ErrorCode, resp.ErrorMessage = code, errorMessage(message)
		c.errors = append(c.errors, protocol.CodeLoginFailed)
		c.reply(resp)
	}
	if s.login.mechanism == "" {
		reject(codeIllegalLogin, "SaslHandshake must be sent before SaslAuthenticate")
		return
	}
	answer, failure := s.logIn(c, r.SASLAuthBytes)
	if failure != nil {
		c.closeErr = failure
		if failure.Temporary { // clients treat every error code as final, but retry after a disconnect
			s.trackDisconnect(c.api, failure)
			c.omitResponse()
		} else {
			reject(codeLoginFailed, failure.Error())
		}
		return
	}
	resp.SASLAuthBytes, resp.SessionLifetimeMillis = append([]byte{}, answer.Data...), answer.Lifetime.Milliseconds()
	if answer.Done {
		s.login.mechanism = "" // another login begins with a handshake
	}
	c.reply(resp)
}

func (s *Session) logIn(c *call, message []byte) (access.Answer, *access.Failure) {
	resp, failure := s.cfg.Identity.Login(s.cfg.Broker.Catalog().Security, s.cfg.Broker.Now().Elapsed, s.login.mechanism, message)
	c.delay = resp.Wait
	if failure != nil {
		c.delay = failure.Wait
	}
	return resp, failure
}

// takeBare handles a raw SASL message. That form cannot carry an error, so a failure closes the
// connection after the delay.
func (s *Session) takeBare(message []byte, held *exchange.Hold, arrived time.Time) (reserved int, err error) {
	c := &call{session: s, hold: held, reserved: len(message), arrived: arrived, api: s.lookUp(keySaslAuthenticate)}
	s.order.next(&c.turn)
	answer, failure := s.logIn(c, message)
	if failure != nil {
		s.trackDisconnect(c.api, failure)
		c.omitResponse()
		return c.reserved, fmt.Errorf("login: %w", failure)
	}
	s.login.bare = !answer.Done
	c.send(func() protocol.Frame {
		return protocol.Frame{append(binary.BigEndian.AppendUint32(nil, uint32(len(answer.Data))), answer.Data...)}
	})
	return c.reserved, nil
}
