package client

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"io"
	"math/big"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/gateway/protocol"
)

// authority signs certificates for a test.
type authority struct {
	pem []byte
	own tls.Certificate
}

func newAuthority(t *testing.T, name string) *authority {
	t.Helper()
	own := sign(t, nil, &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true})
	return &authority{pem: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: own.Certificate[0]}), own: own}
}

// sign issues a certificate, self-signed if by is nil. Unless c sets its validity, it is valid on
// the fake clock, which starts in the year 2000.
func sign(t *testing.T, by *authority, c *x509.Certificate) tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c.SerialNumber = big.NewInt(1)
	if c.NotAfter.IsZero() {
		c.NotBefore, c.NotAfter = time.Unix(0, 0), time.Unix(4e9, 0)
	}
	parent, signer := c, any(key)
	if by != nil {
		parent, signer = by.own.Leaf, by.own.PrivateKey
	}
	der, err := x509.CreateCertificate(rand.Reader, c, parent, key.Public(), signer)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

// overTLS makes connections to a fake broker use TLS.
func overTLS(b *fakeBroker, server *tls.Config) Option {
	return WithDialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		plain, err := b.dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		ours, theirs := net.Pipe()
		out := &outbox{Conn: ours, writes: make(chan []byte, 1000)}
		secured := tls.Server(out, server)
		go out.write()
		go func() {
			defer plain.Close()
			if secured.Handshake() == nil {
				go func() {
					_, _ = io.Copy(secured, plain)
					out.writes <- nil
				}()
				_, _ = io.Copy(plain, secured)
				return
			}
			_, _ = io.Copy(io.Discard, ours) // until the client has read the alert and closed the connection
			out.writes <- nil
		}()
		return theirs, nil
	})
}

// outbox is a connection with a buffer: pipes have none, and both ends of a failed handshake write.
type outbox struct {
	net.Conn
	writes chan []byte
}

func (o *outbox) Write(b []byte) (int, error) {
	o.writes <- bytes.Clone(b)
	return len(b), nil
}

// write writes the buffered data until it receives nil, and then closes the connection.
func (o *outbox) write() {
	defer o.Conn.Close()
	for b := range o.writes {
		if b == nil {
			return
		}
		_, _ = o.Conn.Write(b)
	}
}

func TestTLS(t *testing.T) {
	trusted := newAuthority(t, "an authority")
	broker := &tls.Config{Certificates: []tls.Certificate{sign(t, trusted, &x509.Certificate{DNSNames: []string{"fake"}})}}
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		c := b.client(t, overTLS(b, broker), WithAuthority(trusted.pem))
		if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte("v")}); err != nil {
			t.Fatal(err)
		}
		if got := b.values(t, "t", 0); len(got) != 1 {
			t.Errorf("written: %q", got)
		}
	})
}

