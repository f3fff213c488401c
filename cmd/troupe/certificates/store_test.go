package certificates

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"log/slog"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors/remote"
	"troupe/gateway/certfile"
)

// fixture is a store with temporary files and a fake clock.
type fixture struct {
	t      *testing.T
	store  *Store
	now    time.Time
	hosts  []string
	log    bytes.Buffer
	secret remote.Secret
}

func open(t *testing.T, files Files) *fixture {
	t.Helper()
	secrets, err := remote.ParseSecrets([]byte(strings.Repeat("s", remote.SecretBytes)))
	if err != nil {
		t.Fatal(err)
	}
	f := &fixture{t: t, now: start, hosts: []string{"10.0.0.5"}, secret: secrets[0]}
	f.store, err = Open(Options{
		Files: files, Hosts: func() []string { return f.hosts }, Now: func() time.Time { return f.now }, Log: slog.New(slog.NewTextHandler(&f.log, nil)),
	}, secrets)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

var start = time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)

// handshake connects a client, and returns the broker's certificate and the broker's connection
// state.
func (f *fixture) handshake(client *tls.Config) (shown *x509.Certificate, known tls.ConnectionState) {
	f.t.Helper()
	here, there := net.Pipe()
	defer here.Close()
	broker := tls.Server(there, f.store.TLS())
	done := make(chan error)
	go func() { done <- broker.Handshake() }()
	conn := tls.Client(here, client)
	if err := conn.Handshake(); err != nil {
		f.t.Fatal(err)
	}
	if err := <-done; err != nil {
		f.t.Fatal(err)
	}
	return conn.ConnectionState().PeerCertificates[0], broker.ConnectionState()
}

// insecureClient returns a client configuration that accepts any certificate.
func insecureClient() *tls.Config { return &tls.Config{InsecureSkipVerify: true} }

// authority is an operator's own CA.
type authority struct {
	t           *testing.T
	key         *ecdsa.PrivateKey
	certificate *x509.Certificate
}

// sign creates a CA or a certificate with the given name. It is self-signed if by is nil.
func sign(t *testing.T, by *authority, name string, until time.Time, isAuthority bool) *authority {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	a := &authority{t: t, key: key, certificate: &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, NotBefore: start.Add(-time.Hour), NotAfter: until,
		IsCA: isAuthority, BasicConstraintsValid: isAuthority,
	}}
	if by == nil {
		by = a
	}
	raw, err := x509.CreateCertificate(rand.Reader, a.certificate, by.certificate, &key.PublicKey, by.key)
	if err != nil {
		t.Fatal(err)
	}
	if a.certificate, err = x509.ParseCertificate(raw); err != nil {
		t.Fatal(err)
	}
	return a
}

// write writes the certificate, and its key if a file is given for it.
func (a *authority) write(certificate, key string) {
	a.t.Helper()
	text, err := remote.EncodePEM(&tls.Certificate{Certificate: [][]byte{a.certificate.Raw}, PrivateKey: a.key})
	if err != nil {
		a.t.Fatal(err)
	}
	at := bytes.Index(text, []byte("-----BEGIN CERTIFICATE"))
	write(a.t, certificate, text[at:])
	if key != "" {
		write(a.t, key, text[:at])
	}
}

func write(t *testing.T, name string, text []byte) {
	t.Helper()
	if err := os.WriteFile(name, text, 0o600); err != nil {
		t.Fatal(err)
	}
}

