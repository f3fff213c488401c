package access

import (
	"crypto/x509"
	"encoding/asn1"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// CertificateName selects the part of a client certificate that is used as the user name.
type CertificateName string

// The values of CertificateName. An empty one means CommonName.
const (
	CommonName        CertificateName = "cn"  // the subject's common name
	DistinguishedName CertificateName = "dn"  // the whole subject in RFC 2253 form, as in Kafka: CN=ann,OU=sales,O=Example
	AlternativeName   CertificateName = "san" // the only subject alternative name: a host, email address, IP address or URI
)

var commonNameType = asn1.ObjectIdentifier{2, 5, 4, 3}

// User returns the user name in a certificate, or an error for the client and the log. Several
// candidate names are an error, because their order is up to the issuer.
func (n CertificateName) User(c *x509.Certificate) (name string, err error) {
	var names []string
	what := "common name"
	switch n {
	case DistinguishedName:
		what = "subject"
		if name, err = distinguishedName(c.RawSubject); err != nil {
			return "", errors.New("cannot parse the subject of the client certificate")
		}
		if name != "" {
			names = append(names, name)
		}
	case AlternativeName:
		what = "subject alternative name"
		names = append(append(names, c.DNSNames...), c.EmailAddresses...)
		for _, ip := range c.IPAddresses {
			names = append(names, ip.String())
		}
		for _, uri := range c.URIs {
			names = append(names, uri.String())
		}
	default:
		for _, one := range c.Subject.Names {
			if text, ok := one.Value.(string); ok && one.Type.Equal(commonNameType) {
				names = append(names, text)
			}
		}
	}
	switch {
	case len(names) == 0:
		return "", fmt.Errorf("the client certificate has no %s to use as the user name", what)
	case len(names) > 1:
		return "", fmt.Errorf("the client certificate has %d %ss; it must have exactly one to use as the user name",
			len(names), what)
	}
	if err := catalog.ValidUser(names[0]); err != nil {
		return "", fmt.Errorf("the %s of the client certificate is not a valid user name: %s",
			what, partitions.Reason(err, catalog.ErrInvalidUser))
	}
	return names[0], nil
}

// attribute is one attribute of a subject, and attributeSET a relative distinguished name.
// encoding/asn1 relies on the suffix SET.
type (
	attribute struct {
		Type  asn1.ObjectIdentifier
		Value asn1.RawValue
	}
	attributeSET []attribute
)

// attributeNames has the short names of RFC 2253. Other types are written as OIDs.
var attributeNames = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O", "2.5.4.11": "OU",
	"0.9.2342.19200300.100.1.1": "UID", "0.9.2342.19200300.100.1.25": "DC",
}

// distinguishedName formats a subject. It escapes the same characters as Java, so that ACLs written
// for Kafka match.
func distinguishedName(subject []byte) (string, error) {
	var sets []attributeSET
	if rest, err := asn1.Unmarshal(subject, &sets); err != nil || len(rest) > 0 {
		return "", errors.Join(err, errors.New("access: no subject"))
	}
	var b strings.Builder
	for i := len(sets) - 1; i >= 0; i-- { // the last one comes first
		for j, one := range sets[i] {
			if j > 0 {
				b.WriteByte('+')
			} else if b.Len() > 0 {
				b.WriteByte(',')
			}
			var value any
			if _, err := asn1.Unmarshal(one.Value.FullBytes, &value); err != nil {
				return "", err
			}
			name, known := attributeNames[one.Type.String()]
			if text, ok := value.(string); known && ok {
				b.WriteString(name + "=" + escaped(text))
			} else {
				b.WriteString(one.Type.String() + "=#" + hex.EncodeToString(one.Value.FullBytes))
			}
		}
	}
	return b.String(), nil
}

func escaped(text string) string {
	first, last := len(text)-len(strings.TrimLeft(text, " ")), len(strings.TrimRight(text, " "))
	var b strings.Builder
	for i, r := range text {
		if strings.ContainsRune(`,=+<>#;"\`, r) || r == ' ' && (i < first || i >= last) {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}
