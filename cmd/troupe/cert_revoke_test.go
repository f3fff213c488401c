package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"io"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/actors/remote"
	securitycmd "troupe/cmd/troupe/internal/command/security"
	"troupe/simulation/testenv"
)

// newCertificate returns a certificate signed by ca, or a new CA if ca is nil.
func newCertificate(t *testing.T, ca *tls.Certificate, name string, serial int64, notAfter time.Time) *tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(serial), Subject: pkix.Name{CommonName: name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: notAfter, IsCA: ca == nil, BasicConstraintsValid: true,
	}
	if ca == nil {
		ca = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	raw, err := x509.CreateCertificate(rand.Reader, template, ca.Leaf, &key.PublicKey, ca.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(raw)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Certificate{Certificate: [][]byte{raw}, PrivateKey: key, Leaf: leaf}
}

// publicFile writes a file that holds no secret and returns its path.
func publicFile(t *testing.T, name string, data []byte) string {
	t.Helper()
	path := privateFile(t, name, data)
	if err := os.Chmod(path, 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func certificatePEM(c *tls.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Leaf.Raw})
}

// kafkaMetadata sends a Metadata request and reads the response.
func kafkaMetadata(conn *tls.Conn) error {
	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrMetadataRequest(), 1)); err != nil {
		return err
	}
	var size [4]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return err
	}
	_, err := io.CopyN(io.Discard, conn, new(big.Int).SetBytes(size[:]).Int64())
	return err
}

