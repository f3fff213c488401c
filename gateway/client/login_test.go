package client

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/protocol"
)

// newLoginBroker returns a fake broker with a user ann, whose password is "secret".
func newLoginBroker() (*fakeBroker, *fakeLogins) {
	b := newFakeBroker("t", 1)
	b.logins = &fakeLogins{users: map[string]string{}, instances: map[string]int{}}
	b.logins.put("ann", "secret")
	return b, b.logins
}

func TestLogin(t *testing.T) {
	trusted := newAuthority(t, "an authority")
	config := &tls.Config{Certificates: []tls.Certificate{sign(t, trusted, &x509.Certificate{DNSNames: []string{"fake"}})}}
	for _, mechanism := range []string{ScramSHA256, ScramSHA512, Plain} {
		withFakeClock(t, func(t *testing.T) {
			b, _ := newLoginBroker()
			c := b.client(t, overTLS(b, config), WithAuthority(trusted.pem), WithLogin("ann", "secret"), WithMechanism(mechanism))
			if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte("v")}); err != nil {
				t.Errorf("%s: %v", mechanism, err)
			}
		})
	}
}

// Every call reports a failed login at once, without repeating the login each time.
func TestWrongPassword(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b, logins := newLoginBroker()
		c := b.client(t, WithLogin("ann", "guess"))
		start := time.Now()
		for range 50 {
			_, ping := c.Ping(t.Context())
			write := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte("v")})
			read := c.Consume(t.Context(), "t", FromStart())
			for _, err := range []error{ping, write, read} {
				if !errors.Is(err, ErrLogin) || !errors.Is(err, protocol.CodeLoginFailed) || Retriable(err) || errors.Is(err, ErrOutcomeUnknown) {
					t.Fatal(err)
				}
				if text := err.Error(); !strings.Contains(text, `log in as "ann"`) || !strings.Contains(text, "fake:1") || strings.Contains(text, "guess") {
					t.Fatal(err)
				}
			}
		}
		if logins.failures > 1 || time.Since(start) > 0 {
			t.Errorf("%d logins, and %v", logins.failures, time.Since(start))
		}
	})
}

// A broker that accepts any password, because it knows none, receives no requests.
func TestBrokerThatDoesNotKnowThePassword(t *testing.T) {
	for _, proof := range []string{"v=" + strings.Repeat("A", 43) + "=", "v=", "e=other-error", "nonsense"} {
		withFakeClock(t, func(t *testing.T) {
			b, logins := newLoginBroker()
			logins.impostor = proof
			err := b.client(t, WithLogin("ann", "secret")).ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte("v")})
			if !errors.Is(err, ErrLogin) || !strings.Contains(err.Error(), "failed SCRAM server verification") || len(b.sent) > 0 {
				t.Errorf("it answers %s: %v", proof, err)
			}
		})
	}
}

func TestPasswordStaysWhereItWouldBeSeen(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b, logins := newLoginBroker()
		_, err := b.client(t, WithLogin("ann", "secret"), WithMechanism(Plain)).Ping(t.Context())
		if !errors.Is(err, ErrLogin) || logins.begun > 0 {
			t.Errorf("PLAIN without TLS: %v, and %d logins", err, logins.begun)
		}
	})
}

// A deleted user loses access. If the user is recreated, the client logs in again and loses no
// records.
func TestLoginThatTheBrokerEnds(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b, logins := newLoginBroker()
		c := b.client(t, WithLogin("ann", "secret"))
		allDelivered(t, produceEach(t, c, 1), 1)
		logins.put("ann", "secret")
		if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte("again")}); err != nil {
			t.Errorf("deleted and made again: %v", err)
		}
		logins.delete("ann")
		if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte("too late")}); !errors.Is(err, ErrLogin) {
			t.Errorf("deleted: %v", err)
		}
		if _, err := c.ListTopics(t.Context()); !errors.Is(err, ErrLogin) {
			t.Errorf("deleted: %v", err)
		}
		if got := b.values(t, "t", 0); len(got) != 2 {
			t.Errorf("written: %q", got)
		}
	})
}

// A consumer gets the login error too, instead of waiting for records forever.
func TestReaderWithoutALogin(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b, logins := newLoginBroker()
		c := b.client(t, WithLogin("ann", "secret"))
		if err := c.Consume(t.Context(), "t", FromStart()); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		logins.delete("ann")
		fetches := c.Poll(t.Context())
		if len(fetches.Partitions) != 1 || !errors.Is(fetches.Partitions[0].Err, ErrLogin) {
			t.Errorf("%+v", fetches)
		}
	})
}

// A login with a lifetime is renewed while the connection stays in use.
func TestLoginIsRenewed(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b, logins := newLoginBroker()
		logins.lifetime = 10_000
		c := b.client(t, WithLogin("ann", "secret"))
		if _, err := c.Ping(t.Context()); err != nil {
			t.Fatal(err)
		}
		pass(time.Minute)
		if logins.begun != 8 || b.dials != 1 {
			t.Errorf("%d logins over %d connections in a minute, one should last 10 s", logins.begun, b.dials)
		}
	})
}

func TestLoginsThatCannotBeMeant(t *testing.T) {
	for _, options := range [][]Option{
		{WithLogin("", "secret")}, {WithLogin("ann", "a\x00b")}, {WithLogin("ann", "secret"), WithMechanism("GSSAPI")},
	} {
		if _, err := New(options...); !errors.Is(err, ErrOption) {
			t.Error(err)
		}
	}
}