// Without files, a broker generates its certificate, and renews it when it is due or the machine's
// addresses change.
func TestMadeCertificates(t *testing.T) {
	f := open(t, Files{})
	own, err := f.secret.ClientAuthority()
	if err != nil {
		t.Fatal(err)
	}
	login, err := own.MintClient("ann", start, start.Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	trusts := x509.NewCertPool()
	trusts.AddCert(own.Certificate())
	first, known := f.handshake(&tls.Config{RootCAs: trusts, ServerName: "10.0.0.5", Time: func() time.Time { return f.now }, Certificates: []tls.Certificate{*login}})
	if len(known.VerifiedChains) == 0 || known.PeerCertificates[0].Subject.CommonName != "ann" {
		t.Error("the broker does not know the client")
	}
	f.store.Review()
	if same, _ := f.handshake(insecureClient()); !same.Equal(first) {
		t.Error("another certificate for no reason")
	}
	f.hosts = []string{"10.0.0.5", "10.0.0.6"}
	f.store.Review()
	second, _ := f.handshake(insecureClient())
	if second.VerifyHostname("10.0.0.6") != nil {
		t.Errorf("the certificate is for %v", second.IPAddresses)
	}
	f.now = f.now.Add(renewAfter)
	f.store.Review()
	if third, _ := f.handshake(insecureClient()); third.Equal(second) || !third.NotAfter.After(second.NotAfter) {
		t.Error("the certificate was not renewed")
	}
	if !f.store.Ends().IsZero() || len(f.store.Problems()) > 0 || f.log.Len() > 0 {
		t.Errorf("%v %v %s", f.store.Ends(), f.store.Problems(), &f.log)
	}
}

// Handshakes fail until there is a secret, and succeed afterwards.
func TestASecretThatComesLate(t *testing.T) {
	f := open(t, Files{})
	late, err := Open(f.store.Options, nil)
	if err != nil {
		t.Fatal(err)
	}
	late.Review()
	if _, err := late.TLS().GetConfigForClient(nil); err == nil {
		t.Error("somebody was answered without a certificate")
	}
	if err := late.SetSecrets(f.secrets()); err != nil {
		t.Fatal(err)
	}
	f.store = late
	f.handshake(insecureClient())
}

// An operator's certificate is replaced while the broker runs. An invalid one changes nothing, and
// is reported once.
func TestReplacedCertificates(t *testing.T) {
	at := t.TempDir()
	files := Files{Certificate: filepath.Join(at, "certificate"), Key: filepath.Join(at, "key")}
	sign(t, nil, "one", start.Add(365*24*time.Hour), false).write(files.Certificate, files.Key)
	f := open(t, files)
	shows := func(name, problem string) {
		t.Helper()
		f.store.Review()
		f.store.Review()
		if c, _ := f.handshake(insecureClient()); c.Subject.CommonName != name {
			t.Errorf("it shows %v, want %s", c.Subject, name)
		}
		if got := strings.Join(f.store.Problems(), "\n"); !strings.Contains(got, problem) || (got == "") != (problem == "") {
			t.Errorf("problems %q, want one of %q", got, problem)
		}
	}
	shows("one", "")
	two := sign(t, nil, "two", start.Add(300*24*time.Hour), false)
	two.write(files.Certificate, "")
	f.store.Review() // between the two files
	if f.log.Len() > 0 {
		t.Errorf("the key was about to come: %s", &f.log)
	}
	two.write(files.Certificate, files.Key)
	shows("two", "")
	three := sign(t, nil, "three", start.Add(200*24*time.Hour), false)
	three.write(files.Certificate, "")
	shows("two", "cannot load TLS certificate")
	if n := strings.Count(f.log.String(), "level=ERROR"); n != 1 {
		t.Errorf("%d complaints:\n%s", n, &f.log)
	}
	write(t, files.Key, []byte("-----BEGIN PRIV"))
	shows("two", "cannot load TLS certificate")
	sign(t, nil, "past", start.Add(-time.Minute), false).write(files.Certificate, files.Key)
	shows("two", "expired or not yet valid")
	three.write(files.Certificate, files.Key)
	shows("three", "")
}

// Files in other encodings are loaded at startup and on reload. Unusable ones are reported with their cause.
func TestFileFormats(t *testing.T) {
	at, later := t.TempDir(), start.Add(365*24*time.Hour)
	files := Files{Certificate: filepath.Join(at, "c"), Key: filepath.Join(at, "k"), Clients: filepath.Join(at, "ca")}
	ca := sign(t, nil, "ca", later, true)
	one, two := sign(t, ca, "one", later, false), sign(t, ca, "two", later, false)
	one.write(files.Key, files.Certificate) // swapped
	write(t, files.Clients, ca.certificate.Raw)
	f := open(t, files)

	two.write(files.Certificate, files.Key)
	chain := certfile.EncodeAuthorities([]*x509.Certificate{ca.certificate, two.certificate})
	write(t, files.Certificate, slices.Concat([]byte("\ufeff"), chain, chain[:100]))
	f.store.Review()
	if c, _ := f.handshake(insecureClient()); !c.Equal(two.certificate) || !strings.Contains(f.log.String(), "END line is missing") {
		t.Errorf("the broker presents %v and logged:\n%s", c.Subject, &f.log)
	}

	write(t, files.Key, []byte("-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n"))
	f.store.Review()
	f.store.Review()
	if got := strings.Join(f.store.Problems(), "\n"); !strings.Contains(got, "openssl pkey -in "+files.Key) {
		t.Errorf("problems: %q", got)
	}
}

// The log warns once a day, starting two weeks before the certificate expires.
func TestTheEndIsWarnedOf(t *testing.T) {
	at := t.TempDir()
	files := Files{Certificate: filepath.Join(at, "certificate"), Key: filepath.Join(at, "key")}
	ends := start.Add(20 * 24 * time.Hour)
	sign(t, nil, "one", ends, false).write(files.Certificate, files.Key)
	f := open(t, files)
	if !f.store.Ends().Equal(ends) {
		t.Errorf("it ends at %v", f.store.Ends())
	}
	var warned []int
	for hours := range 9 * 24 {
		f.now = start.Add(time.Duration(hours) * time.Hour)
		f.store.Review()
		if strings.Contains(f.log.String(), "expires soon") {
			warned = append(warned, hours)
		}
		f.log.Reset()
	}
	if want := []int{6*24 + 1, 7*24 + 1, 8*24 + 1}; !slices.Equal(warned, want) {
		t.Errorf("warned after %v hours, want %v", warned, want)
	}
	f.now = ends
	f.store.Review()
	f.store.Review()
	if len(f.store.Problems()) == 0 {
		t.Error("it has ended, and nobody says so")
	}
}

// A client CA that is also trusted for brokers is rejected, whether it is trusted directly or
// through its issuer.
func TestClientsAreNoBrokers(t *testing.T) {
	at, later := t.TempDir(), start.Add(24*time.Hour)
	files := Files{Clients: filepath.Join(at, "clients"), Brokers: filepath.Join(at, "brokers")}
	brokers := sign(t, nil, "brokers", later, true)
	brokers.write(files.Brokers, "")
	for name, clients := range map[string]*authority{
		"the same one": brokers, "one below it": sign(t, brokers, "clients", later, true), "": sign(t, nil, "clients", later, true),
	} {
		clients.write(files.Clients, "")
		_, err := Open(Options{Files: files, Hosts: func() []string { return nil }, Log: slog.New(slog.DiscardHandler)}, open(t, Files{}).secrets())
		if (err == nil) != (name == "") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func (f *fixture) secrets() []remote.Secret { return []remote.Secret{f.secret} }

func TestCertificateIsRenewedWhenTheClockIsSet(t *testing.T) {
	f := open(t, Files{})
	for _, years := range []int{-1, 2} {
		f.now = f.now.AddDate(years, 0, 0)
		f.store.Review()
		shown, _ := f.handshake(insecureClient())
		if err := certfile.CheckValidity("the handshake", f.now, shown); err != nil {
			t.Errorf("at %v: %v", f.now, err)
		}
	}
}
