package main

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors/remote"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/login"
	"troupe/gateway/protocol"
	"troupe/simulation/testenv"
)

func writePrivate(t *testing.T, name string, data []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// setDefaultLogin replaces the default login file in a configuration directory of the test's own.
func setDefaultLogin(t *testing.T, l login.Login) {
	t.Helper()
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", "")
	if err := l.WriteFile(login.Default()); err != nil {
		t.Fatal(err)
	}
}

func readLogin(t *testing.T, path string) login.Login {
	t.Helper()
	l, err := login.ReadFile("", path)
	if err != nil {
		t.Fatal(err)
	}
	return *l
}

// expectExit runs a command line and checks its exit code and parts of its output.
func expectExit(t *testing.T, line string, code int, parts ...string) {
	t.Helper()
	r := troupe(t, "", strings.Fields(line)...)
	if r.code != code || slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(r.out+r.problems, p) }) {
		t.Errorf("troupe %s: exit %d, %s%swant exit %d and %q", line, r.code, r.out, r.problems, code, parts)
	}
}

func TestLoginFileCoversTheCluster(t *testing.T) {
	testenv.Long(t)
	secret := writePrivate(t, "secret", []byte(must(t, "", "secret", "new")))
	members := cluster(t, 3, "--secret-file", secret)
	a, b, c := members[0].Gateway, members[1].Gateway, members[2].Gateway
	for _, at := range []string{a, b, c} {
		awaitTopic(t, at, "__catalog", "a catalog on all three", fullyInSync)
	}
	awaitCluster(t, b, "three live brokers", func(d *protocol.DescribeClusterResponse) bool { return allAlive(d, 3) })
	path := filepath.Join(t.TempDir(), "ann.yaml")
	must(t, "", "--secret-file", secret, "--broker", b, "user", "create", "ann", "--admin", "--save", path)
	saved := readLogin(t, path)
	if saved.Broker != b+","+a+","+c && saved.Broker != b+","+c+","+a {
		t.Fatalf("the file lists %s, want %s and then %s and %s", saved.Broker, b, a, c)
	}

	// Earlier releases saved one broker.
	saved.Broker = b
	setDefaultLogin(t, saved)
	members[1].Kill()
	for _, line := range []string{"--login " + path + " topic list", "--broker " + c + " topic list"} {
		// The other brokers may not have applied the new user yet.
		deadline := time.Now().Add(time.Minute)
		for r := (result{code: cli.ExitFailed}); r.code != cli.ExitOK; r = troupe(t, "", strings.Fields(line)...) {
			if time.Now().After(deadline) {
				t.Fatalf("troupe %s: %s", line, r.problems)
			}
		}
	}
	expectExit(t, "--broker "+c+" topic list", cli.ExitOK, "visible to user ann")

	members[0].Kill()
	members[2].Kill()
	expectExit(t, "--login "+path+" topic list", cli.ExitFailed, "cannot reach any of the brokers", a+" (", b+" (", c+" (")
}

// companyCertificate returns a self-signed certificate for loopback, which is also its own CA.
func companyCertificate(t *testing.T) (der, withKey []byte) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "company"}, NotAfter: time.Now().AddDate(1, 0, 0),
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	if der, err = x509.CreateCertificate(rand.Reader, template, template, key.Public(), key); err != nil {
		t.Fatal(err)
	}
	if withKey, err = remote.EncodePEM(&tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}); err != nil {
		t.Fatal(err)
	}
	return der, withKey
}

// The default login must not reach another cluster, even one with a certificate from the same CA.
func TestDefaultLoginStaysInItsCluster(t *testing.T) {
	testenv.Long(t)
	der, withKey := companyCertificate(t)
	ca, pair := writePrivate(t, "ca.der", der), writePrivate(t, "pair.pem", append([]byte("\ufeff"), withKey...))
	own, _ := serving(t, "--certificate", pair, "--key", pair)
	sameCA, stopSameCA := serving(t, "--certificate", pair, "--key", pair)
	otherCA, stopOtherCA := serving(t)

	path := filepath.Join(t.TempDir(), "ann.yaml")
	must(t, "", "--broker", own.Gateway, "--authority", pair, "user", "create", "ann", "--admin", "--save", path)
	saved := readLogin(t, path)
	if bytes.Contains(saved.Authority, []byte(" KEY-----")) || !bytes.HasPrefix(saved.Authority, []byte("-----BEGIN CERT")) {
		t.Error("the saved authority is not just the CA certificate in plain PEM")
	}
	saved.Broker = strings.Replace(own.Gateway, "127.0.0.1", "localhost", 1)
	setDefaultLogin(t, saved)
	expectExit(t, "topic list --broker "+own.Gateway, cli.ExitOK, "visible to user ann")
	expectExit(t, "topic list --authority "+ca+" --broker "+own.Gateway, cli.ExitOK, "visible to user ann")
	expectExit(t, "topic list --authority system --broker "+own.Gateway, cli.ExitFailed, "--authority selects another CA")

	for gateway, reason := range map[string]string{
		sameCA.Gateway: "the cluster named in the login file does not advertise", otherCA.Gateway: "no certificate from that login's CA",
	} {
		expectExit(t, "user create ben --broker "+gateway, cli.ExitOK, "created user ben")
		expectExit(t, "topic list --broker "+gateway, cli.ExitFailed, "LOGIN_REQUIRED", "default login", reason)
	}
	if log := strings.Join(append(stopSameCA(), stopOtherCA()...), "\n"); strings.Contains(log, "login failed") {
		t.Errorf("another cluster was offered the login:\n%s", log)
	}
}