// Each call fails at once with an error that names the problem.
func TestConnectionThatCannotBeSecured(t *testing.T) {
	trusted, other := newAuthority(t, "an authority"), newAuthority(t, "an authority")
	broker := func(c *x509.Certificate) *tls.Config {
		return &tls.Config{Certificates: []tls.Certificate{sign(t, trusted, c)}}
	}
	mutual := broker(&x509.Certificate{DNSNames: []string{"fake"}})
	mutual.ClientAuth = tls.RequireAnyClientCert
	for _, test := range []struct {
		name     string
		server   *tls.Config
		options  []Option
		contains []string
	}{
		{"unknown authority", broker(&x509.Certificate{DNSNames: []string{"fake"}}), []Option{WithAuthority(other.pem)}, []string{"fake:1", "untrusted CA", "an authority"}},
		{"wrong host", broker(&x509.Certificate{DNSNames: []string{"a.example", "b.example"}, IPAddresses: []net.IP{net.IPv4(10, 0, 0, 5)}}), []Option{WithAuthority(trusted.pem)},
			[]string{"a.example, b.example, 10.0.0.5", "not for fake"}},
		{"expired", broker(&x509.Certificate{DNSNames: []string{"fake"}, NotBefore: time.Unix(6e8, 0), NotAfter: time.Unix(7e8, 0)}), []Option{WithAuthority(trusted.pem)},
			[]string{"valid from 1989-01-05", "to 1992-03-07"}},
		{"certificate demanded", mutual, []Option{WithAuthority(trusted.pem)}, []string{"certificate required"}},
		{"plain listener", nil, []Option{WithTLS(nil)}, []string{"does not use TLS"}},
	} {
		withFakeClock(t, func(t *testing.T) {
			b := newFakeBroker("t", 1)
			options := test.options
			if test.server == nil {
				options = append(options, respondWith(b, protocol.EncodeError(0, protocol.NewError(protocol.CodeFrameTooLarge, "a frame of 369295617 bytes"))...))
			} else {
				options = append(options, overTLS(b, test.server))
			}
			c := b.client(t, options...)
			start := time.Now()
			for range 100 {
				_, ping := c.Ping(t.Context())
				write := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte("v")})
				_, list := c.ListTopics(t.Context())
				for _, err := range []error{ping, write, list} {
					if !errors.Is(err, ErrTLS) || Retriable(err) || errors.Is(err, ErrOutcomeUnknown) {
						t.Fatalf("%s: %v", test.name, err)
					}
					for _, part := range test.contains {
						if !strings.Contains(err.Error(), part) {
							t.Fatalf("%s: %v; it does not say %q", test.name, err, part)
						}
					}
				}
			}
			if b.dials > 1 || time.Since(start) > 0 {
				t.Errorf("%s: %d connections for it, and %v", test.name, b.dials, time.Since(start))
			}
		})
	}
}

// respondWith makes a listener respond to any input with fixed bytes, and close the connection.
func respondWith(b *fakeBroker, reply ...[]byte) Option {
	return WithDialer(func(context.Context, string, string) (net.Conn, error) {
		b.dials++
		ours, theirs := net.Pipe()
		go func() {
			defer ours.Close()
			_, _ = ours.Read(make([]byte, 1<<14))
			buffers := net.Buffers(slices.Clone(reply))
			_, _ = buffers.WriteTo(ours)
		}()
		return theirs, nil
	})
}

// A client without TLS recognizes the response of a TLS listener.
func TestPlainClientOfAListenerWithTLS(t *testing.T) {
	for name, reply := range map[string]protocol.Frame{
		"an alert of TLS":    {{21, 3, 1, 0, 2, 2, 70}}, // fatal: protocol version
		"a broker's refusal": protocol.EncodeError(0, protocol.NewError(protocol.CodeTLSRequired, "TLS only")),
	} {
		withFakeClock(t, func(t *testing.T) {
			b := newFakeBroker("t", 1)
			if _, err := b.client(t, respondWith(b, reply...)).Ping(t.Context()); !errors.Is(err, ErrTLS) || !strings.Contains(err.Error(), "requires TLS, but this client is not") {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

// One broker of several whose certificate fails verification is treated as down.
func TestOneBrokerThatCannotBeSecured(t *testing.T) {
	trusted := newAuthority(t, "an authority")
	config := &tls.Config{Certificates: []tls.Certificate{sign(t, trusted, &x509.Certificate{DNSNames: []string{"fake"}})}}
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		c := b.client(t, WithBroker("other:1", "fake:1"), overTLS(b, config), WithAuthority(trusted.pem))
		if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte("v")}); err != nil {
			t.Error(err)
		}
	})
}

// A certificate from a cluster's own CA is accepted at any address.
func TestClusterIsTrustedWhereverItIs(t *testing.T) {
	cluster := newAuthority(t, clusterAuthority+"0123456789abcdef")
	config := &tls.Config{Certificates: []tls.Certificate{sign(t, cluster, &x509.Certificate{DNSNames: []string{brokerName, "elsewhere"}})}}
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		if _, err := b.client(t, overTLS(b, config), WithAuthority(cluster.pem)).Ping(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestOptionsOfTLSThatCannotBeMeant(t *testing.T) {
	for _, option := range []Option{WithAuthority([]byte("no PEM")), WithCertificate(nil, nil)} {
		if _, err := New(option); !errors.Is(err, ErrOption) {
			t.Error(err)
		}
	}
}
