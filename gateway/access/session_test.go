package access

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"strings"
	"testing"
	"time"

	"troupe/partitions/catalog"
)

// wantSession checks that a session has ended for a reason, or goes on if that is "".
func wantSession(t *testing.T, what string, i *Identity, s *catalog.Security, why sessionEnd) {
	t.Helper()
	err := i.CheckSession(s, 0)
	ended := errors.Is(err, ErrSessionExpired) && strings.Contains(err.Error(), string(why))
	if why == "" && err != nil || why != "" && !ended || i.Expired(s, 0) != (why != "") || !i.HasCredential() {
		t.Errorf("%s: got %v, want %q", what, err, why)
	}
}

// passwordSessions logs in with each mechanism.
func passwordSessions(t *testing.T, p *Policy, s *catalog.Security, user, password string) map[string]*Identity {
	t.Helper()
	all := map[string]*Identity{plain: p.Begin(encrypted)}
	if failure := all[plain].Password(s, 0, user, password); failure != nil {
		t.Fatal(failure)
	}
	for _, m := range scramMechanisms {
		all[m.String()] = p.Begin(encrypted)
		if err := scramClient(all[m.String()], s, m, user, password, ""); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

func TestSessionEndsWithItsPassword(t *testing.T) {
	s := addUser(&catalog.Security{}, 7, "ann", "first")
	changed, only256 := addUser(s, 7, "ann", "second"), *s
	only256.Users = s.Users.With("ann", &catalog.User{Name: "ann", Since: 7, Credentials: s.Users.At("ann").Credentials[:1]})
	for mechanism, i := range passwordSessions(t, &Policy{}, s, "ann", "first") {
		wantSession(t, mechanism+", another user", i, addUser(s, 8, "ben", "other"), "")
		wantSession(t, mechanism+", changed", i, changed, endPassword)
		wantSession(t, mechanism+", moved", i.At(Peer{Host: "192.0.2.1"}), changed, endPassword)
		wantSession(t, mechanism+", deleted", i, &catalog.Security{}, endUser)
		wantSession(t, mechanism+", recreated", i, addUser(s, 9, "ann", "first"), endUser)
		used512 := map[string]sessionEnd{catalog.ScramSHA512.String(): endPassword}
		wantSession(t, mechanism+", without SHA-512", i, &only256, used512[mechanism])
		if !i.Admitted(changed) {
			t.Errorf("%s: a request that was accepted before the change is denied", mechanism)
		}
		if failure := i.Password(changed, 0, "ann", "second"); failure != nil {
			t.Fatal(failure)
		}
		wantSession(t, mechanism+", logged in again", i, changed, "")
	}
	wantSession(t, "certificate", (&Policy{}).Begin(Peer{Certificate: "ann"}), changed, "")
}

func TestSessionEndsWithItsSecret(t *testing.T) {
	key, s := []byte("key"), &catalog.Security{}
	operators := OperatorCredentials(key, "old", "new")
	p := &Policy{Operators: func() []catalog.Credential { return operators }}
	old, kept := passwordSessions(t, p, s, catalog.Operator, "old"), passwordSessions(t, p, s, catalog.Operator, "new")
	operators = OperatorCredentials(key, "new")
	for mechanism := range old {
		wantSession(t, mechanism+", removed", old[mechanism], s, endSecret)
		wantSession(t, mechanism+", kept", kept[mechanism], s, "")
	}
}

func TestSessionEndsWithItsCertificate(t *testing.T) {
	s, end := addUser(&catalog.Security{}, 7, "ann", "first"), time.Unix(1000, 0)
	for first := range 3 { // the leaf, an intermediate CA and the root
		var chain []*x509.Certificate
		for range 3 {
			chain = append(chain, &x509.Certificate{NotAfter: end.Add(time.Hour)})
		}
		chain[first].NotAfter = end
		now, trusted := end, chain[2]
		p := &Policy{Now: func() time.Time { return now }, Trusts: func(c *x509.Certificate) bool { return c == trusted }}
		i := p.Begin(encrypted.WithCertificate(&tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{chain}}))
		wantSession(t, "in its last second", i, s, "")
		trusted = nil
		wantSession(t, "without its CA", i, s, endAuthority)
		trusted, now = chain[2], end.Add(time.Second)
		wantSession(t, "expired", i, s, endCertificate)
		if failure := i.Password(s, 0, "ann", "first"); failure != nil {
			t.Fatal(failure)
		}
		wantSession(t, "expired, with a password", i, s, endCertificate)
	}
}
