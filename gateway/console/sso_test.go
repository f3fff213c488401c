package console

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/oauth2"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/tools/oidc"
	"troupe/gateway/tools/oidctest"
	"troupe/gateway/troupetest"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// advancedBroker is a broker whose clock a test can advance.
type advancedBroker struct {
	exchange.Broker
	ahead atomic.Int64
}

func (b *advancedBroker) Now() partitions.Moment {
	now := b.Broker.Now()
	now.Elapsed += time.Duration(b.ahead.Load())
	return now
}

// ssoCluster is a broker that trusts a provider. Its group dev may read the topic pets.
type ssoCluster struct {
	*troupetest.Broker
	provider *oidctest.Provider
}

func startSSOCluster(t *testing.T) ssoCluster {
	c := ssoCluster{troupetest.Start(t, troupetest.WithTopic("pets", 1), troupetest.WithTopic("salaries", 1)), oidctest.New(t)}
	done := make(chan error, 1)
	c.Inside().AlterSettings(catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: map[string]string{
		catalog.OIDCIssuer: c.provider.URL, catalog.OIDCAudience: oidctest.Audience, catalog.OIDCGroupsClaim: "groups",
	}}, func(err error) { done <- err })
	must(t, <-done)
	change(t, c.Broker, catalog.PutRules{Rules: []catalog.Rule{{
		Resource: catalog.ResourceTopic, Pattern: catalog.PatternLiteral, Name: "pets", Principal: "Group:dev", Host: "*",
		Operation: catalog.OperationRead, Permission: catalog.PermissionAllow,
	}}})
	return c
}

// ssoBrowser is a browser, with a console of its own, whose user is ann in the group dev.
type ssoBrowser struct {
	*testing.T
	ssoCluster
	url    string
	client *http.Client
	clock  *advancedBroker
	log    bytes.Buffer
	claims oidctest.Claims       // override those of the ID token
	grants map[string]url.Values // the authorization requests, by unused code
}

