package gateway

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/native"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// at is a connection from an address.
type at struct {
	net.Conn
	address string
}

func (a at) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(a.address), Port: 4711} }

// loginServer starts a server that requires a login. ann's password is "right".
func loginServer(t *testing.T) *secured {
	b := newFakeBroker(t)
	addUser(t, b)
	s := secure(t, b, Limits{}, true, native.Protocol{})
	s.from.policy = &access.Policy{}
	return s
}

// at connects from an address, without TLS.
func (s *secured) at(address string) *wireClient {
	client, server := net.Pipe()
	s.t.Cleanup(func() { client.Close() })
	s.take(at{server, address}, s.from)
	return &wireClient{t: s.t, conn: client}
}

// fail makes a failed login.
func (l *wireClient) fail() {
	l.t.Helper()
	l.hello().send(plainLogin("right")) // but the connection is not encrypted
	if _, a := l.receive(); codeOf(a.err) != protocol.CodeLoginFailed {
		l.t.Errorf("told %v", a.err)
	}
}

// After a failed login, an address gets a burst of logins and then a fixed rate. All succeed, and
// other addresses are not delayed.
func TestLoginsBeginAtARateWhereSomeFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := loginServer(t)
		s.at("10.0.0.9").fail()
		const clients = 500
		var mu sync.Mutex
		var took []time.Duration
		var all sync.WaitGroup
		began := time.Now()
		for range clients {
			l := s.at("10.0.0.9")
			all.Go(func() {
				l.hello()
				mu.Lock()
				took = append(took, time.Since(began))
				mu.Unlock()
			})
		}
		synctest.Wait()
		s.at("10.0.0.8").hello()
		if other := time.Since(began); other != 0 {
			t.Errorf("a client of another address waits %v", other)
		}
		all.Wait()
		slices.Sort(took)
		for n, got := range took {
			if want := time.Duration(max(0, n+1-loginBurst)) * loginInterval; got < want || got > want+2*time.Millisecond {
				t.Fatalf("login %d begins after %v, want %v", n+1, got, want)
			}
		}
	})
}

// Successful logins delay no others: hundreds of clients behind one address reconnect at once,
// although one has a wrong password.
func TestRightLoginsGiveTheirPlaceBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := loginServer(t)
		s.plain().fail()
		began := time.Now()
		for range 2 * loginBurst {
			l := s.dial().hello()
			l.send(plainLogin("right"))
			if _, a := l.receive(); a.err != nil {
				t.Fatal(a.err)
			}
		}
		if took := time.Since(began); took != 0 {
			t.Errorf("right logins wait %v", took)
		}
	})
}

// crowd makes many clients of one address wait for their login.
func (s *secured) crowd(address string) (waiting []*wireClient) {
	for range 20 * loginBurst {
		l := s.at(address)
		l.sendHello()
		waiting = append(waiting, l)
	}
	synctest.Wait()
	return waiting
}

// The newest login goes before hundreds of waiting ones, which mostly have a wrong password and
// keep retrying.
func TestNewcomersGetTheNextLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := loginServer(t)
		s.at("10.0.0.9").fail()
		s.crowd("10.0.0.9")
		began := time.Now()
		s.at("10.0.0.9").hello()
		if took := time.Since(began); took > 2*loginInterval {
			t.Errorf("a newcomer waits %v", took)
		}
	})
}

// A login that stops waiting uses no token.
func TestClientsThatGiveUpTheirLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := loginServer(t)
		s.at("10.0.0.9").fail()
		for range loginBurst {
			s.at("10.0.0.9").hello()
		}
		patient := s.at("10.0.0.9")
		patient.sendHello()
		synctest.Wait()
		for _, l := range s.crowd("10.0.0.9") {
			l.conn.Close()
		}
		began := time.Now()
		if _, a := patient.receive(); a.err != nil {
			t.Error(a.err)
		}
		if took := time.Since(began); took > 2*loginInterval {
			t.Errorf("the one who is there waits %v", took)
		}
	})
}

// The number of remembered addresses is bounded, and each expires.
func TestLoginRatesAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l LoginRates
		for n := range 2 * maxLoginRates {
			l.recordFailure(fmt.Sprintf("10.0.%d.%d", n>>8, n&255))
		}
		if len(l.of) != maxLoginRates {
			t.Errorf("%d addresses are remembered", len(l.of))
		}
		l.recordFailure("10.1.0.1")
		<-time.After(failureMemory)
		if l.lookUp("10.1.0.1") == nil {
			t.Error("forgotten too early")
		}
		<-time.After(1)
		if l.lookUp("10.1.0.1") != nil {
			t.Error("not forgotten")
		}
	})
}

// Sending the reason to a rejected connection may take a TLS handshake. So for an address with
// failed logins, the login rate limits that too.
func TestTurnedAwayWhereLoginsFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := loginServer(t)
		s.at("10.0.0.9").fail()
		awaitNoConnections(s.Server)
		s.limits.ConnectionsPerAddress = 1
		s.at("10.0.0.9").hello()
		for n := range 2 * loginBurst {
			l := s.at("10.0.0.9")
			l.sendHello()
			if n >= loginBurst-1 { // the served connection holds a token
				l.ends()
			} else if _, a := l.receive(); codeOf(a.err) != protocol.CodeThrottled {
				t.Fatalf("client %d got %v", n, a.err)
			}
		}
	})
}

// Logins through Begin, such as the console's, share the rate limit with those of connections.
func TestLoginsThatComeAnotherWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := loginServer(t)
		var shared LoginRates
		s.ShareLogins(&shared)
		begin := func(failed bool) (took time.Duration) {
			began := time.Now()
			end, err := shared.Begin(t.Context(), "10.0.0.9")
			if err != nil {
				t.Fatal(err)
			}
			end(failed)
			return time.Since(began)
		}
		for n := range 2 * loginBurst { // the limit applies from the first failure on
			if took, want := begin(true), max(0, n-loginBurst)*int(loginInterval); (took != 0) != (want != 0) {
				t.Errorf("wrong login %d begins after %v", n+1, took)
			}
		}
		began := time.Now()
		s.at("10.0.0.9").hello()
		if time.Since(began) == 0 {
			t.Error("a connection does not wait behind them")
		}
		<-time.After(time.Second)
		for range 2 * loginBurst {
			if took := begin(false); took != 0 {
				t.Errorf("a right login waits %v", took)
			}
		}
		for range loginBurst {
			begin(true)
		}
		over, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := shared.Begin(over, "10.0.0.9"); err == nil {
			t.Error("a login begins for somebody who has gone")
		}
	})
}

// The response to a failed login is delayed, twice as long each time, and the connection then
// closes.
func TestFailedLoginsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := serve(t, newFakeBroker(t), Limits{})
		port := s.portOf(Listener{Language: native.Protocol{}, Policy: &access.Policy{}})
		dial := func() *wireClient {
			client, server := net.Pipe()
			s.take(server, port)
			return &wireClient{t: t, conn: client}
		}
		for _, want := range []time.Duration{100 * time.Millisecond, 200 * time.Millisecond, 400 * time.Millisecond} {
			l, begun := dial().hello(), time.Now()
			l.send(plainLogin("right")) // but the connection is not encrypted
			if _, a := l.receive(); codeOf(a.err) != protocol.CodeLoginFailed || strings.Contains(a.err.Message, "right") {
				t.Errorf("told %v", a.err)
			}
			if took := time.Since(begun); took < want/2 || took >= want*3/2 {
				t.Errorf("the failure is told after %v, want %v and up to half as much more or less", took, want)
			}
			l.ends()
		}
	})
}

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
