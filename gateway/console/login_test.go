package console

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"troupe/gateway/access"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

// change applies a change of users or ACLs to the cluster.
func change(t testing.TB, b *troupetest.Broker, c catalog.SecurityCommand) {
	t.Helper()
	done := make(chan error, 1)
	b.Inside().ChangeSecurity(c, func(err error) { done <- err })
	must(t, <-done)
}

func credentials(password string) []catalog.Credential {
	c := catalog.Credential{Mechanism: catalog.ScramSHA256, Salt: []byte("a salt of 16 byte"), Iterations: catalog.MinIterations}
	c.StoredKey, c.ServerKey = access.Keys(c.Mechanism, access.SaltedPassword(c.Mechanism, password, c.Salt, c.Iterations))
	return []catalog.Credential{c}
}

// TestRights logs in as a user that may read one of two topics, and requests everything else
// directly.
func TestRights(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1), troupetest.WithTopic("salaries", 1))
	s := serveConsole(t, b)
	private := httptest.NewServer(New(Options{Broker: b.Inside, Local: true}).Private(notFound))
	defer private.Close()
	if status, _, _ := get(t, private.URL); status != http.StatusNotFound {
		t.Errorf("without users a program is told %d", status)
	}
	if status, _, _ := get(t, s.URL+"/"); status != http.StatusOK {
		t.Errorf("without users the first page is %d", status)
	}
	change(t, b, catalog.PutCredentials{User: "ann", Credentials: credentials("secret word")})
	change(t, b, catalog.PutRules{Rules: []catalog.Rule{
		{Resource: catalog.ResourceTopic, Pattern: catalog.PatternLiteral, Name: "pets", Principal: "User:ann", Host: "*", Operation: catalog.OperationRead, Permission: catalog.PermissionAllow},
	}})
	if status, _, _ := get(t, private.URL); status != http.StatusUnauthorized {
		t.Errorf("a program that does not log in is told %d", status)
	}
	if status, _, resp := get(t, s.URL+"/topics?q=p"); status != http.StatusSeeOther || resp.Header.Get("Location") != "/login?to=%2Ftopics%3Fq%3Dp" {
		t.Errorf("a browser is sent to %d %s", status, resp.Header.Get("Location"))
	}
	if status, _, resp := get(t, s.URL+"/topics", "Accept", "*/*"); status != http.StatusUnauthorized || resp.Header.Get("WWW-Authenticate") == "" {
		t.Errorf("a program is told %d %v", status, resp.Header)
	}
	for _, wrong := range []string{"user=ann&password=secret", "user=_operator&password=", "user=bob&password=secret+word"} {
		if status, body, resp := request(t, http.MethodPost, s.URL+"/login", wrong); status != http.StatusUnauthorized || resp.Header.Get("Set-Cookie") != "" {
			t.Errorf("%s: %d %s", wrong, status, body)
		}
	}
	status, _, resp := request(t, http.MethodPost, s.URL+"/login", "user=ann&password=secret+word&to=%2F%2Fevil.example")
	if status != http.StatusSeeOther || resp.Header.Get("Location") != "/" {
		t.Fatalf("a login leads to %d %s", status, resp.Header.Get("Location"))
	}
	sent := resp.Cookies()[0]
	if !sent.HttpOnly || sent.SameSite != http.SameSiteStrictMode || !strings.HasPrefix(sent.Name, "troupe-") {
		t.Errorf("the cookie is %v", sent)
	}
	for _, c := range []struct {
		method, path, form string
		status             int
		want, never        string // parts of the page
	}{
		{"GET", "/", "", 303, "", ""},
		{"GET", "/topics", "", 200, "/topics/pets", "salaries"},
		{"GET", "/topics", "", 200, "Log out", "Create topic"},
		{"GET", "/topics/pets", "", 200, "View records", "Delete topic"},
		{"GET", "/topics/pets", "", 200, "", "Edit"},
		{"GET", "/topics/pets/records", "", 200, "No records in this range", ""},
		{"GET", "/topics/salaries", "", 403, "permission on", ""},
		{"GET", "/topics/salaries/records", "", 403, "permission on", ""},
		{"GET", "/topics/salaries/records/0-0", "", 403, "permission on", ""},
		{"GET", "/topics/salaries/download/0-0", "", 403, "permission on", ""},
		{"GET", "/moves", "", 403, "permission on", `href="/moves"`},
		{"GET", "/nowhere", "", 404, "Page not found", `href="/users"`},
		{"GET", "/users", "", 403, "permission on", "ann</th>"},
		{"GET", "/group?name=a", "", 403, "permission on", ""},
		{"POST", "/topics", "name=mine&partitions=1", 403, "permission on", ""},
		{"POST", "/topics/pets/settings", "setting=retention.ms&value=1", 403, "permission on", ""},
		{"POST", "/topics/pets/partitions", "partitions=2", 403, "permission on", ""},
		{"POST", "/topics/pets/delete", "typed=pets", 403, "permission on", ""},
		{"POST", "/group/reset?name=a", "to=start&typed=a", 403, "permission on", ""},
		{"POST", "/users", "name=eve&admin=1", 403, "permission on", ""},
		{"POST", "/users/rules", "user=ann&rights=all", 403, "permission on", ""},
		{"POST", "/group/delete?name=a", "typed=a", 403, "permission on", ""},
	} {
		status, body, _ := request(t, c.method, s.URL+c.path, c.form, "Cookie", sent.Name+"="+sent.Value)
		if status != c.status || !strings.Contains(body, c.want) || c.never != "" && strings.Contains(body, c.never) {
			t.Errorf("%s %s: %d, want %d with %q and without %q\n%s", c.method, c.path, status, c.status, c.want, c.never, body)
		}
	}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL+"/topics/pets", nil)
	must(t, err)
	r.SetBasicAuth("ann", "secret word")
	script, err := http.DefaultClient.Do(r)
	must(t, err)
	script.Body.Close()
	if script.StatusCode != http.StatusOK {
		t.Errorf("a script that sends the password is told %d", script.StatusCode)
	}
	change(t, b, catalog.PutCredentials{User: "bob", Credentials: credentials("x")})
	change(t, b, catalog.DeleteCredentials{User: "ann"})
	if status, _, _ := get(t, s.URL+"/topics", "Cookie", sent.Name+"="+sent.Value); status != http.StatusSeeOther {
		t.Errorf("a user that was deleted is still served: %d", status)
	}
}
