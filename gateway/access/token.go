package access

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/json"
	"github.com/go-jose/go-jose/v4/jwt"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

const (
	// maxTokenBytes bounds a token. One with 200 groups has about 11 KiB.
	maxTokenBytes = 16 << 10
	// clockSkew is how far the clocks of a broker and the provider may differ.
	clockSkew = 30 * time.Second
	// minSession is how long a session lasts if its token is about to expire, or is valid only
	// because of clockSkew. A client needs time for some requests and its next login.
	minSession = 2 * time.Second
	// maxSession bounds how long a session outlives the removal of its token's key.
	maxSession = 24 * time.Hour
)

// Tokens is what a Policy needs to verify tokens. The catalog has the rest.
type Tokens struct {
	Keys KeySource
	Now  func() time.Time // the wall clock
}

// tokenCause says why a token was refused, for the audit log.
type tokenCause string

const (
	causeDisabled    tokenCause = "disabled"
	causeMalformed   tokenCause = "malformed"
	causeSize        tokenCause = "size"
	causeAlgorithm   tokenCause = "algorithm"
	causeIssuer      tokenCause = "issuer"
	causeNoKeys      tokenCause = "keys-unavailable" // the token may be valid
	causeKey         tokenCause = "key"
	causeSignature   tokenCause = "signature"
	causeAudience    tokenCause = "audience"
	causeNonce       tokenCause = "nonce"
	causeExpired     tokenCause = "expired"
	causeNotYetValid tokenCause = "not-yet-valid"
	causeUser        tokenCause = "user"
	causeGroups      tokenCause = "groups"
)

// tokenError is the refusal of a token. It may quote single claims, but never the token.
type tokenError struct {
	cause   tokenCause
	message string
}

func (e *tokenError) Error() string { return e.message }

func refuse(cause tokenCause, format string, a ...any) error {
	return &tokenError{cause, fmt.Sprintf(format, a...)}
}

// recipient is the party that a token must be meant for.
type recipient struct {
	audiences []string
	claim     string // the claim with the audience; empty for aud
	idToken   bool   // the only audience is a client ID, and the token must have the nonce
	nonce     string
}

// claims is a token's payload. The JSON decoder is case-sensitive, and rejects duplicate names.
type claims struct {
	jwt.Claims
	all map[string]any
}

// checkToken returns the login for a token. now is a monotonic time.
func (i *Identity) checkToken(s *catalog.Security, now time.Duration, token string, to recipient) (*login, error) {
	i.claimed = ""
	if !i.acceptsTokens(s) {
		return nil, errTokensDisabled
	}
	began := i.policy.Tokens.Now()
	c, err := i.policy.Tokens.verify(s.OIDC.Issuer, token)
	if err != nil {
		return nil, err
	}
	wall := i.policy.Tokens.Now()
	now += min(max(wall.Sub(began), 0), clockSkew) // fetching keys may have taken a while
	userClaim := s.OIDC.UserClaim
	// All ID tokens name the same client, so a fallback would merge the console's users.
	if fallback := s.OIDC.FallbackUserClaim; fallback != "" && !to.idToken && c.lookup(userClaim) == nil {
		userClaim = fallback
	}
	i.claimed, _ = c.lookup(userClaim).(string)
	if err := c.checkRecipient(to); err != nil {
		return nil, err
	}
	lifetime, err := c.lifetime(wall)
	if err != nil {
		return nil, err
	}
	name, err := c.user(userClaim)
	if err != nil {
		return nil, err
	}
	groups, err := c.groups(s.OIDC.GroupsClaim)
	if err != nil {
		return nil, err
	}
	session := &tokenSession{settings: s.OIDC, groups: groups, lifetime: lifetime, ends: now + lifetime}
	return &login{name: name, token: session}, nil
}

var errTokensDisabled = refuse(causeDisabled, "this cluster does not accept tokens; its operator can set %s and %s",
	catalog.OIDCIssuer, catalog.OIDCAudience)

// acceptsTokens reports whether the client can log in with a token, given TLS.
func (i *Identity) acceptsTokens(s *catalog.Security) bool {
	return s.OIDC.Enabled() && i.policy.Tokens != nil
}

// verify returns the claims of a token that the issuer has signed.
func (t *Tokens) verify(issuer, token string) (*claims, error) {
	if len(token) > maxTokenBytes {
		return nil, refuse(causeSize, "the token has %d bytes, above the limit of %d", len(token), maxTokenBytes)
	}
	signed, err := jose.ParseSignedCompact(token, algorithms)
	if other, ok := errors.AsType[*jose.ErrUnexpectedSignatureAlgorithm](err); ok {
		return nil, refuse(causeAlgorithm, "the token's signature algorithm is %q: must be RS256, PS256 or ES256",
			truncate(string(other.Got)))
	} else if err != nil { // the parser's message may quote the token
		return nil, refuse(causeMalformed, "the token is not a signed JWT; opaque and encrypted tokens are not supported")
	}
	c, payload := new(claims), signed.UnsafePayloadWithoutVerification()
	if json.Unmarshal(payload, &c.Claims) != nil || json.Unmarshal(payload, &c.all) != nil {
		return nil, refuse(causeMalformed, "the token's claims are not a JSON object with valid standard claims")
	}
	// This comes first, so that another provider's tokens get the right error and cause no fetch.
	if c.Issuer != issuer {
		return nil, refuse(causeIssuer, "the token's issuer %.255q differs from the cluster's %s", c.Issuer, catalog.OIDCIssuer)
	}
	keyID := signed.Signatures[0].Protected.KeyID
	switch keys, err := t.Keys.Keys(issuer, keyID); {
	case err != nil:
		return nil, refuse(causeNoKeys, "cannot verify the token's key %q yet: %v", truncate(keyID), err)
	case !keys.Has(keyID):
		return nil, refuse(causeKey, "the token's key %q is not one of the provider's signing keys", truncate(keyID))
	case !keys.verify(signed):
		return nil, refuse(causeSignature, "the token's signature is invalid")
	}
	return c, nil
}

