package remote

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// clientAuthority returns the authority of a secret.
func clientAuthority(t *testing.T, secret string) *ClientAuthority {
	t.Helper()
	a, err := Secret{secret}.ClientAuthority()
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// TestClientKeysStay checks that the client CA matches what other versions derive from the same
// secret.
func TestClientKeysStay(t *testing.T) {
	s, a := Secret{first}, clientAuthority(t, first)
	public, err := a.key.PublicKey.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{
		"authority": hex.EncodeToString(public),
		"operator":  s.OperatorPassword(),
		"salts":     hex.EncodeToString(s.SaltKey()),
	}
	want := map[string]string{
		"authority": "04e8d8e576b13ac13d00179803279e4f2561e5298422541ee153bc87a83d209656943b1ef01a99b95729acdb4da7ede1c4f272e9f135c90fb943c94a8fae375bcd",
		"operator":  "SvEy7aEuqgylk-7hQXFrsW9Cnsnas-Wt4MGgxXMQ88Y",
		"salts":     "85498be627fa672b3e7d6cbe70bc35b985be325790448be1be7ef81e0ff0ee92",
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
	if again := clientAuthority(t, first); !bytes.Equal(a.Certificate().Raw, again.Certificate().Raw) {
		t.Error("each broker tells clients of another authority")
	}
}

// TestClientCertificates checks that each kind of certificate is valid only for its purpose.
func TestClientCertificates(t *testing.T) {
	a, now := clientAuthority(t, first), time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)
	broker, err := a.MintBroker([]string{"kafka.example", "10.0.0.5", "::1"}, now, now.Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	client, err := a.MintClient("ann", now, now.Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	peers, err := newAuthority(Secret{first})
	if err != nil {
		t.Fatal(err)
	}
	const server, login = x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth
	for _, c := range []struct {
		name  string
		shown *tls.Certificate
		root  *x509.Certificate
		use   x509.ExtKeyUsage
		host  string
		good  bool
	}{
		{"a broker by name", broker, a.Certificate(), server, "kafka.example", true},
		{"a broker by address", broker, a.Certificate(), server, "10.0.0.5", true},
		{"a broker by its new address", broker, a.Certificate(), server, "::1", true},
		{"a broker wherever it is", broker, a.Certificate(), server, BrokerName, true},
		{"a broker elsewhere", broker, a.Certificate(), server, "10.0.0.6", false},
		{"a broker as a client", broker, a.Certificate(), login, "", false},
		{"a client", client, a.Certificate(), login, "", true},
		{"a client as a broker", client, a.Certificate(), server, "", false},
		{"a client of another cluster", client, clientAuthority(t, second).Certificate(), login, "", false},
		{"a client among brokers", client, peers.certificate, login, "", false},
	} {
		roots := x509.NewCertPool()
		roots.AddCert(c.root)
		_, err := c.shown.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: c.host, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{c.use}})
		if (err == nil) != c.good {
			t.Errorf("%s: %v", c.name, err)
		}
	}
	text, err := EncodePEM(client)
	if err != nil {
		t.Fatal(err)
	}
	read, err := tls.X509KeyPair(text, text)
	if err != nil || read.Leaf.Subject.CommonName != "ann" {
		t.Errorf("one file with key and certificate: %v", err)
	}
}
