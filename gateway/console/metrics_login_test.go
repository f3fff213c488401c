package console

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/access"
	"troupe/partitions/catalog"
)

// scrapeFixture is a guarded endpoint over users, ACLs and a clock that the test controls.
type scrapeFixture struct {
	t         *testing.T
	login     *metricsLogin
	security  *catalog.Security
	operators []catalog.Credential
	now       time.Duration
	audit     bytes.Buffer
	// attempts and failures count the logins that passed through the rate limit.
	attempts, failures int
}

func newScrapeFixture(t *testing.T) *scrapeFixture {
	f := &scrapeFixture{t: t, security: &catalog.Security{}}
	policy := &access.Policy{
		Open: true, Audit: access.NewAudit(slog.New(slog.NewTextHandler(&f.audit, nil))),
		Operators: func() []catalog.Credential { return f.operators },
	}
	c := New(Options{
		Policy: func() *access.Policy { return policy },
		BeginLogin: func(context.Context, string) (func(bool), error) {
			f.attempts++
			return func(failed bool) {
				if failed {
					f.failures++
				}
			}, nil
		},
	})
	f.login = &metricsLogin{
		console: c, state: func() (*catalog.Security, time.Duration) { return f.security, f.now },
		waived: func(*catalog.Security, *http.Request) bool { return false },
	}
	f.setPassword("first")
	f.allowFrom("*")
	return f
}

func (f *scrapeFixture) setPassword(password string) {
	c := catalog.Credential{Mechanism: catalog.ScramSHA256, Salt: []byte("sixteen byte salt"), Iterations: 1}
	c.StoredKey, c.ServerKey = access.Keys(c.Mechanism, access.SaltedPassword(c.Mechanism, password, c.Salt, 1))
	next := *f.security
	next.Users = next.Users.With("prom", &catalog.User{Name: "prom", Credentials: []catalog.Credential{c}})
	f.security = &next
}

func (f *scrapeFixture) allowFrom(host string) {
	next := *f.security
	next.Rules = []catalog.Rule{{
		Resource: catalog.ResourceCluster, Pattern: catalog.PatternLiteral, Name: catalog.ClusterName,
		Principal: "User:prom", Host: host, Operation: catalog.OperationDescribe, Permission: catalog.PermissionAllow,
	}}
	f.security = &next
}

// expect scrapes from a host, without a login if user is empty.
func (f *scrapeFixture) expect(status int, scheme, host, user, password string) {
	f.t.Helper()
	r, w := httptest.NewRequest(http.MethodGet, scheme+"://broker/metrics", nil), httptest.NewRecorder()
	r.RemoteAddr = host + ":1"
	if user != "" {
		r.SetBasicAuth(user, password)
	}
	f.login.guard(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "series") })).ServeHTTP(w, r)
	if w.Code != status || strings.Contains(w.Body.String(), "series") != (status == http.StatusOK) {
		f.t.Errorf("%s from %s as %s:%s: got %d %q, want %d", scheme, host, user, password, w.Code, w.Body, status)
	}
}

func TestMetricsLoginFollowsUsersAndACLs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newScrapeFixture(t)
		const here, there = "192.0.2.1", "192.0.2.2"
		f.expect(http.StatusForbidden, "http", here, "prom", "first")
		f.expect(http.StatusUnauthorized, "https", here, "", "")
		f.expect(http.StatusOK, "https", here, "prom", "first")
		start := time.Now()
		f.expect(http.StatusUnauthorized, "https", here, "prom", "wrong")
		if time.Since(start) == 0 || f.failures != 1 {
			t.Errorf("a wrong password was delayed by %v and counted %d times", time.Since(start), f.failures)
		}

		f.allowFrom(here)
		f.expect(http.StatusOK, "https", here, "prom", "first")
		f.expect(http.StatusForbidden, "https", there, "prom", "first")
		f.allowFrom(there)
		f.expect(http.StatusForbidden, "https", here, "prom", "first")

		f.setPassword("second")
		f.expect(http.StatusUnauthorized, "https", there, "prom", "first")
		f.expect(http.StatusOK, "https", there, "prom", "second")
		f.security = &catalog.Security{Rules: f.security.Rules}
		f.expect(http.StatusUnauthorized, "https", there, "prom", "second")

		f.operators = access.OperatorCredentials([]byte("key"), "before")
		f.expect(http.StatusOK, "https", here, catalog.Operator, "before")
		f.operators = access.OperatorCredentials([]byte("key"), "after")
		f.expect(http.StatusUnauthorized, "https", here, catalog.Operator, "before")

		f.security = nil
		f.expect(http.StatusServiceUnavailable, "https", here, "prom", "second")
	})
}

// Scrapes are over a minute apart, so the audit log has one event for each password check.
func TestMetricsLoginIsCached(t *testing.T) {
	f := newScrapeFixture(t)
	for ; f.now < 2*time.Hour; f.now += 2 * time.Minute {
		f.allowFrom("*") // unrelated changes keep the login
		f.expect(http.StatusOK, "https", "192.0.2.1", "prom", "first")
	}
	if checks := strings.Count(f.audit.String(), "login succeeded"); checks != 2 || f.attempts != 60 {
		t.Errorf("%d password checks and %d rate-limited attempts, want 2 and 60", checks, f.attempts)
	}
}