func TestCertificateRevocation(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	directory, tomorrow := t.TempDir(), time.Now().Add(24*time.Hour)
	ca := newCertificate(t, nil, "Example CA", 1, tomorrow)
	caFile := publicFile(t, "ca.pem", certificatePEM(ca))
	kafka := freeAddress(t)
	flags := []string{"--http", "127.0.0.1:0", "--kafka", kafka, "--client-authority", caFile}
	p := processAt(t, directory, "127.0.0.1:0", flags...)
	if p == nil {
		t.FailNow()
	}
	secret := filepath.Join(directory, "data", "secret")
	authority := []byte(must(t, "", "cert", "authority", "--secret-file", secret))
	authorityFile := publicFile(t, "authority.pem", authority)
	admin := func(line string, ok bool, want ...string) result {
		t.Helper()
		return expectOutput(t, line+" --broker "+p.Gateway+" --secret-file "+secret, ok, want...)
	}
	use := func(file string, valid bool) {
		t.Helper()
		want := map[bool]string{true: "orders", false: "ask an administrator for a new one\n"}[valid]
		expectOutput(t, "topic list --broker "+p.Gateway+" --authority "+authorityFile+" --certificate "+file, valid, want)
	}
	issue := func(name string) (file, serial string) {
		t.Helper()
		r := troupe(t, "", "cert", "client", name, "--secret-file", secret)
		_, serial, found := strings.Cut(strings.TrimSpace(r.problems), "troupe cert revoke --serial ")
		if !found {
			t.Fatalf("cert client: exit %d: %s", r.code, r.problems)
		}
		return privateFile(t, name+".pem", []byte(r.out)), serial
	}
	admin("topic create orders", true)
	admin("acl allow * read topic:*", true)
	first, _ := issue("billing")
	second, serial := issue("billing")
	third, _ := issue("billing")

	// Open connections on the Kafka and HTTP ports.
	pair, err := tls.LoadX509KeyPair(first, first)
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{pair}}
	config.RootCAs.AppendCertsFromPEM(authority)
	dialKafka := func() *tls.Conn {
		conn, err := tls.Dial("tcp", kafka, config)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	browser := &http.Client{Transport: &http.Transport{TLSClientConfig: config}}
	defer browser.CloseIdleConnections()
	wantStatus := func(want int) {
		t.Helper()
		for _, path := range []string{"/topics", "/metrics"} {
			resp, err := browser.Get("https://" + p.HTTP + path)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = io.Copy(io.Discard, resp.Body)
			resp.Body.Close()
			if resp.StatusCode != want {
				t.Errorf("GET %s: status %d, want %d", path, resp.StatusCode, want)
			}
		}
	}
	open := dialKafka()
	if err := kafkaMetadata(open); err != nil {
		t.Fatal(err)
	}
	wantStatus(http.StatusOK)
	use(first, true)

	admin("cert revoke "+first, true, `subject "CN=billing"`)
	use(first, false)
	use(second, true)
	wantStatus(http.StatusForbidden)
	if kafkaMetadata(open) == nil {
		t.Error("an open Kafka connection was served after the revocation")
	}
	if _, err := dialKafka().Read(make([]byte, 1)); err == nil || !strings.Contains(err.Error(), "bad certificate") {
		t.Errorf("new Kafka connection: %v", err)
	}

	admin("cert revoke --serial "+strings.ToLower(serial), true, serial)
	use(second, false)
	use(third, true)
	admin("cert revoke --name billing", true, `all certificates of user "billing"`)
	replacement, _ := issue("billing")
	use(third, false)
	use(replacement, true)

	// A certificate from --client-authority, revoked by a DER file.
	external := newCertificate(t, ca, "ann", 10, tomorrow)
	text, err := remote.EncodePEM(external)
	if err != nil {
		t.Fatal(err)
	}
	externalFile := privateFile(t, "ann.pem", text)
	use(externalFile, true)
	expired := newCertificate(t, ca, "ben", 11, time.Now().Add(-time.Minute))
	admin("cert revoke "+publicFile(t, "ann.der", external.Leaf.Raw)+" "+
		publicFile(t, "chain.pem", append(certificatePEM(expired), certificatePEM(ca)...)), true)
	use(externalFile, false)
	admin("cert revoked", true, "CN=Example CA", "all issued before", serial)

	// Deleting the last user does not turn logins off, and a restart changes nothing.
	admin("user create eve", true)
	admin("user delete eve", true, "Clients must still log in")
	log, err := os.ReadFile(filepath.Join(directory, "broker.log"))
	for _, want := range []string{"certificate revocations changed", "revoked certificate rejected", serial} {
		if !strings.Contains(string(log), want) {
			t.Errorf("the broker's log lacks %q (%v)", want, err)
		}
	}
	p.Kill()
	p = processAt(t, directory, "127.0.0.1:0", append(flags, "--kafka", "")...)
	if p == nil {
		t.FailNow()
	}
	expectOutput(t, "topic list --broker "+p.Gateway, false, "LOGIN_REQUIRED")
	if status, _ := get(t, p.HTTP, "/cluster"); status != http.StatusUnauthorized {
		t.Errorf("GET /cluster without a login: status %d", status)
	}
	use(third, false)

	admin("cert unrevoke "+first, true, "is still revoked")
	admin("cert unrevoke --name billing --serial 99", false, "no revocation for serial 99; nothing was changed")
	use(first, false)
	admin("cert unrevoke --name billing --expired", true, "CN=ben")
	use(first, true)
	var left securitycmd.JSONRevocations
	if err := json.Unmarshal([]byte(admin("cert revoked --output json", true).out), &left); err != nil {
		t.Fatal(err)
	}
	if r := left.Revocations; len(r) != 2 || r[0].Subject+r[1].Subject != "CN=ann" {
		t.Errorf("remaining revocations: %+v", r)
	}
}

func TestCertRevokeRejectsBadInput(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	ca := newCertificate(t, nil, "Example CA", 1, time.Now())
	good := certificatePEM(newCertificate(t, ca, "ann", 2, time.Now()))
	for arguments, want := range map[string]string{
		"":                                     "nothing to revoke",
		"billing":                              "use --name or --serial",
		"--serial xyz":                         "hex digits",
		"--serial " + strings.Repeat("ab", 32): "fingerprint",
		"--name *":                             "reserved",
		"--name ann --issued-before 2999-01-01T00:00:00Z":                         "in the past",
		"--serial 0A --issued-before 2020-01-01T00:00:00Z":                        "requires --name",
		publicFile(t, "ca.pem", certificatePEM(ca)):                               "only CA certificates",
		publicFile(t, "client.bin", []byte{0x30, 0x82, 0, 1}):                     "contains no certificate",
		publicFile(t, "cut.pem", []byte(string(good)+string(good[:len(good)/2]))): "damaged",
	} {
		expectOutput(t, "cert revoke --broker "+freeAddress(t)+" "+arguments, false, want)
	}
}
