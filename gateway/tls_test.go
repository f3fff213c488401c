package gateway

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"io"
	"log/slog"
	"math/big"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/native"
	"troupe/gateway/protocol"
)

// serverTLS returns the configuration of a listener with a certificate for localhost.
func serverTLS(t testing.TB) *tls.Config {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "localhost"}, DNSNames: []string{"localhost"},
		NotBefore: time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC), NotAfter: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC),
		IsCA: true, BasicConstraintsValid: true,
	}
	raw, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(raw)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{raw}, PrivateKey: key, Leaf: leaf}}, SessionTicketsDisabled: true}
}

// clientTLS returns a client configuration that trusts that listener.
func clientTLS(server *tls.Config) *tls.Config {
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificates[0].Leaf)
	return &tls.Config{RootCAs: roots, ServerName: "localhost"}
}

// silentProtocol has no frames for rejected connections, like Kafka's protocol.
type silentProtocol struct{ native.Protocol }

func (silentProtocol) TurnedAway(*exchange.LimitError) protocol.Frame { return nil }
func (silentProtocol) NeedsTLS() protocol.Frame                       { return nil }
func (silentProtocol) ExplainsRevocation() bool                       { return false }

// secured is a server with a TLS listener.
type secured struct {
	*Server
	t      testing.TB
	from   *port
	trusts *tls.Config
	log    bytes.Buffer // read it only while the server is idle
}

func secure(t testing.TB, b exchange.Broker, limits Limits, plain bool, proto exchange.Protocol) *secured {
	s := &secured{t: t}
	s.Server, _ = serve(t, b, limits)
	s.Server.log = slog.New(slog.NewTextHandler(&s.log, nil))
	config := serverTLS(t)
	s.trusts = clientTLS(config)
	s.from = s.portOf(Listener{Language: proto, Encryption: Encryption{TLS: config, Plain: plain}})
	return s
}

// plain connects without TLS.
func (s *secured) plain() *wireClient {
	client, server := net.Pipe()
	s.t.Cleanup(func() { client.Close() })
	s.take(server, s.from)
	return &wireClient{t: s.t, conn: client}
}

// dial connects with TLS. Like a socket, the connection buffers writes.
func (s *secured) dial() *wireClient {
	l := s.plain()
	l.conn = tls.Client(l.conn, s.trusts)
	return l
}

// sendHello sends Hello to a server that may not read it.
func (l *wireClient) sendHello() {
	go func() {
		_, _ = l.conn.Write(wire(protocol.EncodeRequest(correlation(1, protocol.APIHello), &protocol.HelloRequest{Client: "late"})))
	}()
}

// TLS carries large frames, and the responses that follow the client's CloseWrite.
func TestServerOverTLS(t *testing.T) {
	s, _ := serve(t, newFakeBroker(t, topic("a", 1)), Limits{})
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	config := serverTLS(t)
	go func() {
		_ = s.Serve(Listener{Language: native.Protocol{}, Listener: socket, Encryption: Encryption{TLS: config}})
	}()
	conn, err := tls.Dial("tcp", socket.Addr().String(), clientTLS(config))
	if err != nil {
		t.Fatal(err)
	}
	l := (&wireClient{t: t, conn: conn}).hello()
	large := batchOf(t, "v", 20_000, testStart)
	for range 3 {
		l.send(produceTo("a", 0, large))
	}
	for range 3 {
		if _, a := l.receive(); a.err != nil || a.message.(*protocol.ProduceResponse).Partitions[0].Err != nil {
			t.Fatalf("produce: %+v", a)
		}
	}
	l.send(fetchOf("a", 1000, 0))
	_, a := l.receive()
	got := fetched(t, a)[0].Batches
	if len(got) != 3 || !bytes.Equal(got[2][16:], large[16:]) {
		t.Errorf("%d batches came back, or others", len(got))
	}
	l.send(&protocol.PingRequest{})
	if err := conn.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if _, a := l.receive(); a.err != nil {
		t.Error(a.err)
	}
	l.ends()
	if err := s.Close(context.Background()); err != nil {
		t.Error(err)
	}
}

