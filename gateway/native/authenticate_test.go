package native

import (
	"errors"
	"strings"
	"testing"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// addUser creates the user ann with the password "right". It may be called again after she was
// deleted.
func addUser(t testing.TB, b *fakeBroker) {
	c := catalog.Credential{Mechanism: catalog.ScramSHA256, Salt: []byte("salt of sixteen."), Iterations: catalog.MinIterations}
	c.StoredKey, c.ServerKey = access.Keys(c.Mechanism, access.SaltedPassword(c.Mechanism, "right", c.Salt, c.Iterations))
	b.apply(catalog.Raise{Level: catalog.NewestLevel})
	if r := b.apply(catalog.PutCredentials{User: "ann", Credentials: []catalog.Credential{c}}); r.Err != nil {
		t.Fatal(r.Err)
	}
}

func plainLogin(password string) *protocol.AuthenticateRequest {
	return &protocol.AuthenticateRequest{Mechanism: "PLAIN", Data: []byte("\x00ann\x00" + password)}
}

// newClientNeedingLogin returns a client of a listener that requires a login.
func newClientNeedingLogin(t testing.TB, b exchange.Broker) *sessionClient {
	c := newClientWithoutHello(t, b, exchange.Limits{})
	c.session.identity = (&access.Policy{}).Begin(access.Peer{Encrypted: true})
	return c
}

func TestLoginComesFirst(t *testing.T) {
	b := newFakeBroker(t, topic("orders", 1))
	addUser(t, b)
	b.apply(catalog.PutRules{Rules: []catalog.Rule{permission{catalog.OperationRead, catalog.ResourceTopic}.rule()}})
	c := newClientNeedingLogin(t, b)
	describe := &protocol.MetadataRequest{Topics: []string{"orders"}}
	for _, m := range []protocol.Message{&protocol.HelloRequest{}, &protocol.PingRequest{}} {
		if a := c.roundTrip(m); a.err != nil {
			t.Errorf("%v before the login: %v", m.API(), a.err)
		}
	}
	if a := c.roundTrip(describe); codeOf(a.err) != protocol.CodeLoginRequired || c.session.Greeted() || c.session.FrameLimit() != protocol.HelloFrameBytes {
		t.Errorf("before the login: %v, greeted %v, frames of %d bytes", a.err, c.session.Greeted(), c.session.FrameLimit())
	}
	if a := as[*protocol.AuthenticateResponse](t, c.roundTrip(plainLogin("right"))); !a.Done || a.LifetimeMillis != 0 {
		t.Errorf("the login is answered with %+v", a)
	}
	if e := errorIn(c.roundTrip(describe)); e != nil || !c.session.Greeted() || c.session.FrameLimit() != (exchange.Limits{}).WithDefaults().FrameBytes {
		t.Errorf("after the login: %v, greeted %v, frames of %d bytes", e, c.session.Greeted(), c.session.FrameLimit())
	}
	wantEnded := func(request uint64, when string) {
		t.Helper()
		n := correlation(request, describe.API())
		_, err := c.session.Receive(protocol.EncodeRequest(n, describe).Payload())
		if a := c.must(n); !errors.Is(err, access.ErrSessionExpired) || codeOf(a.err) != protocol.CodeLoginRequired || !strings.Contains(a.err.Message, "deleted") {
			t.Errorf("%s: %v, and the connection ends with %v", when, a.err, err)
		}
	}
	b.apply(catalog.DeleteCredentials{User: "ann"})
	wantEnded(1000, "after the user was deleted")
	addUser(t, b)
	wantEnded(1001, "after the name was given to another user")
	if a := c.roundTrip(plainLogin("right")); a.err != nil {
		t.Errorf("a second login: %v", a.err)
	}
	if e := errorIn(c.roundTrip(describe)); e != nil {
		t.Errorf("after the second login: %v", e)
	}
}

// A parked fetch returns no records if its client's ACL or user was deleted during the wait.
func TestRulesEndParkedFetches(t *testing.T) {
	rule := permission{catalog.OperationRead, catalog.ResourceTopic}.rule()
	for name, change := range map[string]catalog.Command{
		"the rule is deleted": catalog.DeleteRules{Rules: []catalog.Rule{rule}}, "the user is deleted": catalog.DeleteCredentials{User: "ann"}, "nothing changes": nil,
	} {
		b := newFakeBroker(t, topic("orders", 1))
		addUser(t, b)
		b.apply(catalog.PutRules{Rules: []catalog.Rule{rule}})
		c := newClientNeedingLogin(t, b)
		c.roundTrip(&protocol.HelloRequest{})
		c.roundTrip(plainLogin("right"))
		r := fetchOf("orders", 0, 0)
		r.WaitMillis, r.MinBytes = 10_000, 1
		n := c.send(r)
		c.pending(n)
		if change != nil {
			if r := b.apply(change); r.Err != nil {
				t.Fatal(r.Err)
			}
		}
		if e := errorIn(newSessionClient(t, b, exchange.Limits{}).roundTrip(produceTo("orders", 0, batchOf(t, "v", 1, testStart)))); e != nil {
			t.Fatal(e)
		}
		p := fetched(t, c.must(n))[0]
		if allowed := change == nil; allowed != (p.Err == nil) || allowed != (len(p.Batches) > 0) || !allowed && (p.Err.Code != protocol.CodeNotAuthorized || p.HighWatermark >= 0) {
			t.Errorf("%s: told %v and %d batches, up to %d", name, p.Err, len(p.Batches), p.HighWatermark)
		}
	}
}
