package remote

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"
)

// stranger is one end of a connection that a test drives by hand.
type stranger struct{ net.Conn }

// dial connects with TLS, unless config is nil.
func dial(t testing.TB, address string, config *tls.Config) stranger {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if config != nil {
		conn = tls.Client(conn, config)
	}
	return stranger{conn}
}

// keyringOf returns the keys of a broker with a secret.
func keyringOf(t testing.TB, i Identity, secret string) *keyring {
	t.Helper()
	k := &keyring{self: i, now: time.Now}
	if err := k.setSecrets(secrets(secret)); err != nil {
		t.Fatal(err)
	}
	return k
}

// credentialsOf returns the configuration with which such a broker dials.
func credentialsOf(t testing.TB, i Identity, secret string) *tls.Config {
	t.Helper()
	c := keyringOf(t, i, secret).clientTLS("")
	c.VerifyConnection = nil // strangers talk to anyone
	return c
}

var guest = Identity{Cluster: testCluster, Node: 9, Incarnation: 1, Nonce: 5}

// helloOf returns the hello with which a broker dials node 1.
func helloOf(i Identity) string { return string(hello{kind: helloMain, from: i, to: 1}.encode()) }

// framed returns a frame as it is on the wire.
func framed(frame string) string {
	return string(binary.BigEndian.AppendUint32(nil, uint32(len(frame)))) + frame
}

// send writes text. The connection may be cut at any byte.
func (s stranger) send(text string) { _, _ = io.WriteString(s, text) }

// greet sends a hello, and returns the response.
func (s stranger) greet(t testing.TB, text string) hello {
	t.Helper()
	s.send(text)
	h, err := readHello(s)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// join sends a hello that must be accepted.
func (s stranger) join(t testing.TB, i Identity) stranger {
	t.Helper()
	if h := s.greet(t, helloOf(i)); h.kind != helloAccepted {
		t.Fatalf("the response is %+v", h)
	}
	return s
}

// ends waits until the other side closes the connection.
func (s stranger) ends(t testing.TB) {
	t.Helper()
	if _, err := io.Copy(io.Discard, s); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("the connection stays open")
	}
}

// listenAs serves guest's address, and passes each connection to serve.
func listenAs(t *testing.T, p *pair, serve func(stranger)) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				serve(stranger{conn})
				<-t.Context().Done()
			}()
		}
	}()
	p.move(guest.Node, listener.Addr().String())
	return listener.Addr().String()
}

// responseOf returns the hello with which a broker accepts node 1.
func responseOf(i Identity) string {
	return string(hello{kind: helloAccepted, from: i, to: 1}.encode())
}

// withoutBackoff makes the clock jump, so that there is no pause between attempts, nor between log lines.
func withoutBackoff() func(*Options) {
	var minutes atomic.Int64
	return func(o *Options) {
		o.Now = func() time.Time { return time.Now().Add(time.Duration(minutes.Add(1)) * time.Minute) }
	}
}
