package access

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"net"
	"net/url"
	"strings"
	"testing"
)

// Each part of a certificate yields a user name if it is present exactly once.
func TestCertificatesNameUsers(t *testing.T) {
	type names = []pkix.AttributeTypeAndValue
	cn := func(name string) pkix.AttributeTypeAndValue {
		return pkix.AttributeTypeAndValue{Type: commonNameType, Value: name}
	}
	uri := &url.URL{Scheme: "spiffe", Host: "example.org", Path: "/billing"}
	for _, c := range []struct {
		by      CertificateName
		subject names
		other   x509.Certificate
		user    string
		wantErr string // expected error, if there is no user name
	}{
		{by: "", subject: names{cn("ann")}, user: "ann"},
		{by: CommonName, subject: names{cn("ann")}, user: "ann"},
		{by: CommonName, subject: names{cn("ann"), cn("_operator")}, wantErr: "2 common names"},
		{by: CommonName, other: x509.Certificate{DNSNames: []string{"ann"}}, wantErr: "no common name"},
		{by: CommonName, subject: names{cn("_operator")}, wantErr: "choose another name"},
		{by: CommonName, subject: names{cn("a\nb")}, wantErr: "control characters"},
		{by: DistinguishedName, subject: names{cn("ann")}, user: "CN=ann"},
		{by: DistinguishedName, wantErr: "no subject"},
		{by: DistinguishedName, subject: names{cn(strings.Repeat("a", 250))}, wantErr: "must be 1 to 249"},
		{by: AlternativeName, other: x509.Certificate{DNSNames: []string{"billing.example"}}, user: "billing.example"},
		{by: AlternativeName, other: x509.Certificate{EmailAddresses: []string{"ann@example"}}, user: "ann@example"},
		{by: AlternativeName, other: x509.Certificate{IPAddresses: []net.IP{net.IPv4(10, 0, 0, 5)}}, user: "10.0.0.5"},
		{by: AlternativeName, other: x509.Certificate{URIs: []*url.URL{uri}}, user: "spiffe://example.org/billing"},
		{by: AlternativeName, other: x509.Certificate{DNSNames: []string{"a"}, URIs: []*url.URL{uri}}, wantErr: "2 subject alternative names"},
		{by: AlternativeName, subject: names{cn("ann")}, wantErr: "no subject alternative name"},
	} {
		one := c.other
		var sets pkix.RDNSequence
		for _, name := range c.subject {
			sets = append(sets, pkix.RelativeDistinguishedNameSET{name})
		}
		raw, err := asn1.Marshal(sets)
		if err != nil {
			t.Fatal(err)
		}
		one.RawSubject, one.Subject.Names = raw, c.subject
		user, err := c.by.User(&one)
		if user != c.user || (err == nil) != (c.wantErr == "") || err != nil && !strings.Contains(err.Error(), c.wantErr) {
			t.Errorf("%q of %v: user %q, %v", c.by, c.subject, user, err)
		}
	}
}

// TestDistinguishedName compares subjects with the output of Java's X500Principal.getName, which
// Kafka's ACLs use.
func TestDistinguishedName(t *testing.T) {
	a := func(value any, numbers ...int) pkix.AttributeTypeAndValue {
		return pkix.AttributeTypeAndValue{Type: numbers, Value: value}
	}
	mail, err := asn1.MarshalWithParams("ann@example", "ia5")
	if err != nil {
		t.Fatal(err)
	}
	for want, sets := range map[string]pkix.RDNSequence{
		"CN=ann,OU=sales,O=Example\\, Inc.,L=Oslo,ST=Oslo,C=NO": {
			{a("NO", 2, 5, 4, 6)}, {a("Oslo", 2, 5, 4, 8)}, {a("Oslo", 2, 5, 4, 7)}, {a("Example, Inc.", 2, 5, 4, 10)}, {a("sales", 2, 5, 4, 11)}, {a("ann", 2, 5, 4, 3)},
		},
		"CN=Zoë+UID=zoe,DC=example,DC=org": {
			{a("org", 0, 9, 2342, 19200300, 100, 1, 25)}, {a("example", 0, 9, 2342, 19200300, 100, 1, 25)}, {a("Zoë", 2, 5, 4, 3), a("zoe", 0, 9, 2342, 19200300, 100, 1, 1)},
		},
		`1.2.840.113549.1.9.1=#160b616e6e406578616d706c65,CN=\ a\=\#b\ `: {{a(" a=#b ", 2, 5, 4, 3)}, {a(asn1.RawValue{FullBytes: mail}, 1, 2, 840, 113549, 1, 9, 1)}},
		"": {},
	} {
		raw, err := asn1.Marshal(sets)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := distinguishedName(raw); got != want || err != nil {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
	if _, err := distinguishedName([]byte("no subject")); err == nil {
		t.Error("no subject has a name")
	}
}
