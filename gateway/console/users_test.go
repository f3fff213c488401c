package console

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"troupe/gateway/access"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

var (
	shownPassword = regexp.MustCompile(`<code data-copy>([A-Z2-7]{26})</code>`)
	ruleIDs       = regexp.MustCompile(`name="rule" value="([^"]*)"`)
)

// logIn logs in and returns the header with the session cookie.
func logIn(t *testing.T, s *httptest.Server, name, password string) []string {
	t.Helper()
	status, body, resp := request(t, http.MethodPost, s.URL+"/login", url.Values{"user": {name}, "password": {password}}.Encode())
	if status != http.StatusSeeOther {
		t.Fatalf("%s cannot log in: %d %s", name, status, body)
	}
	sent := resp.Cookies()[0]
	return []string{"Cookie", sent.Name + "=" + sent.Value}
}

// TestUserLife creates a cluster's first user and logs in. It then creates another user, adds and
// removes its ACLs, and deletes it. The audit log must record every change.
func TestUserLife(t *testing.T) {
	b := troupetest.Start(t)
	var log bytes.Buffer
	policy := &access.Policy{Loopback: true, Audit: access.NewAudit(slog.New(slog.NewTextHandler(&log, nil)))}
	s := httptest.NewServer(New(Options{Broker: b.Inside, Local: true, Policy: func() *access.Policy { return policy }, Log: slog.New(slog.DiscardHandler)}).Handler())
	t.Cleanup(s.Close)
	_, body, _ := get(t, s.URL+"/")
	if !strings.Contains(body, `href="/users"`) {
		t.Error("no link leads to the users of a cluster that has none")
	}
	_, body, _ = get(t, s.URL+"/users")
	if !strings.Contains(body, "first user, every client must log in") {
		t.Errorf("nothing says what the first user changes:\n%s", body)
	}
	status, body, _ := request(t, http.MethodPost, s.URL+"/users", "name=ann&admin=1")
	made := shownPassword.FindStringSubmatch(body)
	if status != http.StatusOK || made == nil || !strings.Contains(body, "Every client must now log in") {
		t.Fatalf("the first user: %d %s", status, body)
	}
	if status, _, _ := get(t, s.URL+"/users"); status != http.StatusSeeOther {
		t.Errorf("without a login the page is still there: %d", status)
	}
	ann := logIn(t, s, "ann", made[1])
	for _, c := range []struct {
		path, form string
		status     int
		want       string // the redirect target, or a part of the page
	}{
		{"/users", "name=ann", 400, "user ann already exists"},
		{"/users", "name=*", 400, "matches every user"},
		{"/users", "name=*&admin=1", 400, "matches every user"},
		{"/users", "name=User:ben&admin=1", 400, "leave out the prefix"},
		{"/users/rules", "user=ben&rights=read&about=topic:pay,audit&decision=deny", 400, "no topic can match"},
		{"/users/rules", "user=*&rights=all&about=cluster&decision=deny", 400, "would lock you out"},
		{"/quotas", "user=*&producer_byte_rate=1000", 400, "only that exact name"},
		{"/users", "name=ben&password=secret+word", 200, "no ACLs yet"},
		{"/users/rules", "user=ben&rights=reed&about=topic:orders", 400, "invalid permission"},
		{"/users/rules", "user=ben&rights=read&about=orders", 400, "invalid resource"},
		{"/users/rules", "user=&rights=read&about=topic:orders", 400, "missing user"},
		{"/users/rules", "user=ben&rights=read&about=topic:orders&host=here", 400, "must be an IP address"},
		{"/users/rules", "user=ben&rights=read,+write&about=topic:ord*+group:billing", 303, "/users?user=ben&done=ruled"},
		{"/users/rules", "user=ben&rights=write&about=topic:orders&decision=deny&host=10.0.0.7", 303, "done=ruled"},
		{"/users/rules/remove", "rule=x", 400, "ACL not removed"},
		{"/users/delete?name=ann", "typed=ann", 400, "cannot delete your own user"},
		{"/users/delete?name=ben", "typed=Ben", 400, "user not deleted"},
		{"/users/delete?name=", "typed=", 400, "user not deleted"},
	} {
		status, body, resp := request(t, http.MethodPost, s.URL+c.path, c.form, ann...)
		if got := resp.Header.Get("Location") + body; status != c.status || !strings.Contains(got, c.want) {
			t.Errorf("POST %s %s: %d, want %d with %q\n%s", c.path, c.form, status, c.status, c.want, got)
		}
	}
	logIn(t, s, "ben", "secret word")
	_, body, _ = get(t, s.URL+"/users?user=ben", ann...)
	for _, want := range []string{"<code>topic:ord*</code>", "read, write", "10.0.0.7", "troupe acl remove ben write topic:orders --host 10.0.0.7"} {
		if !strings.Contains(body, want) {
			t.Errorf("the rules are shown without %q:\n%s", want, body)
		}
	}
	rule := ruleIDs.FindAllStringSubmatch(body, -1)
	if len(rule) != 3 {
		t.Fatalf("%d rules are shown, want 3:\n%s", len(rule), body)
	}
	if status, _, _ := request(t, http.MethodPost, s.URL+"/users/rules/remove", "rule="+url.QueryEscape(rule[1][1]), ann...); status != http.StatusSeeOther {
		t.Errorf("a rule is not removed: %d", status)
	}
	_, body, _ = get(t, s.URL+"/users?user=ben", ann...)
	if len(ruleIDs.FindAllString(body, -1)) != 2 || strings.Contains(body, rule[1][1]) {
		t.Errorf("another rule was removed:\n%s", body)
	}
	if status, body, _ := request(t, http.MethodPost, s.URL+"/users/delete?name=ben", "typed=ben", ann...); status != http.StatusSeeOther {
		t.Errorf("a user is not deleted: %d %s", status, body)
	}
	security := b.Inside().Catalog().Security
	if kept := listedRules(security, "ben"); security.Users.Len() != 1 || len(kept) != 1 || !kept[0].Deny || len(listedRules(security, "ann")) != 4 {
		t.Errorf("left are %d users and %v", security.Users.Len(), security.Rules)
	}
	for _, want := range []string{`audit.user="" `, "audit.user=ann ", "ben"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the audit log has no %q:\n%s", want, log.String())
		}
	}
	if logged := strings.Count(log.String(), "users or ACLs changed"); logged != 8 { // ann and her rules, ben, two rules, one removed, ben and the rest
		t.Errorf("the audit log tells of %d changes:\n%s", logged, log.String())
	}
	if strings.Contains(log.String(), made[1]) || strings.Contains(log.String(), "secret word") {
		t.Error("there is a password in the log")
	}
}

