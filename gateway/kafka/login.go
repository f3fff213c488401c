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

// The codes of Kafka's errors that logins meet.
const (
	codeUnsupportedMechanism int16 = 33
	codeIllegalLogin         int16 = 34
	codeLoginFailed          int16 = 58
)

// What ends the connection of a client that has not logged in where that is asked for: Kafka has no word for it.
var errLoginRequired = errors.New(
	"kafka: the listener requires a login; set sasl.mechanism, a user name and a password in the client")

// login is how far a client's login has come. Only Take touches it.
type login struct {
	begun     bool // the client had logged in, or needed not
	mechanism string
	// bare has the client's next frames be the messages of its mechanism, without a header: so it goes on after version 0 of SaslHandshake.
	bare bool
}

// admitted tells whether the client may ask for anything but a login.
func (s *Session) admitted() bool {
	return s.terms.Identity.Admitted(s.terms.Broker.Catalog().Security)
}

// Greeted is true once the client has logged in, or need not: Kafka's language has no other greeting, and some clients open connections well
// before they need them.
func (s *Session) Greeted() bool {
	s.login.begun = s.login.begun || s.admitted()
	return s.login.begun
}

var saslHandshakeAPI = api{
	key: keySaslHandshake, name: "SaslHandshake", minVersion: 0, maxVersion: 1, flexible: 2,
	shape: []field{text},
	needs: access.Needs{Anyone: true}, beforeLogin: true,
	ordering: exclusive,
	serve:    by((*Session).saslHandshake),
}

// saslHandshake has a client choose a mechanism.
func (s *Session) saslHandshake(c *call, r *kmsg.SASLHandshakeRequest) {
	answer := r.ResponseKind().(*kmsg.SASLHandshakeResponse)
	answer.SupportedMechanisms = s.terms.Identity.Mechanisms()
	if !slices.Contains(answer.SupportedMechanisms, r.Mechanism) {
		answer.ErrorCode = codeUnsupportedMechanism
		c.reply(answer)
		return
	}
	s.login.mechanism, s.login.bare = r.Mechanism, r.Version == 0
	c.reply(answer)
}

var saslAuthenticateAPI = api{
	key: keySaslAuthenticate, name: "SaslAuthenticate", minVersion: 0, maxVersion: 2, flexible: 2,
	shape: []field{blob},
	needs: access.Needs{Anyone: true}, beforeLogin: true,
	ordering: exclusive,
	serve:    by((*Session).saslAuthenticate),
}

// saslAuthenticate takes one message of a login. The connection ends with a login that fails.
func (s *Session) saslAuthenticate(c *call, r *kmsg.SASLAuthenticateRequest) {
	answer := r.ResponseKind().(*kmsg.SASLAuthenticateResponse)
	refuse := func(code int16, sentence string) {
		answer.ErrorCode, answer.ErrorMessage = code, &sentence
		c.errors = append(c.errors, protocol.CodeLoginFailed)
		c.reply(answer)
	}
	if s.login.mechanism == "" {
		refuse(codeIllegalLogin, "SaslHandshake must be sent before SaslAuthenticate")
		return
	}
	said, done, err := s.logIn(c, r.SASLAuthBytes)
	if err != nil {
		c.ends = err
		refuse(codeLoginFailed, err.Error())
		return
	}
	answer.SASLAuthBytes = said
	if done {
		s.login.mechanism = "" // another login begins with a handshake
	}
	c.reply(answer)
}

func (s *Session) logIn(c *call, message []byte) (said []byte, done bool, err error) {
	answer, failure := s.terms.Identity.Login(s.terms.Broker.Catalog().Security, s.terms.Broker.Now().Elapsed, s.login.mechanism, message)
	if failure != nil {
		c.late = failure.Wait
		return nil, false, failure
	}
	return append([]byte{}, answer.Data...), answer.Done, nil
}

// takeBare takes a message of a login that came without a header. A failure has no words there: the connection just ends, late.
func (s *Session) takeBare(message []byte, held *exchange.Hold, arrived time.Time) (reserved int, err error) {
	c := &call{session: s, hold: held, reserved: len(message), arrived: arrived, api: s.lookUp(keySaslAuthenticate)}
	s.order.next(&c.turn)
	said, done, err := s.logIn(c, message)
	if err != nil {
		c.silence()
		return c.reserved, fmt.Errorf("login: %w", err)
	}
	s.login.bare = !done
	c.send(func() protocol.Frame {
		return protocol.Frame{append(binary.BigEndian.AppendUint32(nil, uint32(len(said))), said...)}
	})
	return c.reserved, nil
}