// The first byte identifies TLS. If TLS is required, a plaintext client gets an error if its
// protocol has one, and no bytes otherwise.
func TestTheFirstByteTells(t *testing.T) {
	for _, c := range []struct {
		name  string
		plain bool
		proto exchange.Protocol
		code  protocol.Code // the last response to a plaintext client; 0 if there is none
		bytes bool          // a plaintext client receives any bytes
	}{
		{"both are taken", true, native.Protocol{}, 0, true},
		{"only TLS", false, native.Protocol{}, protocol.CodeTLSRequired, true},
		{"only TLS, to a client that would not understand", false, silentProtocol{}, 0, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := secure(t, newFakeBroker(t), Limits{}, c.plain, c.proto)
				encrypted := s.dial().hello()
				l := s.plain()
				l.sendHello()
				if !c.bytes {
					if rest, err := io.ReadAll(l.conn); len(rest) > 0 || err != nil {
						t.Errorf("got %q, %v", rest, err)
					}
				} else if _, a := l.receive(); codeOf(a.err) != c.code {
					t.Errorf("got %v", a.err)
				}
				encrypted.send(&protocol.PingRequest{})
				if _, a := encrypted.receive(); a.err != nil {
					t.Error(a.err)
				}
				l.conn.Close()
				encrypted.conn.Close()
				awaitNoConnections(s.Server)
				if logged := strings.Contains(s.log.String(), "security.protocol=SASL_SSL"); logged == c.plain {
					t.Errorf("the log says %q", s.log.String())
				}
			})
		})
	}
}

// Stalled handshakes delay no other client, and time out.
func TestStalledHandshakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := secure(t, newFakeBroker(t), Limits{HandshakeTime: time.Second}, false, native.Protocol{})
		var stalled []*wireClient
		for range 3 * cap(s.handshakes) {
			l := s.plain()
			if _, err := l.conn.Write([]byte{tlsFirstByte, 3, 1, 0, 200}); err != nil {
				t.Fatal(err)
			}
			stalled = append(stalled, l)
		}
		stalled = append(stalled, s.plain()) // sends nothing
		began := time.Now()
		s.dial().hello().conn.Close()
		if took := time.Since(began); took >= time.Second {
			t.Errorf("a handshake took %v", took)
		}
		for _, l := range stalled {
			l.ends()
		}
		if took := time.Since(began); took != time.Second {
			t.Errorf("let go after %v", took)
		}
		awaitNoConnections(s.Server)
	})
}

// A client that disconnects silently, or in the middle of a handshake, causes no warning.
func TestClientsThatOnlyLookAtTLS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, plain := range []bool{true, false} {
			s := secure(t, newFakeBroker(t), Limits{}, plain, native.Protocol{})
			mute, l := s.plain(), s.plain()
			synctest.Wait() // until the server reads from both
			mute.conn.Close()
			if _, err := l.conn.Write([]byte{tlsFirstByte, 3, 1}); err != nil {
				t.Fatal(err)
			}
			l.conn.Close()
			awaitNoConnections(s.Server)
			if s.log.Len() > 0 {
				t.Errorf("the log says %s", &s.log)
			}
		}
	})
}

// Close ends connections that are in their handshake, and responds to the requests of the others.
func TestCloseDrainsTLS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker(t, topic("a", 1))
		s := secure(t, b, Limits{}, false, native.Protocol{})
		l, shaking := s.dial().hello(), s.plain()
		if _, err := shaking.conn.Write([]byte{tlsFirstByte, 3, 1}); err != nil {
			t.Fatal(err)
		}
		b.hold()
		n := l.send(produceTo("a", 0, batchOf(t, "v", 1, testStart)))
		synctest.Wait()
		closed := make(chan error)
		go func() { closed <- s.Close(context.Background()) }()
		shaking.ends()
		b.release()
		if got, a := l.receive(); got != n || a.err != nil {
			t.Errorf("request %d got %v", got, a.err)
		}
		l.ends()
		if err := <-closed; err != nil {
			t.Error(err)
		}
	})
}

// A rejected client receives the reason, with or without TLS.
func TestTurnedAwayOverTLS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := secure(t, newFakeBroker(t), Limits{Connections: 1, ConnectionsPerAddress: 1}, true, native.Protocol{})
		served := s.dial().hello()
		for _, dial := range []func() *wireClient{s.dial, s.plain} {
			l := dial()
			l.sendHello()
			if _, a := l.receive(); codeOf(a.err) != protocol.CodeThrottled {
				t.Errorf("got %v", a.err)
			}
			l.conn.Close()
			synctest.Wait()
		}
		served.conn.Close()
		awaitNoConnections(s.Server)
	})
}

// remoteConn is a connection from another machine.
type remoteConn struct{ net.Conn }

func (remoteConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, 9), Port: 4711} }

// If TLS is optional, a plaintext client is served, and logged if it is on another machine.
func TestPlainClientsFromElsewhereAreToldOf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := secure(t, newFakeBroker(t), Limits{}, true, native.Protocol{})
		s.plain().hello()
		synctest.Wait()
		if s.log.Len() > 0 {
			t.Errorf("of a client on this machine: %s", s.log.String())
		}
		for range 2 {
			client, server := net.Pipe()
			defer client.Close()
			s.take(remoteConn{server}, s.from)
			(&wireClient{t: t, conn: client}).hello()
		}
		synctest.Wait()
		if got := s.log.String(); strings.Count(got, "remote client connected without TLS") != 1 || !strings.Contains(got, "client=10.0.0.9:4711") {
			t.Errorf("of two clients on another machine: %s", got)
		}
	})
}