// TestUsersForReading logs in as a user that may see the ACLs but not change them.
func TestUsersForReading(t *testing.T) {
	b := troupetest.Start(t)
	change(t, b, catalog.PutCredentials{User: "eve", Credentials: credentials("secret word")})
	change(t, b, catalog.PutRules{Rules: []catalog.Rule{{
		Resource: catalog.ResourceCluster, Pattern: catalog.PatternLiteral, Name: catalog.ClusterName, Principal: "User:eve", Host: "*",
		Operation: catalog.OperationDescribe, Permission: catalog.PermissionAllow,
	}}})
	s := serveConsole(t, b)
	eve := logIn(t, s, "eve", "secret word")
	status, body, _ := get(t, s.URL+"/users", eve...)
	if status != http.StatusOK || !strings.Contains(body, "describe") || strings.Contains(body, `action="/users`) {
		t.Errorf("%d %s", status, body)
	}
	for path, form := range map[string]string{
		"/users": "name=ben", "/users/delete?name=ben": "typed=ben", "/users/rules": "user=eve&rights=all",
		"/users/rules/remove": "rule=" + url.QueryEscape(ruleRows(b.Inside().Catalog().Security, "")[0].ID),
	} {
		if status, body, _ := request(t, http.MethodPost, s.URL+path, form, eve...); status != http.StatusForbidden || !strings.Contains(body, "permission on") {
			t.Errorf("POST %s %s: %d %s", path, form, status, body)
		}
	}
}

// TestLoginsTakeTheirTurn checks that logins by form and by basic authentication go through the
// rate limit, and report their outcome to it.
func TestLoginsTakeTheirTurn(t *testing.T) {
	b := troupetest.Start(t)
	change(t, b, catalog.PutCredentials{User: "ann", Credentials: credentials("secret word")})
	var messages []string
	crowded := false
	s := httptest.NewServer(New(Options{Broker: b.Inside, Local: true, Log: slog.New(slog.DiscardHandler),
		BeginLogin: func(_ context.Context, address string) (func(bool), error) {
			if crowded {
				return nil, errors.New("no turn")
			}
			return func(failed bool) { messages = append(messages, fmt.Sprint(address, " ", failed)) }, nil
		}}).Handler())
	t.Cleanup(s.Close)
	logIn(t, s, "ann", "secret word")
	form := func() (int, string) {
		status, body, _ := request(t, http.MethodPost, s.URL+"/login", url.Values{"user": {"ann"}, "password": {"another"}}.Encode())
		return status, body
	}
	if status, _ := form(); status != http.StatusUnauthorized {
		t.Errorf("a wrong password: %d", status)
	}
	basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("ann:secret word"))
	get(t, s.URL+"/topics", "Authorization", basic)
	if want := []string{"127.0.0.1 false", "127.0.0.1 true", "127.0.0.1 false"}; !slices.Equal(messages, want) {
		t.Errorf("told %q, want %q", messages, want)
	}
	crowded = true
	if status, body := form(); status != http.StatusUnauthorized || !strings.Contains(body, "try again in a moment") {
		t.Errorf("without a turn: %d %s", status, body)
	}
}
