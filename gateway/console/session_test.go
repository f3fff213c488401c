package console

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

// logInReader logs in a new user that may use the topic pets, but only from 127.0.0.0/24.
func logInReader(t *testing.T, b *troupetest.Broker, console string) *http.Cookie {
	change(t, b, catalog.PutCredentials{User: "ann", Credentials: credentials("secret")})
	change(t, b, catalog.PutRules{Rules: []catalog.Rule{{
		Resource: catalog.ResourceTopic, Pattern: catalog.PatternLiteral, Name: "pets", Principal: "User:ann",
		Host: "127.0.0.0/24", Operation: catalog.OperationAll, Permission: catalog.PermissionAllow,
	}}})
	_, _, resp := request(t, http.MethodPost, console+"/login", "user=ann&password=secret")
	return resp.Cookies()[0]
}

func TestSessionHasTheRightsOfItsCurrentAddress(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	s := serveConsole(t, b)
	session := logInReader(t, b, s.URL)
	for address, want := range map[string]int{"127.0.0.9:1": http.StatusOK, "127.0.2.9:1": http.StatusForbidden} {
		r, w := httptest.NewRequest(http.MethodGet, s.URL+"/topics/pets", nil), httptest.NewRecorder()
		r.RemoteAddr = address
		r.AddCookie(session)
		if s.Config.Handler.ServeHTTP(w, r); w.Code != want {
			t.Errorf("from %s: status %d, want %d", address, w.Code, want)
		}
	}
}

func TestLogoutEndsLiveTail(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	s := serveConsole(t, b)
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL+"/topics/pets/records?follow=1", nil)
	must(t, err)
	r.AddCookie(logInReader(t, b, s.URL))
	tail, err := (&http.Client{Timeout: testTimeout}).Do(r)
	must(t, err)
	defer tail.Body.Close()
	request(t, http.MethodPost, s.URL+"/logout", "", "Cookie", r.Header.Get("Cookie"))
	producer := b.Client(t, client.WithLogin("ann", "secret"))
	must(t, producer.ProduceSync(t.Context(), &client.Record{Topic: "pets", Value: []byte("axolotl")}))
	page, err := io.ReadAll(tail.Body)
	if text := string(page); strings.Contains(text, "axolotl") || !strings.Contains(text, "the session has ended") {
		t.Errorf("the tail continued after the logout (%v):\n%s", err, page)
	}
}
