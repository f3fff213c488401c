package access

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"math/big"
	"testing"
	"time"

	"troupe/partitions/catalog"
)

// leaf returns a certificate with the fields that revocation reads.
func leaf(t *testing.T, issuer, user string, serial int64, notBefore time.Time) *x509.Certificate {
	name := func(common string) (n pkix.Name, raw []byte) {
		sequence := pkix.Name{CommonName: common}.ToRDNSequence()
		raw, err := asn1.Marshal(sequence)
		if err != nil {
			t.Fatal(err)
		}
		n.FillFromRDNSequence(&sequence)
		return n, raw
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(serial), NotBefore: notBefore, DNSNames: []string{user + ".example"}}
	c.Issuer, c.RawIssuer = name(issuer)
	c.Subject, c.RawSubject = name(user)
	return c
}

func TestWhichCertificatesARevocationCovers(t *testing.T) {
	now := time.UnixMilli(1_700_000_000_400)
	second, cutoff := now.Truncate(time.Second), RevocationCutoff(1_700_000_000_400)
	own := clusterCAPrefix + "0123"
	byName := func(name string) catalog.Revocation { return catalog.Revocation{User: name, IssuedBefore: cutoff} }
	byFile := RevocationOf(leaf(t, "A", "ann", 10, now))
	for _, test := range []struct {
		name       string
		revocation catalog.Revocation
		cert       *x509.Certificate
		want       bool
	}{
		{"file", byFile, leaf(t, "A", "ann", 10, now), true},
		{"file, other serial", byFile, leaf(t, "A", "ann", 11, now), false},
		{"file, same serial from another CA", byFile, leaf(t, "B", "ann", 10, now), false},
		{"serial, any CA", catalog.Revocation{Serial: "0A"}, leaf(t, "B", "ann", 10, now), true},
		{"serial zero", catalog.Revocation{Serial: "00"}, leaf(t, "B", "ann", 0, now), true},
		{"name, same second", byName("ann"), leaf(t, "A", "ann", 1, second), true},
		{"name, next second", byName("ann"), leaf(t, "A", "ann", 1, second.Add(time.Second)), false},
		{"name, backdated, same second", byName("ann"), leaf(t, own, "ann", 1, second.Add(-Backdating)), true},
		{"name, backdated, next second", byName("ann"), leaf(t, own, "ann", 1, second.Add(time.Second-Backdating)), false},
		{"other name", byName("ben"), leaf(t, "A", "ann", 1, second), false},
		{"distinguished name", byName("CN=ann"), leaf(t, "A", "ann", 1, second), true},
		{"alternative name", byName("ann.example"), leaf(t, "A", "ann", 1, second), true},
	} {
		s := &catalog.Security{Revocations: []catalog.Revocation{test.revocation}}
		if got := CheckRevocation(s, test.cert) != nil; got != test.want {
			t.Errorf("%s: revoked = %v, want %v", test.name, got, test.want)
		}
	}
}

// A revoked certificate must not fall back to the permissions of an unauthenticated client.
func TestRevokedCertificateHasNoPermissions(t *testing.T) {
	c := leaf(t, "A", "ann", 10, time.Unix(1, 0))
	valid := &catalog.Security{Rules: []catalog.Rule{{
		Resource: catalog.ResourceCluster, Pattern: catalog.PatternLiteral, Name: catalog.ClusterName,
		Principal: "User:*", Host: "*", Operation: catalog.OperationAll, Permission: catalog.PermissionAllow,
	}}}
	revoked := &catalog.Security{Rules: valid.Rules, Revocations: []catalog.Revocation{RevocationOf(c)}}
	for _, user := range []string{"ann", ""} {
		i := (&Policy{Open: true}).Begin(Peer{Certificate: user, Leaf: c})
		if !i.MayCluster(valid, catalog.OperationAlter) {
			t.Errorf("user %q has no permission before the revocation", user)
		}
		err := i.Check(revoked, Needs{Cluster: catalog.OperationAlter})
		if i.Admitted(revoked) || err == nil || err.Error() != i.Revoked(revoked).Error() {
			t.Errorf("user %q after the revocation: %v", user, err)
		}
	}

	other := (&Policy{}).Begin(Peer{Certificate: "ben", Leaf: leaf(t, "A", "ben", 11, time.Unix(1, 0))})
	if n := testing.AllocsPerRun(100, func() { _ = other.Revoked(revoked) }); n != 0 {
		t.Errorf("checking a valid certificate allocates %v times per request", n)
	}
}
