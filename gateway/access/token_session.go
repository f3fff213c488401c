package access

import (
	"slices"
	"strings"
	"time"

	"troupe/partitions/catalog"
)

// tokenSession is what a login keeps of its token.
type tokenSession struct {
	settings catalog.OIDCSettings // by which the token was verified
	groups   []string             // sorted
	lifetime time.Duration        // from the login on
	ends     time.Duration        // a monotonic time
}

// HasToken reports whether the client has logged in with a token.
func (i *Identity) HasToken() bool { return i.user.Load().token != nil }

// Groups returns the groups of the client's token, sorted.
func (i *Identity) Groups() []string {
	if t := i.user.Load().token; t != nil {
		return slices.Clone(t.groups)
	}
	return nil
}

// Generation changes with each login. Whatever caches permissions must compare it, because a new
// token can have other groups.
func (i *Identity) Generation() uint64 { return i.user.Load().generation }

// Token logs the client in with an access token, as OAUTHBEARER does. It is for protocols that carry
// the token in their own format.
func (i *Identity) Token(s *catalog.Security, now time.Duration, token string) *Failure {
	i.mechanism = "Bearer"
	user, err := i.checkToken(s, now, token, accessTokenFor(s))
	return i.conclude(now, user, err)
}

// IDToken logs a browser in with the ID token that the provider has issued to a client ID, for an
// authorization request with the given nonce.
func (i *Identity) IDToken(s *catalog.Security, now time.Duration, token, clientID, nonce string) *Failure {
	i.mechanism = "OIDC"
	user, err := i.checkToken(s, now, token, recipient{audiences: []string{clientID}, idToken: true, nonce: nonce})
	return i.conclude(now, user, err)
}

func accessTokenFor(s *catalog.Security) recipient {
	return recipient{audiences: catalog.SplitList(s.OIDC.Audience), claim: s.OIDC.AudienceClaim}
}

// BearerToken returns the token in the value of an Authorization header, if it has one (RFC 6750).
func BearerToken(header string) (token string, ok bool) {
	scheme, token, _ := strings.Cut(header, " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return "", false
	}
	return strings.TrimSpace(token), true
}
