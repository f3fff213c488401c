package simulation

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"encoding/asn1"
	"encoding/base64"
	"fmt"
	"math/big"
	"time"

	"troupe/gateway/access"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// The simulated OpenID provider, and the group that may describe the cluster.
const (
	tokenIssuer   = "https://id.test"
	tokenAudience = "troupe"
	tokenGroup    = "viewers"
)

// tokenTestTime covers two lifetimes of a token.
const tokenTestTime = 9 * time.Second

// testTokens lets clients with short-lived tokens use every broker, in some runs. It is the last
// phase, so it changes no earlier event of a seed.
func (w *World) testTokens() {
	random := w.streams.Named("tokens")
	if w.over() || !engine.Chance(random, 20) {
		return
	}
	w.trace.Event("run", "tokens", "clients log in with tokens")
	if !w.enableTokens() {
		return
	}
	issuer, instance := newTokenProvider(), &engine.Life{}
	var clients []*tokenClient
	for _, b := range w.security.reachable() {
		for _, p := range []tokenProtocol{nativeTokens{}, kafkaTokens{}} {
			for _, renews := range []bool{true, false} {
				c := &tokenClient{
					world: w, broker: b, protocol: p, issuer: issuer, random: random, instance: instance, renews: renews,
					name: fmt.Sprintf("token-client-%d", len(clients)), node: b.identity,
				}
				clients = append(clients, c)
				c.connect()
			}
		}
	}
	w.scheduler.Run(w.scheduler.Now()+tokenTestTime, w.over)
	for _, c := range clients {
		if c.stopped = true; !w.over() && !c.brokerLeft() && (c.logins < 2 || c.served == 0) {
			w.violate(oracle.NewViolation("not-live", "%v logged in %d times and got %d responses within %v",
				c, c.logins, c.served, tokenTestTime))
		}
	}
}

// enableTokens sets the oidc settings and the ACL of tokenGroup, and waits until all brokers have them.
func (w *World) enableTokens() bool {
	rule := catalog.Rule{
		Resource: catalog.ResourceCluster, Pattern: catalog.PatternLiteral, Name: catalog.ClusterName, Host: "*",
		Principal: catalog.GroupPrincipal + tokenGroup, Operation: catalog.OperationDescribe, Permission: catalog.PermissionAllow,
	}
	settings := catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: map[string]string{
		catalog.OIDCIssuer: tokenIssuer, catalog.OIDCAudience: tokenAudience, catalog.OIDCGroupsClaim: "groups",
	}}
	a := w.security
	var configure func()
	configure = func() {
		up := a.reachable()
		up[a.random.IntN(len(up))].router().AlterSettings(settings, func(err error) {
			if err != nil {
				w.scheduler.At(a.instance, pollInterval, configure)
			}
		})
	}
	// The settings follow the ACL in the catalog's log, so a broker that has them has both.
	put := func(*grant) catalog.SecurityCommand { return catalog.PutRules{Rules: []catalog.Rule{rule}} }
	a.each([]*grant{nil}, put, func(*grant) {}, configure)
	return w.reach("oidc settings", func() bool {
		for _, b := range a.reachable() {
			if !b.node.Router().Catalog().Security.OIDC.Enabled() {
				return false
			}
		}
		return true
	})
}

// tokenProvider signs tokens deterministically (RFC 6979) with a fixed key.
type tokenProvider struct {
	key  *ecdsa.PrivateKey
	keys *access.KeySet
}

var base64URL = base64.RawURLEncoding.EncodeToString

func newTokenProvider() *tokenProvider {
	seed := sha256.Sum256([]byte(tokenIssuer))
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), seed[:])
	panicOnError(err)
	point, err := key.PublicKey.Bytes()
	panicOnError(err)
	keys, err := access.ParseKeySet(fmt.Appendf(nil, `{"keys":[{"kty":"EC","crv":"P-256","x":%q,"y":%q}]}`,
		base64URL(point[1:33]), base64URL(point[33:])))
	panicOnError(err)
	return &tokenProvider{key: key, keys: keys}
}

// Keys implements access.KeySource.
func (p *tokenProvider) Keys(string, string) (*access.KeySet, error) { return p.keys, nil }

// token returns a token for a member of tokenGroup. expires is a whole second.
func (p *tokenProvider) token(user string, expires id.Timestamp) string {
	signed := base64URL([]byte(`{"alg":"ES256"}`)) + "." + base64URL(fmt.Appendf(nil,
		`{"iss":%q,"aud":%q,"sub":%q,"groups":[%q],"exp":%d}`, tokenIssuer, tokenAudience, user, tokenGroup, expires/1000))
	digest := sha256.Sum256([]byte(signed))
	der, err := p.key.Sign(nil, digest[:], crypto.SHA256)
	panicOnError(err)
	var parts struct{ R, S *big.Int }
	_, err = asn1.Unmarshal(der, &parts)
	panicOnError(err)
	return signed + "." + base64URL(append(parts.R.FillBytes(make([]byte, 32)), parts.S.FillBytes(make([]byte, 32))...))
}