func (c ssoCluster) newBrowser(t *testing.T, configure func(*Options)) *ssoBrowser {
	b := &ssoBrowser{T: t, ssoCluster: c, clock: &advancedBroker{Broker: c.Inside()}, grants: map[string]url.Values{}}
	c.provider.SetDown(false)
	c.provider.TokenHandler = b.serveToken
	keys, log := oidc.NewProvider(oidc.Options{}), slog.New(slog.NewTextHandler(&b.log, nil))
	t.Cleanup(keys.Close)
	o := Options{
		Broker: func() exchange.Broker { return b.clock }, Local: true, Log: log,
		Policy: func() *access.Policy {
			return &access.Policy{Loopback: true, Audit: access.NewAudit(log), Tokens: &access.Tokens{Keys: keys, Now: time.Now}}
		},
		SSO: SSO{Provider: keys, ClientID: "console", Scopes: []string{"openid", "profile"},
			ClientSecret: func() (string, error) { return oidctest.ClientSecret, nil }},
	}
	if configure != nil {
		configure(&o)
	}
	server := httptest.NewServer(New(o).Handler())
	t.Cleanup(server.Close)
	jar, err := cookiejar.New(nil)
	must(t, err)
	b.url = server.URL
	b.client = &http.Client{Jar: jar, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return b
}

// serveToken redeems a code once, and checks the request as a provider does.
func (b *ssoBrowser) serveToken(w http.ResponseWriter, r *http.Request) {
	grant := b.grants[r.PostFormValue("code")]
	delete(b.grants, r.PostFormValue("code"))
	_, secret, confidential := r.BasicAuth()
	status, body := http.StatusBadRequest, map[string]string{"error": "invalid_grant"}
	switch {
	case confidential && secret != oidctest.ClientSecret, !confidential && r.PostFormValue("client_id") != "public":
		status, body["error"] = http.StatusUnauthorized, "invalid_client"
	case grant.Get("code_challenge") == oauth2.S256ChallengeFromVerifier(r.PostFormValue("code_verifier")) &&
		grant.Get("redirect_uri") == r.PostFormValue("redirect_uri"):
		claims := oidctest.Claims{"sub": "ann", "groups": []string{"dev"}, "aud": grant.Get("client_id"), "nonce": grant.Get("nonce")}
		maps.Copy(claims, b.claims)
		status, body = http.StatusOK, map[string]string{"access_token": "opaque", "id_token": b.provider.Token(claims)}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body)
}

// expect requests a page, which must have a status and contain text.
func (b *ssoBrowser) expect(path string, status int, text string, header ...string) *http.Response {
	b.Helper()
	r, err := http.NewRequestWithContext(b.Context(), http.MethodGet, b.url+path, nil)
	must(b, err)
	r.Header.Set("Accept", "text/html")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	resp, err := b.client.Do(r)
	must(b, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must(b, err)
	if resp.StatusCode != status || !strings.Contains(string(body), text) {
		b.Fatalf("%s: status %d, want %d with %q\n%s", path, resp.StatusCode, status, text, body)
	}
	return resp
}

// authorize starts a login. It returns the request to the provider, and the provider's response.
func (b *ssoBrowser) authorize(to string, header ...string) (req, resp url.Values) {
	b.Helper()
	location, err := b.expect(ssoPath+"?to="+url.QueryEscape(to), http.StatusSeeOther, "", header...).Location()
	must(b, err)
	if !strings.HasPrefix(location.String(), b.provider.URL+"/authorize?") {
		b.Fatalf("the login starts at %s", location)
	}
	req, code := location.Query(), rand.Text()
	b.grants[code] = req
	return req, url.Values{"code": {code}, "state": {req.Get("state")}, "iss": {b.provider.URL}}
}

func callback(resp url.Values) string { return callbackPath + "?" + resp.Encode() }

func TestSSO(t *testing.T) {
	c := startSSOCluster(t)
	t.Run("session", c.testSession)
	t.Run("failures", c.testFailures)
	t.Run("attempts", c.testAttempts)
	t.Run("redirect URI", c.testRedirectURI)
	t.Run("unavailable", c.testUnavailable)
	t.Run("group ACLs", c.testGroupACLs)
}

func (c ssoCluster) testSession(t *testing.T) {
	b := c.newBrowser(t, nil)
	b.expect("/topics/pets", http.StatusSeeOther, "/login?to=%2Ftopics%2Fpets")
	b.expect("/login?to=%2Ftopics%2Fpets", http.StatusOK, `href="/login/oidc?to=%2Ftopics%2Fpets"`)
	req, resp := b.authorize("/topics/pets")
	if req.Get("scope") != "openid profile" || req.Get("code_challenge_method") != "S256" || req.Get("response_type") != "code" {
		t.Errorf("the authorization request is %v", req)
	}
	done := b.expect(callback(resp), http.StatusOK, `href="/topics/pets"`)
	if got := done.Header.Get("Refresh"); got != "0; url=/topics/pets" {
		t.Errorf("the header Refresh is %q", got)
	}
	b.expect("/topics/pets", http.StatusOK, "<span>ann</span>")
	b.expect("/topics/salaries", http.StatusForbidden, "permission on")
	b.expect(callback(resp), http.StatusBadRequest, "already complete")

	b.clock.ahead.Store(int64(50 * time.Minute))
	b.expect("/topics/pets", http.StatusOK, "")
	b.clock.ahead.Store(int64(time.Hour))
	b.expect("/topics/pets", http.StatusSeeOther, "/login?")

	b = c.newBrowser(t, func(o *Options) { o.SSO.ClientID, o.SSO.ClientSecret = "public", nil })
	_, resp = b.authorize("//elsewhere.test")
	b.expect(callback(resp), http.StatusOK, `<a href="/">Continue`)
}

func (c ssoCluster) testFailures(t *testing.T) {
	secret := func(text string, err error) func(*Options) {
		return func(o *Options) { o.SSO.ClientSecret = func() (string, error) { return text, err } }
	}
	for _, test := range []struct {
		name      string
		configure func(*Options)
		claims    oidctest.Claims
		resp      url.Values // overrides the provider's response
		before    func(*ssoBrowser)
		status    int
		want, log string
	}{
		{name: "denied", resp: url.Values{"error": {"access_denied"}, "error_description": {"<b>no</b>"}},
			status: 403, want: "access_denied (&lt;b&gt;no&lt;/b&gt;)"},
		{name: "wrong state", resp: url.Values{"state": {"X"}, "error": {"call this number"}}, status: 400, want: "another browser"},
		{name: "another browser", before: func(b *ssoBrowser) { b.client.Jar, _ = cookiejar.New(nil) }, status: 400, want: "another browser"},
		{name: "late", before: func(b *ssoBrowser) { b.clock.ahead.Store(int64(attemptTimeout + time.Second)) },
			status: 400, want: "more than 10 minutes"},
		{name: "another provider", resp: url.Values{"iss": {"https://other.test"}}, status: 400, want: "another identity provider"},
		{name: "no code", resp: url.Values{"code": {""}}, status: 400, want: "no authorization code"},
		{name: "wrong code", resp: url.Values{"code": {"X"}}, status: 502, want: "invalid_grant", log: "invalid_grant"},
		{name: "wrong secret", configure: secret("wrong", nil), status: 502, want: "oidc.console_client_secret_file"},
		{name: "missing secret", configure: secret("", errors.New("no such file")), status: 500, want: "client secret", log: "no such file"},
		{name: "outage", before: func(b *ssoBrowser) { b.provider.SetDown(true) }, status: 502, want: "try again", log: "status 503"},
		{name: "wrong nonce", claims: oidctest.Claims{"nonce": "X"}, status: 401, want: "nonce", log: "cause=nonce"},
		{name: "access token", claims: oidctest.Claims{"aud": oidctest.Audience}, status: 401, want: "audience", log: "cause=audience"},
		{name: "operator", claims: oidctest.Claims{"sub": catalog.Operator}, status: 401, want: "reserved", log: "cause=user"},
		{name: "throttled", status: 429, want: "too many failed logins", configure: func(o *Options) {
			o.BeginLogin = func(context.Context, string) (func(bool), error) { return nil, context.DeadlineExceeded }
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			b := c.newBrowser(t, test.configure)
			_, resp := b.authorize("/topics")
			b.claims = test.claims
			maps.Copy(resp, test.resp)
			if test.before != nil {
				test.before(b)
			}
			b.expect(callback(resp), test.status, test.want)
			b.expect("/topics", http.StatusSeeOther, "/login?")
			log := b.log.String()
			if !strings.Contains(log, test.log) || strings.Contains(log, "eyJ") || strings.Contains(log, oidctest.ClientSecret) {
				t.Errorf("the log must contain %q, and no token or secret:\n%s", test.log, log)
			}
		})
	}
}

func (c ssoCluster) testAttempts(t *testing.T) {
	b := c.newBrowser(t, nil)
	var tabs []url.Values
	for range maxAttempts + 2 {
		_, resp := b.authorize("/topics")
		tabs = append(tabs, resp)
	}
	at, err := url.Parse(b.url + callbackPath)
	must(t, err)
	cookies := b.client.Jar.Cookies(at)
	if len(cookies) != maxAttempts {
		t.Fatalf("the browser has %d cookies, want %d", len(cookies), maxAttempts)
	}
	b.expect(callback(tabs[1]), http.StatusBadRequest, "has expired")

	changed := &http.Cookie{Name: cookies[0].Name, Value: "9" + cookies[0].Value, Path: ssoPath}
	b.client.Jar.SetCookies(at, []*http.Cookie{changed})
	b.expect(callback(tabs[2]), http.StatusBadRequest, "has expired")

	tabs[3].Set("code", tabs[4].Get("code")) // PKCE ties a code to its attempt
	b.expect(callback(tabs[3]), http.StatusBadGateway, "invalid_grant")
	b.expect(callback(tabs[5]), http.StatusOK, "Logged in")
}

func (c ssoCluster) testRedirectURI(t *testing.T) {
	for _, test := range []struct {
		configure func(*Options)
		want      string
	}{
		{nil, "http://127.0.0.1:"}, // the header is not trusted
		{func(o *Options) { o.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")} }, "https://127.0.0.1:"},
		{func(o *Options) { o.SSO.URL = "https://console.test/" }, "https://console.test/login/"},
	} {
		resp := c.newBrowser(t, test.configure).expect(ssoPath, http.StatusSeeOther, "", "X-Forwarded-Proto", "https")
		location, err := resp.Location()
		must(t, err)
		if got := location.Query().Get("redirect_uri"); !strings.HasPrefix(got, test.want) || !strings.HasSuffix(got, callbackPath) {
			t.Errorf("the redirect URI is %s, want %s...", got, test.want)
		}
		if c := resp.Cookies()[0]; !c.HttpOnly || c.SameSite != http.SameSiteLaxMode || c.Secure != strings.HasPrefix(test.want, "https") {
			t.Errorf("the cookie for %s is %v", test.want, c)
		}
	}
}

func (c ssoCluster) testUnavailable(t *testing.T) {
	c.newBrowser(t, func(o *Options) { o.SSO = SSO{} }).expect(ssoPath, http.StatusNotFound, "oidc.console_client_id")
	b := c.newBrowser(t, nil)
	c.provider.SetDown(true)
	b.expect(ssoPath, http.StatusBadGateway, "no valid response from the identity provider")
	b.expect("/login", http.StatusOK, `name="password"`)
}

func (c ssoCluster) testGroupACLs(t *testing.T) {
	b := c.newBrowser(t, func(o *Options) { o.Open, o.Policy = true, nil })
	post := func(path, form string, want int, text string) {
		t.Helper()
		if status, body, _ := request(t, http.MethodPost, b.url+path, form); status != want || !strings.Contains(body, text) {
			t.Fatalf("%s: status %d, want %d with %q\n%s", form, status, want, text, body)
		}
	}
	post("/users/rules", "user=Group:ops&rights=write&about=topic:salaries", http.StatusSeeOther, "")
	post("/users/rules", "user=Group:ops&rights=read&about=topic:pets&decision=deny", http.StatusBadRequest, "can only allow")
	b.expect("/users", http.StatusOK, `<a href="/users?user=Group%3Aops">Group:ops</a></th>`)
	b.expect("/users?user=Group:ops", http.StatusOK, "troupe acl remove Group:ops write topic:salaries")
	post("/users/rules/remove", "rule="+ruleRows(c.Inside().Catalog().Security, "Group:ops")[0].ID, http.StatusSeeOther, "")
	b.expect("/users?user=Group:ops", http.StatusOK, "No ACLs for this group")
}

func TestReturnPath(t *testing.T) {
	for to, want := range map[string]string{
		"/topics/pets?from=a%20b": "/topics/pets?from=a%20b", "/ü": "/%C3%BC",
		"": "/", "https://other.test/": "/", "//other.test": "/", `/\other.test`: "/", "/\t/other.test": "/",
		"/%2Fother.test/ü": "/", "/\x00": "/", "/" + strings.Repeat("a", maxReturnPath): "/",
	} {
		if got := returnPath(to); got != want {
			t.Errorf("returnPath(%q) = %q, want %q", to, got, want)
		}
	}
}
