package remote

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions/id"
)

// TestHelloStays pins the bytes of a hello, which brokers of other versions read.
func TestHelloStays(t *testing.T) {
	i := Identity{Cluster: 0x0102030405060708, Node: 0x1112131415161718, Incarnation: 3, Nonce: 0xF1F2F3F4F5F6F7F8, Epoch: 0x212345678}
	const body = "0030" + "0102030405060708" + "1112131415161718" + "0000000000000003" + "f1f2f3f4f5f6f7f8" + "0000000212345678" + "0000000000000009"
	for want, h := range map[string]hello{
		"f554524c0301" + body:       {kind: helloMain, from: i, to: 9},
		"f554524c0302" + body:       {kind: helloBulk, from: i, to: 9},
		"f554524c0303" + body:       {kind: helloAccepted, from: i, to: 9},
		"f554524c0304" + "00026e6f": {kind: helloRejected, reason: "no"},
		"f554524c0305" + "0000":     {kind: helloDisowned},
	} {
		if got := hex.EncodeToString(h.encode()); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	long := hello{kind: helloRejected, reason: strings.Repeat("x", 1<<16)}
	if h, err := readHello(bytes.NewReader(long.encode())); err != nil || len(h.reason) != maxReasonBytes {
		t.Errorf("a long reason arrives with %d bytes, %v", len(h.reason), err)
	}
}

func FuzzReadHello(f *testing.F) {
	f.Add([]byte(helloOf(guest)))
	f.Add(hello{kind: helloRejected, reason: "no"}.encode())
	f.Add([]byte("\xf5TRL\x04"))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		r := bytes.NewReader(b)
		h, err := readHello(r)
		if err != nil {
			if !errors.Is(err, errHandshake) && !errors.Is(err, errVersion) && len(b) >= helloHeader {
				t.Fatal(err)
			}
			return
		}
		if again := h.encode(); !bytes.Equal(again, b[:len(b)-r.Len()]) {
			t.Fatalf("%x parses and encodes to %x", b, again)
		}
	})
}

// TestAcquaintances distinguishes the instances of nodes.
func TestAcquaintances(t *testing.T) {
	k := &knownPeers{self: Identity{Cluster: 1, Node: 1, Incarnation: 1, Epoch: 7}, remember: func(Identity) {}, lastSeen: map[id.Node]Identity{}}
	for i, c := range []struct {
		says Identity
		want error
	}{
		{Identity{1, 2, 5, 10, 7}, nil},
		{Identity{1, 2, 5, 10, 7}, nil},
		{Identity{1, 2, 5, 11, 7}, errTwin},
		{Identity{1, 2, 4, 10, 7}, errTwin},
		{Identity{1, 2, 6, 12, 7}, nil},
		{Identity{1, 2, 5, 10, 7}, errTwin},
		{Identity{2, 2, 7, 10, 7}, errCluster},
		{Identity{1, 1, 2, 0, 7}, errTwin},
		{Identity{1, 1, 1, 9, 7}, errTwin},
		{Identity{1, 1, 1, 0, 7}, errWrongBroker}, // itself
		{Identity{1, 3, 1, 0, 7}, nil},
		{Identity{1, 2, 6, 12, 7}, nil},
		{Identity{1, 2, 7, 13, 6}, errEpoch},
		{Identity{1, 2, 7, 13, 8}, errEpoch},
		{Identity{1, 2, 6, 12, 7}, nil}, // what is refused is not remembered
	} {
		if err := k.admit(c.says); !errors.Is(err, c.want) {
			t.Errorf("%d: %+v: %v, want %v", i, c.says, err, c.want)
		}
	}
	for n := range id.Node(maxKnownPeers) {
		_ = k.admit(Identity{1, n + 10, 1, 0, 7}) // the last two are too many
	}
	if err := k.admit(Identity{1, 1 << 40, 1, 0, 7}); !errors.Is(err, errLimit) || len(k.lastSeen) != maxKnownPeers {
		t.Errorf("%v, with %d remembered", err, len(k.lastSeen))
	}
}

