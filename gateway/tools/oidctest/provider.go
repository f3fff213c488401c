package oidctest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// The default audience of tokens, and the secret of every client.
const (
	Audience     = "troupe"
	ClientSecret = "client-secret-for-tests"
)

// Claims is a token's payload.
type Claims map[string]any

// Provider is a running provider.
type Provider struct {
	URL string // the issuer
	// Mux serves its requests. Tests may add /authorize.
	Mux *http.ServeMux
	// TokenHandler serves /token. Set it before the first request. By default, a client with
	// ClientSecret gets a token for the user with its ID, with Groups and Lifetime.
	TokenHandler http.HandlerFunc
	Groups       []string
	Lifetime     time.Duration

	t          testing.TB
	down       atomic.Bool
	keyFetches atomic.Int64

	mu     sync.Mutex
	keys   []jose.JSONWebKey // the last one signs
	issued []string
}

// New starts a provider, which stops when the test ends.
func New(t testing.TB) *Provider {
	p := &Provider{Mux: http.NewServeMux(), Lifetime: time.Hour, t: t}
	p.TokenHandler = p.grant
	p.Rotate()
	p.Mux.HandleFunc("/.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		respond(w, http.StatusOK, Claims{
			"issuer": p.URL, "jwks_uri": p.URL + "/keys", "token_endpoint": p.URL + "/token",
			"authorization_endpoint": p.URL + "/authorize",
		})
	})
	p.Mux.HandleFunc("/keys", p.serveKeys)
	p.Mux.HandleFunc("/token", func(w http.ResponseWriter, r *http.Request) { p.TokenHandler(w, r) })
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if p.down.Load() {
			http.Error(w, "down", http.StatusServiceUnavailable)
			return
		}
		p.Mux.ServeHTTP(w, r)
	}))
	p.URL = "http://" + server.Listener.Addr().String()
	server.Start()
	t.Cleanup(server.Close)
	return p
}

func respond(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has gone
}

func (p *Provider) serveKeys(w http.ResponseWriter, _ *http.Request) {
	p.keyFetches.Add(1)
	p.mu.Lock()
	defer p.mu.Unlock()
	var set jose.JSONWebKeySet
	for _, key := range p.keys {
		set.Keys = append(set.Keys, key.Public())
	}
	respond(w, http.StatusOK, set)
}

func (p *Provider) grant(w http.ResponseWriter, r *http.Request) {
	client, secret, ok := r.BasicAuth()
	if !ok {
		client, secret = r.PostFormValue("client_id"), r.PostFormValue("client_secret")
	}
	if secret != ClientSecret || r.PostFormValue("grant_type") != "client_credentials" {
		respond(w, http.StatusUnauthorized, Claims{"error": "invalid_client"})
		return
	}
	token := p.Token(Claims{"sub": client, "groups": p.Groups, "exp": time.Now().Add(p.Lifetime).Unix()})
	respond(w, http.StatusOK, Claims{"access_token": token, "token_type": "Bearer", "expires_in": int(p.Lifetime.Seconds())})
}

// SetDown makes every request fail with status 503, or ends that.
func (p *Provider) SetDown(down bool) { p.down.Store(down) }

// KeyFetches returns how often the keys were served.
func (p *Provider) KeyFetches() int { return int(p.keyFetches.Load()) }

// Rotate publishes a new key, whose ID it returns, and signs with it from now on. The IDs are key-1,
// key-2 and so on.
func (p *Provider) Rotate() string {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		p.t.Fatal(err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	id := "key-" + strconv.Itoa(len(p.keys)+1)
	p.keys = append(p.keys, jose.JSONWebKey{Key: private, KeyID: id, Use: "sig"})
	return id
}

// Token returns a signed token. By default it has this issuer and Audience, and expires in an hour.
// A nil value removes a claim.
func (p *Provider) Token(claims Claims) string {
	all := Claims{"iss": p.URL, "aud": Audience, "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(all, claims)
	maps.DeleteFunc(all, func(_ string, value any) bool { return value == nil })
	p.mu.Lock()
	defer p.mu.Unlock()
	token, err := sign(p.keys[len(p.keys)-1], all)
	if err != nil {
		p.t.Errorf("sign a token: %v", err)
	}
	p.issued = append(p.issued, token)
	return token
}

// Issued returns all tokens so far.
func (p *Provider) Issued() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]string{}, p.issued...)
}

func sign(key jose.JSONWebKey, claims Claims) (string, error) {
	payload, err := json.Marshal(claims)
	if err != nil {
		return "", err
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, nil)
	if err != nil {
		return "", err
	}
	signed, err := signer.Sign(payload)
	if err != nil {
		return "", err
	}
	return signed.CompactSerialize()
}
