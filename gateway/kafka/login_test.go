package kafka

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// guarded starts a session on a TLS listener that requires a login. ann's password is "right".
func guarded(t testing.TB) (s *Session, roundTrip func(kmsg.Request) (protocol.Frame, error)) {
	b := newACLBroker(t)
	c := catalog.Credential{Mechanism: catalog.ScramSHA512, Salt: []byte("salt of sixteen."), Iterations: catalog.MinIterations}
	c.StoredKey, c.ServerKey = access.Keys(c.Mechanism, access.SaltedPassword(c.Mechanism, "right", c.Salt, c.Iterations))
	b.state.Security.Users = b.state.Security.Users.With("ann", &catalog.User{Name: "ann", Since: 3, Credentials: []catalog.Credential{c}})
	s, shared, frames := newTestSession(b)
	s.cfg.Identity = (&access.Policy{}).Begin(access.Peer{Encrypted: true})
	take := func(payload []byte) (protocol.Frame, error) {
		_, err := s.Take(payload, shared.Bytes.Hold(), time.Time{})
		return (*frames)[len(*frames)-1], err
	}
	return s, func(r kmsg.Request) (protocol.Frame, error) {
		if bare, ok := r.(*kmsg.SASLAuthenticateRequest); ok && s.login.bare {
			return take(bare.SASLAuthBytes)
		}
		return take(kmsg.NewRequestFormatter().AppendRequest(nil, r, 7)[4:])
	}
}

func TestLoginComesFirst(t *testing.T) {
	for version := range int16(2) {
		s, roundTrip := guarded(t)
		if f, err := roundTrip(kmsg.NewPtrApiVersionsRequest()); err != nil || f.Len() == 0 {
			t.Errorf("ApiVersions before the login: %v", err)
		}
		if f, err := roundTrip(kmsg.NewPtrMetadataRequest()); !errors.Is(err, errLoginRequired) || f.Len() > 0 || s.Greeted() || s.FrameLimit() > protocol.HelloFrameBytes {
			t.Errorf("Metadata before the login: %v, greeted %v, frames of %d bytes", err, s.Greeted(), s.FrameLimit())
		}
		if _, err := roundTrip(&kmsg.SASLHandshakeRequest{Version: version, Mechanism: "GSSAPI"}); err != nil || s.login.mechanism != "" {
			t.Errorf("a mechanism that is not taken: %v, begun %q", err, s.login.mechanism)
		}
		if _, err := roundTrip(&kmsg.SASLHandshakeRequest{Version: version, Mechanism: "PLAIN"}); err != nil || s.login.bare != (version == 0) {
			t.Errorf("SaslHandshake: %v", err)
		}
		if f, err := roundTrip(&kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte("\x00ann\x00right")}); err != nil || f.Len() == 0 || !s.Greeted() || s.login.bare {
			t.Errorf("the login: %v, greeted %v", err, s.Greeted())
		}
		if _, err := roundTrip(kmsg.NewPtrMetadataRequest()); err != nil || s.FrameLimit() <= protocol.HelloFrameBytes {
			t.Errorf("Metadata after the login: %v", err)
		}
	}
}

// A failed login closes the connection after a delay, and with an error response if the handshake's
// version has one.
func TestFailedLoginEndsTheConnection(t *testing.T) {
	for version := range int16(2) {
		s, roundTrip := guarded(t)
		var last exchange.Reply
		send := s.order.send
		s.order.send = func(r exchange.Reply) { last = r; send(r) }
		if _, err := roundTrip(&kmsg.SASLHandshakeRequest{Version: version, Mechanism: "PLAIN"}); err != nil {
			t.Fatal(err)
		}
		f, err := roundTrip(&kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte("\x00ann\x00wrong")})
		if err == nil || (f.Len() > 0) != (version == 1) || last.Wait != 100*time.Millisecond || s.Greeted() {
			t.Errorf("version %d: %v, an answer of %d bytes after %v", version, err, f.Len(), last.Wait)
		}
	}
}