// TestCertificateNames parses the broker's name in a certificate. A malformed one matches no
// broker.
func TestCertificateNames(t *testing.T) {
	type name struct {
		cluster id.Cluster
		node    id.Node
		named   bool
	}
	for text, want := range map[string]name{
		"troupe://00000000000000c1/0000000000000009":     {0xc1, 9, true},
		"troupe://00000000000000c1/0000000000000000":     {named: true},
		"troupe://c1/0000000000000009":                   {named: true},
		"troupe://00000000000000c1/0000000000000009/":    {named: true},
		"troupe://00000000000000C1/0000000000000009":     {named: true},
		"troupe://00000000000000c1:1/0000000000000009":   {named: true},
		"troupe://00000000000000c1/0000000000000009?a=b": {named: true},
		"troupe:":            {named: true},
		"https://troupe/a/b": {},
	} {
		u, err := url.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		var got name
		got.cluster, got.node, got.named = namedBy(&x509.Certificate{URIs: []*url.URL{u}})
		if d := cmp.Diff(want, got, cmp.AllowUnexported(name{})); d != "" {
			t.Errorf("%s (-want +got):\n%s", text, d)
		}
	}
	two := []*url.URL{nameOf(1, 2), nameOf(1, 3)}
	if _, node, named := namedBy(&x509.Certificate{URIs: two}); node != 0 || !named {
		t.Errorf("two names are node %v's", node)
	}
}

// TestAuthoritiesAgree checks that two brokers derive the same CA, byte for byte.
func TestAuthoritiesAgree(t *testing.T) {
	var raw [2]string
	for i := range raw {
		a, err := newAuthority(Secret{first})
		if err != nil {
			t.Fatal(err)
		}
		raw[i] = string(a.certificate.Raw)
	}
	if raw[0] != raw[1] {
		t.Error("two brokers make two authorities of one secret")
	}
}

// TestExpired checks that certificates are rejected outside their validity period.
func TestExpired(t *testing.T) {
	now := time.Now()
	k := &keyring{self: guest, now: func() time.Time { return now }}
	if err := k.setSecrets(secrets(first)); err != nil {
		t.Fatal(err)
	}
	own, err := k.certificate()
	if err != nil {
		t.Fatal(err)
	}
	begun := now
	for _, c := range []struct {
		at   time.Duration
		fine bool
	}{{0, true}, {-validBefore - time.Minute, false}, {validAfter - time.Minute, true}, {validAfter + time.Minute, false}} {
		now = begun.Add(c.at)
		if err := k.verify([]*x509.Certificate{own.Leaf}, x509.ExtKeyUsageClientAuth, ""); (err == nil) != c.fine || err != nil && !errors.Is(err, errUntrusted) {
			t.Errorf("after %v: %v", c.at, err)
		}
	}
}

// TestRefusalsAreToldOnce counts log lines per cause and peer, and checks that the throttles are
// bounded.
func TestRefusalsAreToldOnce(t *testing.T) {
	log := newMemory()
	now := time.Now()
	r := &peerLog{log: slog.New(log), now: func() time.Time { return now }, throttles: map[logKey]*logThrottle{}}
	lines := func() int { return strings.Count(log.String(), "level=WARN") }
	for range 1000 {
		r.warn("refused", "a", errTwin)
		r.warn("refused", "a", errCluster)
		r.warn("refused", "b", errTwin)
		r.warn("refused", "b", errReplaced)
	}
	if n := lines(); n != 3 {
		t.Errorf("%d lines, want 3:\n%s", n, log)
	}
	now = now.Add(logInterval)
	r.warn("refused", "a", errTwin)
	log.says(t, "times=1000", "copied directory", "next=")
	for i := range 10 * maxThrottles {
		r.warn("refused", fmt.Sprint(i), errHandshake)
	}
	if len(r.throttles) > maxThrottles+len(nextSteps) {
		t.Errorf("%d causes and peers are remembered", len(r.throttles))
	}
	for _, s := range nextSteps {
		if s.cause == "" || s.next == "" {
			t.Errorf("%v has no next step", s.err)
		}
	}
}

