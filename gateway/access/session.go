package access

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"troupe/partitions/catalog"
)

// ErrSessionExpired closes a connection whose credential is no longer valid. Clients then connect
// again, whereas an authorization error would be fatal to them.
var ErrSessionExpired = errors.New("the session has ended, because its password, token or certificate has " +
	"expired, changed or been deleted; log in again")

// sessionEnd is why a session has ended.
type sessionEnd string

const (
	endToken       sessionEnd = "its token expired or the cluster's oidc settings changed"
	endPassword    sessionEnd = "the password was changed or deleted"
	endUser        sessionEnd = "its user was deleted"
	endSecret      sessionEnd = "its cluster secret was removed"
	endCertificate sessionEnd = "the client certificate expired"
	endAuthority   sessionEnd = "the client certificate's CA is no longer trusted"
)

// SessionError is ErrSessionExpired with its cause.
type SessionError struct {
	user string // empty if the client has a certificate that names none
	why  sessionEnd
}

// Error names the user, the cause and the next step.
func (e *SessionError) Error() string {
	text := fmt.Sprintf("the session has ended, because %s; log in again", e.why)
	if e.user == "" {
		return text
	}
	return fmt.Sprintf("user %q: %s", e.user, text)
}

// Unwrap returns ErrSessionExpired.
func (*SessionError) Unwrap() error { return ErrSessionExpired }

// WithCertificate returns p with the client certificate that a TLS handshake has verified, if there is
// one. It does not set the user name. state may be nil.
func (p Peer) WithCertificate(state *tls.ConnectionState) Peer {
	if state == nil || len(state.VerifiedChains) == 0 {
		return p
	}
	chain := state.VerifiedChains[0]
	p.Leaf, p.authority, p.expires = chain[0], chain[len(chain)-1], chain[0].NotAfter
	for _, c := range chain[1:] {
		if c.NotAfter.Before(p.expires) {
			p.expires = c.NotAfter
		}
	}
	return p
}

// HasCredential reports whether the client has logged in or presented a certificate. Only then can its
// session end, so other clients' requests need not read a clock.
func (i *Identity) HasCredential() bool { return i.peer.Leaf != nil || i.user.Load().name != "" }

// Expired reports whether the session has ended, because a credential that it used is no longer valid.
// The other methods ignore a change of password and an expiry, so that a request that was accepted is
// never denied for those. now is a monotonic time.
func (i *Identity) Expired(s *catalog.Security, now time.Duration) bool {
	return i.Revoked(s) != nil || i.ended(s, now) != ""
}

// CheckSession logs and returns why the session has Expired, or returns nil. The error is *Revoked or
// *SessionError.
func (i *Identity) CheckSession(s *catalog.Security, now time.Duration) error {
	if revoked := i.Revoked(s); revoked != nil {
		i.AuditRevoked(now, revoked)
		return revoked
	}
	why := i.ended(s, now)
	if why == "" {
		return nil
	}
	i.policy.Audit.count(now, i.event("session expired"), slog.LevelInfo, "reason", string(why))
	return &SessionError{i.User(), why}
}

// ended returns why the certificate or the login is no longer valid, apart from a revocation, or "".
func (i *Identity) ended(s *catalog.Security, now time.Duration) sessionEnd {
	p, user := i.policy, i.user.Load()
	switch {
	case i.peer.authority == nil:
	case p.Now != nil && p.Now().After(i.peer.expires):
		return endCertificate
	case p.Trusts != nil && !p.Trusts(i.peer.authority):
		return endAuthority
	}
	switch {
	case user.token != nil:
		if now >= user.token.ends || user.token.settings != s.OIDC {
			return endToken
		}
	case user.name == catalog.Operator:
		if !slices.ContainsFunc(p.Operators(), user.used) {
			return endSecret
		}
	default:
		return i.permissions(s).ended
	}
	return ""
}

// used reports whether c is the credential that verified the login's password.
func (l *login) used(c catalog.Credential) bool { return bytes.Equal(c.StoredKey, l.key) }

// passwordEnd returns why the password of a login no longer belongs to the catalog's user, which may be
// nil. It returns "" if it does, or if the login had no password from the catalog.
func (l *login) passwordEnd(known *catalog.User) sessionEnd {
	switch {
	case l.key == nil || l.name == catalog.Operator:
		return ""
	case known == nil || known.Since != l.since:
		return endUser
	case !slices.ContainsFunc(known.Credentials, l.used):
		return endPassword
	}
	return ""
}
