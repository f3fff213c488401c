package access

import (
	"crypto/x509"
	"fmt"
	"log/slog"
	"math/big"
	"strings"
	"time"
	"unicode/utf8"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Backdating is how long before its issue time a certificate from a cluster's own CA becomes valid,
// so that brokers with a slow clock accept it. Revocation by user name relies on it: never change it.
const Backdating = time.Hour

// clusterCAPrefix starts the common name of every CA that is derived from a cluster secret.
const clusterCAPrefix = "Troupe client authority "

// issuedAt returns when a certificate was issued. For other CAs than a cluster's own, the start of
// the validity period is all that is known.
func issuedAt(c *x509.Certificate) id.Timestamp {
	at := c.NotBefore
	if strings.HasPrefix(c.Issuer.CommonName, clusterCAPrefix) {
		at = at.Add(Backdating)
	}
	return id.Timestamp(at.UnixMilli())
}

// RevocationCutoff returns the IssuedBefore that covers every certificate issued until now.
// Certificates record whole seconds, so it is the start of the next second.
func RevocationCutoff(now id.Timestamp) id.Timestamp { return now - now%1000 + 1000 }

// SerialText formats a serial number as catalog.Revocation holds it.
func SerialText(serial *big.Int) string {
	if serial.Sign() == 0 {
		return "00"
	}
	return fmt.Sprintf("%X", serial.Bytes())
}

// RevocationOf returns the revocation of one certificate. If the catalog cannot hold the name of
// the issuer, the revocation applies to the serial number from every CA.
func RevocationOf(c *x509.Certificate) catalog.Revocation {
	return catalog.Revocation{
		Serial: SerialText(c.SerialNumber), Issuer: storableName(c.RawIssuer), Subject: storableName(c.RawSubject),
		Expires: id.Timestamp(max(0, c.NotAfter.UnixMilli())),
	}
}

// storableName formats a distinguished name. It returns "" if a revocation cannot hold it.
func storableName(raw []byte) string {
	name, err := distinguishedName(raw)
	if err != nil || len(name) > catalog.MaxNameBytes || !utf8.ValidString(name) {
		return ""
	}
	return name
}

// Revoked is the error for a client that has presented a revoked certificate.
type Revoked struct {
	Serial string             // of the certificate
	By     catalog.Revocation // the revocation that covers it
}

// Error names the certificate and the next step.
func (r *Revoked) Error() string {
	scope := ""
	if r.By.User != "" {
		scope = fmt.Sprintf(", along with all certificates of %v", r.By)
	}
	return fmt.Sprintf("the client certificate with serial %s was revoked%s; ask an administrator for a new one",
		r.Serial, scope)
}

// CheckRevocation returns the reason why a certificate is revoked, or nil if it is not or c is nil.
//
// A revocation by user name matches each name that the certificate could log in with, so changing
// Policy.CertificateName does not make a revoked certificate valid.
func CheckRevocation(s *catalog.Security, c *x509.Certificate) *Revoked {
	if c == nil || len(s.Revocations) == 0 {
		return nil
	}
	serial := SerialText(c.SerialNumber)
	for _, issuer := range []string{storableName(c.RawIssuer), ""} {
		if r, found := s.Revocation(catalog.Revocation{Serial: serial, Issuer: issuer}); found {
			return &Revoked{Serial: serial, By: r}
		}
	}
	for _, field := range []CertificateName{CommonName, DistinguishedName, AlternativeName} {
		name, err := field.User(c)
		if err != nil {
			continue
		}
		if r, found := s.Revocation(catalog.Revocation{User: name}); found && issuedAt(c) < r.IssuedBefore {
			return &Revoked{Serial: serial, By: r}
		}
	}
	return nil
}

// Revoked returns the reason why the client's certificate is revoked in s, or nil. It allocates only
// for a new s.
func (i *Identity) Revoked(s *catalog.Security) *Revoked {
	if i.peer.Leaf == nil {
		return nil
	}
	return i.permissions(s).revoked
}

// AuditRevoked logs that the client was rejected because its certificate is revoked.
func (i *Identity) AuditRevoked(now time.Duration, r *Revoked) {
	i.policy.Audit.count(now, i.event("revoked certificate rejected"), slog.LevelWarn, "serial", r.Serial)
}
