package oidc

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"troupe/gateway/tools/oidctest"
)

func TestUnusableBrowserEndpointsAreDropped(t *testing.T) {
	const issuer = "https://id.example"
	d, err := parseDiscovery([]byte(`{"issuer": "https://id.example", "jwks_uri": "https://id.example/keys",
		"authorization_endpoint": "urn:kubernetes:programmatic_authorization", "token_endpoint": "http://127.0.0.1:1/",
		"end_session_endpoint": "https://id.example/end"}`), issuer)
	if want := (Endpoints{EndSession: issuer + "/end"}); err != nil || d.Endpoints != want {
		t.Errorf("got %+v, %v, want %+v", d.Endpoints, err, want)
	}
}

func TestKeysBehindALogin(t *testing.T) {
	server := oidctest.New(t)
	server.Mux.HandleFunc("/private/", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer valid" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		r.URL.Path = strings.TrimPrefix(r.URL.Path, "/private")
		server.Mux.ServeHTTP(w, r)
	})
	issuer, token := server.URL+"/private", "expired"
	at := KeyLocation{URL: issuer + "/keys", Token: func(context.Context) (string, error) { return token, nil }}
	p := newManualWith(t, Options{Keys: at})
	if got := p.lookUp(issuer, "key-1"); got != "retry" {
		t.Errorf("with an expired token: %s", got)
	}
	token = "valid"
	if p.advance(retryInterval, issuer); p.lookUp(issuer, "key-1") != "found" {
		t.Errorf("with a renewed token: %q", p.Problems())
	}

	at.NeedsEndpoints = true
	if e, err := newManualWith(t, Options{Keys: at}).Endpoints(server.URL); err != nil || e.Token == "" {
		t.Errorf("for the console: %+v, %v", e, err)
	}
	// The issuer is a cluster setting, and does not get the broker's token.
	_, err := newManualWith(t, Options{Keys: at}).Keys(issuer, "key-1")
	if !strings.Contains(fmt.Sprint(err), "status 403; if the provider requires a login") {
		t.Errorf("with a private configuration: %v", err)
	}
	for _, invalid := range []KeyLocation{{Token: at.Token}, {URL: "http://id.example/keys"}} {
		if invalid.Validate() == nil {
			t.Errorf("accepted %+v", invalid)
		}
	}
}
