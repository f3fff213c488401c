package catalog

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"troupe/partitions/id"
)

// Limits on revocations.
const (
	MaxRevocations       = 10_000
	MaxRevocationsAtOnce = 1_000 // in one command
	// MaxSerialDigits is well above RFC 5280's limit of 40, which not every CA observes.
	MaxSerialDigits = 128
)

// Revocation revokes either one client certificate, by its serial number, or the certificates of
// one user name. Exactly one of Serial and User is set.
//
// There is no revocation by fingerprint, because the holder of a certificate can change its
// fingerprint: an ECDSA signature has two valid forms. The serial number and the issuer are signed.
type Revocation struct {
	// Serial is the serial number as openssl prints it: upper-case hex, in whole bytes.
	Serial string
	// Issuer is the distinguished name of the CA that assigned Serial. If it is empty, the serial
	// number is revoked for every CA.
	Issuer string
	// Subject and Expires describe the certificate with Serial, for lists. They are zero if unknown.
	Subject string
	Expires id.Timestamp

	// User is a user name. Its certificates are revoked if they were issued before IssuedBefore.
	User         string
	IssuedBefore id.Timestamp

	// At is the time of the revocation.
	At id.Timestamp
}

// Compare orders revocations by the fields that identify them: User, Serial and Issuer.
func (r Revocation) Compare(s Revocation) int {
	return cmp.Or(cmp.Compare(r.User, s.User), cmp.Compare(r.Serial, s.Serial), cmp.Compare(r.Issuer, s.Issuer))
}

// String describes the revoked certificates.
func (r Revocation) String() string {
	switch {
	case r.User != "" && r.IssuedBefore == 0:
		return fmt.Sprintf("user %q", r.User)
	case r.User != "":
		return fmt.Sprintf("user %q, issued before %s", r.User,
			time.UnixMilli(int64(r.IssuedBefore)).UTC().Format(time.RFC3339))
	case r.Subject != "":
		return fmt.Sprintf("serial %s, subject %q", r.Serial, r.Subject)
	}
	return "serial " + r.Serial
}

// validateKey checks the fields that identify a revocation.
func (r Revocation) validateKey() error {
	switch {
	case (r.Serial == "") == (r.User == ""):
		return invalidRevocation("a revocation must have either a serial number or a user name")
	case r.User != "" && r.Issuer != "":
		return invalidRevocation("a revocation by user name must not have an issuer")
	case r.User != "":
		return ValidUser(r.User)
	case len(r.Serial) > MaxSerialDigits:
		return invalidRevocation("the serial number has %d digits: must be at most %d", len(r.Serial), MaxSerialDigits)
	case len(r.Serial)%2 != 0 || strings.Trim(r.Serial, "0123456789ABCDEF") != "" ||
		len(r.Serial) > 2 && strings.HasPrefix(r.Serial, "00"):
		return invalidRevocation("invalid serial number %q: must be upper-case hex with an even number of digits, "+
			"without leading zero bytes", r.Serial)
	case len(r.Issuer) > MaxNameBytes || !utf8.ValidString(r.Issuer):
		return invalidRevocation("the certificate issuer must be at most %d bytes of UTF-8", MaxNameBytes)
	}
	return nil
}

func (r Revocation) validate() error {
	switch err := r.validateKey(); {
	case err != nil:
		return err
	case len(r.Subject) > MaxNameBytes || !utf8.ValidString(r.Subject):
		return invalidRevocation("the certificate subject must be at most %d bytes of UTF-8", MaxNameBytes)
	case min(r.Expires, r.IssuedBefore, r.At) < 0:
		return invalidRevocation("a revocation's timestamps must not be negative")
	case r.User != "" && (r.IssuedBefore == 0 || r.Subject != "" || r.Expires != 0):
		return invalidRevocation("a revocation by user name needs issued_before, and must not have a subject or expiry")
	case r.Serial != "" && r.IssuedBefore != 0:
		return invalidRevocation("a revocation by serial number must not have an issued_before time")
	}
	return nil
}

func invalidRevocation(format string, a ...any) error {
	return fmt.Errorf(format+": %w", append(a, ErrInvalidRevocation)...)
}

// Revocation returns the revocation that has the User, Serial and Issuer of key.
func (s *Security) Revocation(key Revocation) (r Revocation, found bool) {
	i, found := slices.BinarySearchFunc(s.Revocations, key, Revocation.Compare)
	if found {
		r = s.Revocations[i]
	}
	return r, found
}

// RevokeCertificates is a command that adds revocations. If a user name is already revoked, the
// later IssuedBefore applies, so the command never makes a certificate valid again.
type RevokeCertificates struct{ Revocations []Revocation }

// UnrevokeCertificates is a command that removes the revocations with the same User, Serial and
// Issuer. It ignores those that do not exist.
type UnrevokeCertificates struct{ Revocations []Revocation }

