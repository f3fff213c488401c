package oidc

import (
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"troupe/gateway/tools/oidctest"
)

// manual is a provider with a manual clock.
type manual struct {
	*Provider
	elapsed atomic.Int64
}

func newManual(t *testing.T, roots *x509.CertPool) *manual {
	return newManualWith(t, Options{RootCAs: roots})
}

func newManualWith(t *testing.T, o Options) *manual {
	m := new(manual)
	o.Now = func() time.Time { return time.Unix(0, m.elapsed.Load()) }
	m.Provider = NewProvider(o)
	t.Cleanup(m.Close)
	return m
}

// advance moves the clock, and completes a periodic fetch if one is due.
func (m *manual) advance(d time.Duration, issuer string) {
	m.elapsed.Add(int64(d))
	m.Refresh(issuer)
	m.fetches.Wait()
}

// lookUp describes the result of Keys.
func (m *manual) lookUp(issuer, keyID string) string {
	switch keys, err := m.Keys(issuer, keyID); {
	case err != nil:
		return "retry"
	case keys.Has(keyID):
		return "found"
	}
	return "missing"
}

func TestKeyRotation(t *testing.T) {
	server, p := oidctest.New(t), newManual(t, nil)
	expect := func(keyID, want string, fetches int) {
		t.Helper()
		if got := p.lookUp(server.URL, keyID); got != want || server.KeyFetches() != fetches {
			t.Errorf("%s: %s after %d fetches, want %s after %d", keyID, got, server.KeyFetches(), want, fetches)
		}
	}
	p.advance(0, server.URL)
	expect("key-1", "found", 1)
	rotated := server.Rotate()
	var logins sync.WaitGroup
	for range 8 {
		logins.Go(func() { expect(rotated, "found", 2) })
	}
	logins.Wait()
	expect("other", "missing", 3)
	expect("other", "missing", 3)
	expect("third", "retry", 3)
	p.advance(retryInterval, server.URL)
	expect("third", "missing", 4)
	rotated = server.Rotate()
	expect(rotated, "retry", 4)
	p.advance(refreshInterval, server.URL)
	if expect("key-1", "found", 5); p.lookUp(server.URL, rotated) != "found" {
		t.Error("the periodic fetch has not found the new key")
	}

	other := oidctest.New(t)
	if got := p.lookUp(other.URL, rotated); got != "missing" {
		t.Errorf("a key of the previous issuer: %s", got)
	}
}

func TestOutage(t *testing.T) {
	server, p := oidctest.New(t), newManual(t, nil)
	expect := func(want string, problems int) {
		t.Helper()
		if got := p.lookUp(server.URL, "key-1"); got != want || len(p.Problems()) != problems {
			t.Errorf("got %s and the problems %q, want %s and %d", got, p.Problems(), want, problems)
		}
	}
	server.SetDown(true)
	p.advance(0, server.URL)
	expect("retry", 1)
	server.SetDown(false)
	p.advance(retryInterval, server.URL)
	expect("found", 0)
	server.SetDown(true)
	p.advance(refreshInterval, server.URL)
	expect("found", 0)
	p.advance(time.Hour, server.URL)
	expect("found", 1)
	if e, err := p.Endpoints(server.URL); err != nil || e.Token != server.URL+"/token" || p.lookUp(server.URL, "new") != "retry" {
		t.Errorf("during the outage: %+v, %v", e, err)
	}
	if keys, succeeded, failed := p.Stats(); keys != 1 || succeeded != 1 || failed != 5 {
		t.Errorf("%d keys, %d fetches succeeded and %d failed", keys, succeeded, failed)
	}
	if p.advance(0, ""); p.Problems() != nil {
		t.Errorf("without an issuer: %q", p.Problems())
	}
}

func TestBadProviders(t *testing.T) {
	plain := oidctest.New(t)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		kind, _, _ := strings.Cut(r.URL.Path[1:], "/")
		issuer := "https://" + r.Host + "/" + kind
		switch kind {
		case "moved":
			http.Redirect(w, r, plain.URL, http.StatusFound)
		case "large":
			fmt.Fprint(w, strings.Repeat(" ", maxDocumentBytes+1))
		case "html":
			fmt.Fprint(w, "<html>")
		case "other":
			fmt.Fprintf(w, `{"issuer":%q}`, issuer+"/")
		case "plain":
			fmt.Fprintf(w, `{"issuer":%q,"jwks_uri":%q}`, issuer, plain.URL+"/keys")
		default:
			fmt.Fprintf(w, `{"issuer":%q,"jwks_uri":%[1]q}`, issuer)
		}
	}))
	defer server.Close()
	roots := x509.NewCertPool()
	if _, err := newManual(t, roots).Keys(server.URL, ""); !strings.Contains(fmt.Sprint(err), "oidc.ca_file") {
		t.Errorf("with an unknown CA: %v", err)
	}
	roots.AddCert(server.Certificate())
	for kind, want := range map[string]string{
		"moved": "HTTP status 302", "large": "exceeds the limit", "html": "not an OpenID configuration",
		"other": "must be exactly that", "plain": "not an https URL", "empty": "no public key",
	} {
		if _, err := newManual(t, roots).Keys(server.URL+"/"+kind, ""); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", kind, err, want)
		}
	}
}

func TestPlainHTTPOnlyOnLoopback(t *testing.T) {
	req := httptest.NewRequest(http.MethodGet, "http://id.example/keys", nil)
	if _, err := (secureTransport{}).RoundTrip(req); err == nil { // it has no transport that could connect
		t.Error("the request was accepted")
	}
}

func TestKnownKeysDoNotWaitForAHangingProvider(t *testing.T) {
	server, p := oidctest.New(t), newManual(t, nil)
	p.advance(0, server.URL)
	arrived := make(chan struct{})
	server.Mux.HandleFunc("GET /keys", func(_ http.ResponseWriter, r *http.Request) {
		close(arrived)
		<-r.Context().Done()
	})
	p.elapsed.Add(int64(refreshInterval))
	p.Refresh(server.URL)
	<-arrived
	got := p.lookUp(server.URL, "key-1")
	if _, _, failed := p.Stats(); got != "found" || failed > 0 {
		t.Errorf("got %s, after %d fetches had failed", got, failed)
	}
}