// TestWarningsAreTakenBack checks that the first link after a warning is logged, and that others
// are rate-limited like warnings.
func TestWarningsAreTakenBack(t *testing.T) {
	log := newMemory()
	r := &peerLog{log: slog.New(log), now: time.Now, throttles: map[logKey]*logThrottle{}}
	for _, warned := range []bool{false, true, true} { // the last warning is throttled
		if warned {
			r.warn("cannot connect to peer", "a", errBroken)
		}
		r.linked("a")
		r.linked("a")
	}
	if n := strings.Count(log.String(), "peer connected"); n != 2 {
		t.Errorf("%d links are told, want 2:\n%s", n, log)
	}
}

func recordSecret(log *memory, s Secret) { slog.New(log).Info("secret", "it", s, "them", []Secret{s}) }

// TestReview reverifies a month-old link after the keys have changed. It ends only if its CA is no
// longer trusted.
func TestReview(t *testing.T) {
	now := time.Now()
	k := &keyring{self: guest, now: func() time.Time { return now }}
	ring := func(texts ...string) func() error { return func() error { return k.setSecrets(secrets(texts...)) } }
	if err := ring(first)(); err != nil {
		t.Fatal(err)
	}
	own, err := k.certificate()
	if err != nil {
		t.Fatal(err)
	}
	conn := &secureConn{chain: []*x509.Certificate{own.Leaf}, began: now}
	now = now.Add(30 * 24 * time.Hour)
	// roots are an operator's, with a renewed certificate for the same key that is valid for a year
	// from begins.
	roots := func(s string, begins time.Time) func() error {
		return func() error {
			a, err := newAuthority(Secret{s})
			if err != nil {
				return err
			}
			template := *a.certificate
			template.NotBefore, template.NotAfter = begins, begins.AddDate(1, 0, 0)
			c, err := sign(&template, &template, a.key.Public().(ed25519.PublicKey), a.key)
			if err != nil {
				return err
			}
			pool := x509.NewCertPool()
			pool.AddCert(c)
			return k.setCertificates(Certificates{Own: *own, Roots: pool})
		}
	}
	for _, c := range []struct {
		name   string
		change func() error
		fine   bool
	}{
		{"the same secret", ring(first), true},
		{"one more", ring(second, first), true},
		{"another", ring(second), false},
		{"an authority that was renewed", roots(first, now.Add(-time.Hour)), true},
		{"one that has expired since", roots(first, conn.began.AddDate(-1, 0, 1)), true},
		{"one that had expired before", roots(first, conn.began.AddDate(-2, 0, 0)), false},
		{"another authority", roots(second, now.Add(-time.Hour)), false},
	} {
		if err := c.change(); err != nil {
			t.Fatal(err)
		}
		if err := k.reverify(conn, x509.ExtKeyUsageClientAuth, ""); (err == nil) != c.fine || err != nil && !errors.Is(err, errUntrusted) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
	if err := k.verify(conn.chain, x509.ExtKeyUsageClientAuth, ""); !errors.Is(err, errUntrusted) {
		t.Errorf("a new link by an expired certificate: %v", err)
	}
}

// TestReturnIsTold: the log reports that a broker is back, however soon after it left.
func TestReturnIsTold(t *testing.T) {
	log := newMemory()
	r := &peerLog{log: slog.New(log), now: time.Now, throttles: map[logKey]*logThrottle{}}
	r.linked("b")
	r.linked("b")
	r.left("b")
	r.linked("b")
	if n := strings.Count(log.String(), "peer connected"); n != 2 {
		t.Errorf("told %d times:\n%s", n, log.String())
	}
}
