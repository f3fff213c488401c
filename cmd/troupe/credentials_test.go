package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/protocol"
	"troupe/simulation/testenv"
)

// authority is an operator's CA for broker certificates.
type authority struct {
	key         ed25519.PrivateKey
	certificate *x509.Certificate
}

func newAuthority(t *testing.T, name string) authority {
	t.Helper()
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	a := authority{key, &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}}
	a.certificate = a.sign(t, a.certificate, key)
	return a
}

func (a authority) sign(t *testing.T, c *x509.Certificate, key ed25519.PrivateKey) *x509.Certificate {
	t.Helper()
	c.SerialNumber, c.NotBefore, c.NotAfter = big.NewInt(1), time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	raw, err := x509.CreateCertificate(rand.Reader, c, a.certificate, key.Public(), a.key)
	if err != nil {
		t.Fatal(err)
	}
	signed, err := x509.ParseCertificate(raw)
	if err != nil {
		t.Fatal(err)
	}
	return signed
}

// issue writes a certificate and key for this machine, and returns the flags that pass them to
// serve.
func (a authority) issue(t *testing.T, trusted string) (line []string) {
	t.Helper()
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c := a.sign(t, &x509.Certificate{
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, key)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	directory := t.TempDir()
	for name, block := range map[string]*pem.Block{
		"certificate": {Type: "CERTIFICATE", Bytes: c.Raw}, "key": {Type: "PRIVATE KEY", Bytes: private},
	} {
		file := filepath.Join(directory, name)
		if err := os.WriteFile(file, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
		line = append(line, "--set", "cluster."+name+"_file="+file)
	}
	return append(line, "--set", "cluster.authority_file="+trusted)
}

// trustOnly atomically replaces a file with these CA certificates.
func trustOnly(t *testing.T, file string, all ...authority) {
	t.Helper()
	var text []byte
	for _, a := range all {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.certificate.Raw})...)
	}
	if err := os.WriteFile(file+".next", text, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(file+".next", file); err != nil {
		t.Fatal(err)
	}
}

// TestClientsAuthorityMakesNoBrokers checks that a broker does not start if the client CA also
// signs for brokers.
func TestClientsAuthorityMakesNoBrokers(t *testing.T) {
	both, trusted := newAuthority(t, "both"), filepath.Join(t.TempDir(), "trusted")
	trustOnly(t, trusted, both)
	got := troupe(t, "", append([]string{"serve", "--data", t.TempDir(), "--gateway", "127.0.0.1:0", "--client-authority", trusted}, both.issue(t, trusted)...)...)
	if got.code != cli.ExitUsage || !strings.Contains(got.problems, "is also trusted for peer connections") {
		t.Errorf("exit %d\n%s", got.code, got.problems)
	}
}

// TestOwnCertificates links brokers with the operator's certificates. A broker signed by another CA
// is linked only while that CA is trusted.
func TestOwnCertificates(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	ours, theirs := newAuthority(t, "ours"), newAuthority(t, "theirs")
	trusted := filepath.Join(t.TempDir(), "trusted")
	trustOnly(t, trusted, ours)
	start := func(more []string) *member {
		m := &member{directory: t.TempDir()}
		m.Process = processAt(t, m.directory, "127.0.0.1:0", more...)
		if m.Process == nil {
			t.FailNow()
		}
		return m
	}
	first := start(ours.issue(t, trusted))
	second := start(append(ours.issue(t, trusted), "--join", first.Gossip))
	awaitCluster(t, first.Gateway, "linked", func(c *protocol.DescribeClusterResponse) bool { return activeIn(c, second) })

	must(t, "", "topic", "create", "pets", "--replicas", "1", "--broker", second.Gateway)

	both := filepath.Join(t.TempDir(), "both")
	trustOnly(t, both, ours, theirs)
	late := &member{directory: t.TempDir()}
	starting := make(chan struct{})
	go func() { // it is not ready until it is linked, because the others have the catalog
		defer close(starting)
		late.Process = processAt(t, late.directory, "127.0.0.1:0", append(theirs.issue(t, both), "--join", first.Gossip)...)
	}()
	first.awaitLog(t, 1, "the peer's certificate is not trusted")
	awaitCluster(t, first.Gateway, "as they were", func(c *protocol.DescribeClusterResponse) bool {
		active := 0
		for _, n := range c.Nodes {
			if n.State == "active" {
				active++
			}
		}
		return active == 2 && activeIn(c, second)
	})
	trustOnly(t, trusted, ours, theirs)
	<-starting
	if late.Process == nil {
		t.FailNow()
	}
	awaitCluster(t, first.Gateway, "linked with the third", func(c *protocol.DescribeClusterResponse) bool { return activeIn(c, late) })
	trustOnly(t, trusted, ours)
	first.awaitLog(t, 1, "the cluster secret that the peer uses is no longer accepted")
	must(t, "cat\n", "produce", "pets", "--broker", second.Gateway)
}

// activeIn reports whether a broker is an active member of the cluster.
func activeIn(c *protocol.DescribeClusterResponse, m *member) bool {
	for _, n := range c.Nodes {
		if n.Node.String() == m.Node {
			return n.State == "active" && n.Alive
		}
	}
	return false
}