func (c *claims) checkRecipient(to recipient) error {
	claim := cmp.Or(to.claim, "aud")
	audience, _ := c.names(claim)
	switch party := c.all["azp"]; {
	case len(audience) == 0 && !to.idToken:
		return refuse(causeAudience, "the token has no audience in its claim %q (see %s)", claim, catalog.OIDCAudienceClaim)
	case !slices.ContainsFunc(to.audiences, jwt.Audience(audience).Contains):
		return refuse(causeAudience, "the token's audience is %.255q: must include %s", strings.Join(audience, ","),
			strings.Join(to.audiences, " or "))
	case !to.idToken:
	case party != nil && party != to.audiences[0]:
		return refuse(causeAudience, "the ID token was issued to another client")
	case to.nonce == "" || c.all["nonce"] != to.nonce:
		return refuse(causeNonce, "the ID token belongs to another login: its nonce differs")
	}
	return nil
}

// lifetime returns how long a session with the token may last.
func (c *claims) lifetime(now time.Time) (time.Duration, error) {
	if c.Expiry == nil {
		return 0, refuse(causeMalformed, "the token has no exp claim")
	}
	text := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	left := min(c.Expiry.Time().Sub(now), maxSession)
	switch {
	case left+clockSkew < time.Millisecond: // the protocols count in milliseconds, and 0 means no limit
		return 0, refuse(causeExpired, "the token expired at %s; the broker's time is %s", text(c.Expiry.Time()), text(now))
	case c.NotBefore != nil && c.NotBefore.Time().Sub(now) > clockSkew:
		return 0, refuse(causeNotYetValid, "the token is not valid before %s; the broker's time is %s",
			text(c.NotBefore.Time()), text(now))
	}
	return max(left, min(minSession, left+clockSkew)), nil
}

// lookup returns a claim, or nil. If none has the exact name, dots select nested claims.
func (c *claims) lookup(name string) any {
	if value, ok := c.all[name]; ok {
		return value
	}
	return nested(c.all, name)
}

// nested returns the value at a dotted path, or nil. The names in it may contain dots too, as in
// kubernetes.io.namespace. Shorter ones are tried first.
func nested(object map[string]any, path string) any {
	for i := range len(path) {
		if path[i] != '.' {
			continue
		}
		if inner, ok := object[path[:i]].(map[string]any); ok {
			if value := nested(inner, path[i+1:]); value != nil {
				return value
			}
		}
	}
	return object[path]
}

// names returns the strings of a claim that is missing, a string or a list of strings, and reports
// whether it is one of these. Spaces separate scopes (RFC 9068), but may be part of other names.
func (c *claims) names(claim string) ([]string, bool) {
	switch value := c.lookup(claim).(type) {
	case nil:
		return nil, true
	case string:
		if claim == "scope" || claim == "scp" {
			return strings.Split(value, " "), true
		}
		return []string{value}, true
	case []any:
		names := make([]string, len(value))
		for i, item := range value {
			name, ok := item.(string)
			if !ok {
				return nil, false
			}
			names[i] = name
		}
		return names, true
	}
	return nil, false
}

func (c *claims) user(claim string) (string, error) {
	name, ok := c.lookup(claim).(string)
	switch verified := c.all["email_verified"]; {
	case !ok:
		return "", refuse(causeUser, "the token has no claim %q with a string (see %s)", claim, catalog.OIDCUserClaim)
	case name == catalog.Operator || name == catalog.Anonymous || catalog.ShortUser(name) != name:
		return "", refuse(causeUser, "a token cannot have the reserved user name %q", truncate(name))
	case catalog.ValidUser(name) != nil:
		return "", refuse(causeUser, "the token's claim %q is invalid: %s", claim,
			partitions.Reason(catalog.ValidUser(name), catalog.ErrInvalidUser))
	case claim == "email" && (verified == false || verified == "false"):
		return "", refuse(causeUser, "the provider has not verified the token's email address")
	}
	return name, nil
}

// groups returns the sorted groups that an ACL can name. Omitting others cannot widen access,
// because ACLs for groups only allow.
func (c *claims) groups(claim string) ([]string, error) {
	if claim == "" {
		return nil, nil
	}
	groups, ok := c.names(claim)
	if !ok {
		return nil, refuse(causeGroups, "the token's claim %q must be a string or a list of strings (see %s)", claim,
			catalog.OIDCGroupsClaim)
	}
	groups = slices.DeleteFunc(groups, func(name string) bool { return !catalog.ValidGroupName(name) })
	slices.Sort(groups)
	return slices.Compact(groups), nil
}
