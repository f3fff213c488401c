package certwatch

import (
	"bytes"
	"crypto/x509"
	"slices"
	"time"
)

func valid(c *x509.Certificate, now time.Time) bool {
	return !now.Before(c.NotBefore) && now.Before(c.NotAfter)
}

// outlasts reports whether a can be used for longer than b.
func outlasts(a, b *x509.Certificate, now time.Time) bool {
	if valid(a, now) != valid(b, now) {
		return valid(a, now)
	}
	return a.NotAfter.After(b.NotAfter)
}

// limiting returns the certificate that decides how long the source works, or nil if it has none.
func (s *Source) limiting(now time.Time) *x509.Certificate {
	if len(s.Chain) > 0 {
		return s.weakestOfChain(now)
	}
	// Any of the CAs may be in use, so the next one to expire counts, unless it has been renewed.
	var next *x509.Certificate
	for _, c := range s.Authorities {
		renews := func(other *x509.Certificate) bool {
			return bytes.Equal(other.RawSubject, c.RawSubject) && outlasts(other, c, now)
		}
		switch {
		case slices.ContainsFunc(s.Authorities, renews):
		case next == nil, !valid(next, now) && outlasts(c, next, now), valid(c, now) && outlasts(next, c, now):
			next = c
		}
	}
	return next
}

// weakestOfChain follows the issuers from the first certificate to a trusted CA, as far as they are known.
func (s *Source) weakestOfChain(now time.Time) *x509.Certificate {
	c, weakest := s.Chain[0], s.Chain[0]
	for range s.Chain {
		var issuer *x509.Certificate
		for _, other := range slices.Concat(s.Authorities, s.Chain) {
			if other != c && issues(other, c) && (issuer == nil || outlasts(other, issuer, now)) {
				issuer = other
			}
		}
		if issuer == nil || slices.Contains(s.Authorities, c) {
			break
		}
		if c = issuer; outlasts(weakest, c, now) {
			weakest = c
		}
	}
	return weakest
}

// issues compares names and key IDs. It does not verify the signature.
func issues(ca, c *x509.Certificate) bool {
	return bytes.Equal(ca.RawSubject, c.RawIssuer) &&
		(len(ca.SubjectKeyId) == 0 || len(c.AuthorityKeyId) == 0 || bytes.Equal(ca.SubjectKeyId, c.AuthorityKeyId))
}