// Validate implements SecurityCommand.
func (c RevokeCertificates) Validate() error {
	return validateRevocations(c.Revocations, Revocation.validate)
}

// Validate implements SecurityCommand.
func (c UnrevokeCertificates) Validate() error {
	return validateRevocations(c.Revocations, Revocation.validateKey)
}

func validateRevocations(all []Revocation, validate func(Revocation) error) error {
	if len(all) == 0 || len(all) > MaxRevocationsAtOnce {
		return invalidRevocation("the request has %d revocations: must be 1 to %d", len(all), MaxRevocationsAtOnce)
	}
	for _, r := range all {
		if err := validate(r); err != nil {
			return err
		}
	}
	return nil
}

// String implements SecurityCommand.
func (c RevokeCertificates) String() string {
	return "certificates revoked: " + describeRevocations(c.Revocations)
}

// String implements SecurityCommand.
func (c UnrevokeCertificates) String() string {
	return "revocations removed: " + describeRevocations(c.Revocations)
}

// describeRevocations lists all revocations, not a sample, because the audit log needs every one.
func describeRevocations(all []Revocation) string {
	texts := make([]string, len(all))
	for i, r := range all {
		texts[i] = "(" + r.String() + ")"
	}
	return strings.Join(slices.Compact(texts), ", ")
}

func (c RevokeCertificates) change(s *Security, _ id.Offset) (*Security, error) {
	all := slices.Concat(s.Revocations, c.Revocations)
	// Of equal keys, the one that sorts first stays: the latest IssuedBefore, or else the existing one.
	slices.SortStableFunc(all, func(a, b Revocation) int {
		return cmp.Or(a.Compare(b), cmp.Compare(b.IssuedBefore, a.IssuedBefore))
	})
	all = slices.CompactFunc(all, func(a, b Revocation) bool { return a.Compare(b) == 0 })
	if len(all) > MaxRevocations {
		return nil, fmt.Errorf("the number of revocations would grow from %d to %d, above the limit of %d; "+
			"run `troupe cert unrevoke --expired`: %w", len(s.Revocations), len(all), MaxRevocations, ErrTooManyRevocations)
	}
	return s.withRevocations(all), nil
}

func (c UnrevokeCertificates) change(s *Security, _ id.Offset) (*Security, error) {
	removed := Security{Revocations: slices.SortedFunc(slices.Values(c.Revocations), Revocation.Compare)}
	var kept []Revocation
	for _, r := range s.Revocations {
		if _, found := removed.Revocation(r); !found {
			kept = append(kept, r)
		}
	}
	return s.withRevocations(kept), nil
}

// withRevocations returns s itself if nothing changes.
func (s *Security) withRevocations(all []Revocation) *Security {
	if slices.Equal(all, s.Revocations) {
		return s
	}
	next := *s
	next.Revocations = all
	return &next
}

func (c RevokeCertificates) apply(next *State) (Result, error)   { return applySecurity(c, next) }
func (c UnrevokeCertificates) apply(next *State) (Result, error) { return applySecurity(c, next) }

func (RevokeCertificates) kind() commandKind   { return kindRevokeCertificates }
func (UnrevokeCertificates) kind() commandKind { return kindUnrevokeCertificates }

func (c RevokeCertificates) encode(b []byte) []byte   { return appendRevocations(b, c.Revocations) }
func (c UnrevokeCertificates) encode(b []byte) []byte { return appendRevocations(b, c.Revocations) }

// appendRevocations appends the list that codec.go draws as "revocations".
func appendRevocations(b []byte, all []Revocation) []byte {
	b = binary.AppendUvarint(b, uint64(len(all)))
	for _, r := range all {
		b = appendString(appendString(appendString(b, r.Serial), r.Issuer), r.Subject)
		b = appendString(binary.AppendVarint(b, int64(r.Expires)), r.User)
		b = binary.AppendVarint(binary.AppendVarint(b, int64(r.IssuedBefore)), int64(r.At))
	}
	return b
}

func (r *reader) revocations() []Revocation {
	return list(r, 7, func() Revocation {
		return Revocation{
			Serial: r.string(), Issuer: r.string(), Subject: r.string(), Expires: id.Timestamp(r.varint()),
			User: r.string(), IssuedBefore: id.Timestamp(r.varint()), At: id.Timestamp(r.varint()),
		}
	})
}

// encodeRevoked appends the part of s that snapshots hold from format 9 on.
func (s *Security) encodeRevoked(b []byte) []byte {
	return appendRevocations(appendBool(b, s.LastUserDeleted), s.Revocations)
}

// decodeRevoked reads what encodeRevoked wrote.
func (s *Security) decodeRevoked(r *reader) {
	s.LastUserDeleted, s.Revocations = r.bool(), r.revocations()
	for i, one := range s.Revocations {
		if one.validate() != nil || i > 0 && one.Compare(s.Revocations[i-1]) <= 0 {
			r.fail()
		}
	}
}
