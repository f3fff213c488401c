package gateway

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"io"
	"math/big"
	"net"
	"strings"
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/native"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// Brokers do not issue session tickets, but a program that embeds the gateway may.
func TestRevocationAppliesToOpenAndResumedConnections(t *testing.T) {
	for name, proto := range map[string]exchange.Protocol{"native": native.Protocol{}, "other protocol": silentProtocol{native.Protocol{}}} {
		t.Run(name, func(t *testing.T) {
			b := newFakeBroker(t)
			b.apply(catalog.Raise{Level: catalog.NewestLevel})
			server := serverTLS(t)
			server.SessionTicketsDisabled = false
			server.SetSessionTicketKeys([][32]byte{{1}})
			ca := server.Certificates[0]
			raw, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
				SerialNumber: big.NewInt(10), Subject: pkix.Name{CommonName: "ann"},
				NotBefore: ca.Leaf.NotBefore, NotAfter: ca.Leaf.NotAfter,
			}, ca.Leaf, ca.Leaf.PublicKey, ca.PrivateKey)
			if err != nil {
				t.Fatal(err)
			}
			config := clientTLS(server)
			server.ClientAuth, server.ClientCAs = tls.VerifyClientCertIfGiven, config.RootCAs
			config.Certificates = []tls.Certificate{{Certificate: [][]byte{raw}, PrivateKey: ca.PrivateKey}}
			config.ClientSessionCache = tls.NewLRUClientSessionCache(1)

			s, _ := serve(t, b, Limits{})
			socket, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			go func() {
				_ = s.Serve(Listener{Listener: socket, Language: proto, Encryption: Encryption{TLS: server}})
			}()
			dial := func() (*wireClient, bool) {
				conn, err := tls.Dial("tcp", socket.Addr().String(), config)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { conn.Close() })
				return &wireClient{t: t, conn: conn}, conn.ConnectionState().DidResume
			}
			wantRejected := func(l *wireClient) {
				t.Helper()
				l.send(&protocol.PingRequest{})
				if _, a := l.receive(); codeOf(a.err) != protocol.CodeLoginFailed || !strings.Contains(a.err.Message, "serial 0A was revoked") {
					t.Fatalf("request with a revoked certificate: %v", a.err)
				}
				if _, err := l.conn.Read(make([]byte, 1)); err != io.EOF {
					t.Errorf("the connection was not closed: %v", err)
				}
			}

			open, _ := dial()
			open.hello()
			b.ChangeSecurity(catalog.RevokeCertificates{Revocations: []catalog.Revocation{{Serial: "0A"}}}, func(err error) {
				if err != nil {
					t.Error(err)
				}
			})
			wantRejected(open)

			resumed, didResume := dial()
			if !didResume {
				t.Fatal("the session was not resumed")
			}
			if name == "native" {
				wantRejected(resumed.hello())
			} else if _, err := resumed.conn.Read(make([]byte, 1)); err == nil || !strings.Contains(err.Error(), "bad certificate") {
				t.Errorf("handshake with a revoked certificate: %v", err)
			}
		})
	}
}
