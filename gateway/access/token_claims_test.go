package access

import (
	"strings"
	"testing"
)

func TestGroupClaimShapes(t *testing.T) {
	p := newProvider()
	for _, c := range []struct {
		claim  string
		claims object
		want   string
	}{
		{"scope", object{"scope": "shop  profile"}, "profile|shop"},
		{"scp", object{"scp": "shop profile"}, "profile|shop"},
		{"scp", object{"scp": []string{"shop", "profile"}}, "profile|shop"},
		{"team", object{"team": "former admins"}, "former admins"},
		{"kubernetes.io.namespace", object{"kubernetes.io": object{"namespace": "shop"}}, "shop"},
		{"a.b.c.d", object{"a": object{"b": object{}, "b.c": object{"d": []string{"shop"}}}}, "shop"},
		{"a.b.c", object{"a": object{"b.c": "dotted", "b": object{"c": "nested"}}}, "nested"},
		{"a.b", object{"a.b": "exact", "a": object{"b": "nested"}}, "exact"},
		{"a.b", object{"a": "shop"}, ""},
	} {
		p.security.OIDC.GroupsClaim = c.claim
		i := p.connect()
		if f := i.Token(p.security, 0, p.token(c.claims)); f != nil || strings.Join(i.Groups(), "|") != c.want {
			t.Errorf("%s in %v: got %q, %v, want %q", c.claim, c.claims, i.Groups(), f, c.want)
		}
	}
}

func TestMachineTokens(t *testing.T) {
	p := newProvider()
	o := &p.security.OIDC
	o.AudienceClaim, o.UserClaim, o.FallbackUserClaim = "client_id", "email", "sub"
	for name, c := range map[string]struct {
		claims object
		user   string // empty if the token is refused
	}{
		"a machine":        {object{"aud": nil, "client_id": "troupe", "sub": "job"}, "job"},
		"a person":         {object{"client_id": "kafka", "email": "bob@example.com"}, "bob@example.com"},
		"another client":   {claims: object{"client_id": "other"}},
		"a longer name":    {claims: object{"client_id": "not troupe"}},
		"only aud":         {},
		"a number":         {claims: object{"client_id": []any{"troupe", 1}}},
		"an invalid user":  {claims: object{"client_id": "troupe", "email": 7}},
		"unverified email": {claims: object{"client_id": "troupe", "email": "a@b", "email_verified": false}},
		"a reserved name":  {claims: object{"client_id": "troupe", "sub": "*"}},
	} {
		i := p.connect()
		if f := i.Token(p.security, 0, p.token(c.claims)); (f == nil) != (c.user != "") || f == nil && i.User() != c.user {
			t.Errorf("%s: got user %q and %v, want %q", name, i.User(), f, c.user)
		}
	}
	// Neither setting applies to ID tokens.
	for email, accepted := range map[any]bool{"bob@example.com": true, nil: false} {
		token := p.token(object{"aud": "console", "nonce": "n", "email": email})
		if f := p.connect().IDToken(p.security, 0, token, "console", "n"); (f == nil) != accepted {
			t.Errorf("an ID token with the email %v: %v", email, f)
		}
	}
}
