package console

import (
	"bufio"
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"strings"
	"testing"

	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
	"troupe/simulation/testenv"
)

var loopback = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}

func TestOrigin(t *testing.T) {
	c := New(Options{Local: true, TrustedProxies: append(loopback, netip.MustParsePrefix("10.0.4.0/24"))})
	for _, tc := range []struct {
		name, remote string
		tls          bool
		forwarded    []string
		scheme       string
		want         origin
	}{
		{"untrusted peer", "10.0.5.1:1", false, []string{"127.0.0.1"}, "https", origin{"10.0.5.1", false, true}},
		{"no headers", "127.0.0.1:1", true, nil, "", origin{"127.0.0.1", true, true}},
		{"one proxy", "127.0.0.1:1", false, []string{"192.0.2.7"}, "https", origin{"192.0.2.7", true, false}},
		{"local client", "127.0.0.1:1", false, []string{"::1"}, "http", origin{"::1", false, true}},
		{"forged entry", "127.0.0.1:1", false, []string{"127.0.0.1, 192.0.2.7"}, "", origin{"192.0.2.7", false, false}},
		{"two proxies", "127.0.0.1:1", false, []string{"192.0.2.1", "192.0.2.7:80, 10.0.4.1"}, "", origin{"192.0.2.7", false, false}},
		{"TLS only to the broker", "[::ffff:10.0.4.1]:1", true, []string{"192.0.2.7"}, "https, http", origin{"192.0.2.7", false, false}},
		{"invalid entry", "127.0.0.1:1", false, []string{"192.0.2.7, unknown"}, "", origin{"127.0.0.1", false, false}},
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
		r.RemoteAddr, r.Header["X-Forwarded-For"] = tc.remote, tc.forwarded
		if tc.scheme != "" {
			r.Header.Set("X-Forwarded-Proto", tc.scheme)
		}
		if tc.tls {
			r.TLS = new(tls.ConnectionState)
		}
		if got := c.originOf(r); got != tc.want {
			t.Errorf("%s: got %+v, want %+v", tc.name, got, tc.want)
		}
	}
}

func TestForwardedHeadersNeedTrust(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	_, local := serveWith(t, b, Options{Local: true, TrustedProxies: loopback})
	_, trusting := serveWith(t, b, Options{TrustedProxies: loopback})
	_, wary := serveWith(t, b, Options{})
	https := []string{"X-Forwarded-Proto", "https", "X-Forwarded-For", "192.0.2.7"}

	// Without users, a loopback console is open, but not to a client that the proxy reports as remote.
	expectPage(t, local+"/topics", nil, 200)
	expectPage(t, local+"/topics", https, 303)
	expectPage(t, local+"/topics", []string{"X-Forwarded-Proto", "http", "X-Forwarded-For", "192.0.2.7"}, 403, "TLS required")

	addUser(t, b, "ann")
	change(t, b, catalog.PutRules{Rules: []catalog.Rule{{
		Resource: catalog.ResourceTopic, Pattern: catalog.PatternLiteral, Name: "pets", Principal: "User:ann",
		Host: "192.0.2.7", Operation: catalog.OperationRead, Permission: catalog.PermissionAllow,
	}}})
	_, untrusting := serveWith(t, b, Options{Local: true})
	ann := append(as("ann"), https...)
	expectPage(t, trusting+"/topics/pets", ann, 200)
	expectPage(t, untrusting+"/topics/pets", ann, 403, "permission on")
	expectPage(t, wary+"/topics/pets", ann, 403, "TLS required", "http.trusted_proxies")

	for _, tc := range []struct {
		url    string
		header []string
		secure bool
	}{
		{trusting, https, true},
		{untrusting, https, false},
		{untrusting, []string{"Origin", "https://console.example", "Sec-Fetch-Site", "same-origin"}, true},
	} {
		_, _, resp := request(t, http.MethodPost, tc.url+"/login", "user=ann&password=secret+word", tc.header...)
		if cookies := resp.Cookies(); len(cookies) != 1 || cookies[0].Secure != tc.secure {
			t.Errorf("login with %v set %v, want Secure %t", tc.header, cookies, tc.secure)
		}
	}
}

var formTokens = regexp.MustCompile(`name="token" value="([^"]*)"`)

// TestFormToken sends what a browser sends over plain HTTP through a proxy that replaces Host.
func TestFormToken(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	_, s := serveWith(t, b, Options{Local: true})
	load := func(path string, header ...string) (token, cookie string) {
		_, body, resp := get(t, s+path, header...)
		cookie, _, _ = strings.Cut(resp.Header.Get("Set-Cookie"), ";")
		return formTokens.FindStringSubmatch(body)[1], cookie
	}
	post := func(name, path, form string, want int, header ...string) (cookie string) {
		t.Helper()
		status, body, resp := request(t, http.MethodPost, s+path, form, header...)
		if status != want {
			t.Errorf("%s: %d, want %d\n%s", name, status, want, body)
		}
		cookie, _, _ = strings.Cut(resp.Header.Get("Set-Cookie"), ";")
		return cookie
	}
	const produce, login = "/topics/pets/produce", "user=ann&password=secret+word&token="

	anonymous, _ := load(produce)
	post("own form", produce, "value=a&token="+anonymous, 303, "Origin", "http://10.0.0.5")
	post("no token", produce, "value=a", 403, "Origin", "http://10.0.0.5")
	post("DNS rebinding", produce, "value=a&token="+anonymous, 403, "Origin", "http://evil.example")
	post("opaque origin", produce, "value=a&token="+anonymous, 403, "Origin", "null")
	post("cross-site", produce, "value=a&token="+anonymous, 403, "Origin", "http://10.0.0.5", "Sec-Fetch-Site", "cross-site")

	addUser(t, b, "ann", "all")
	addUser(t, b, "eve", "all")
	const site = "http://console.example"
	token, formCookie := load("/login")
	other, _ := load("/login")
	post("login without a cookie", "/login", login+anonymous, 403, "Origin", site)
	post("login without a token", "/login", login, 403, "Origin", site)
	post("login with another browser's token", "/login", login+other, 403, "Origin", site, "Cookie", formCookie)
	session := post("login", "/login", login+token, 303, "Origin", site, "Cookie", formCookie)

	own, _ := load(produce, "Cookie", session)
	eves, _ := load(produce, as("eve")...)
	post("own token", produce, "value=a&token="+own, 303, "Origin", site, "Cookie", session)
	post("another user's token", produce, "value=a&token="+eves, 403, "Origin", site, "Cookie", session)
	post("the same with Basic", produce, "value=a&token="+eves, 403, append(as("ann"), "Origin", site)...)
	post("logout by another site", "/logout", "token="+eves, 403, "Origin", site, "Cookie", session)
}

func TestEveryFormHasAToken(t *testing.T) {
	files, err := sources.ReadDir("pages")
	must(t, err)
	for _, file := range files {
		text, err := sources.ReadFile("pages/" + file.Name())
		must(t, err)
		for _, form := range regexp.MustCompile(`<form method="post"[^>]*>(\{\{template "token" \$\}\})?`).FindAllSubmatch(text, -1) {
			if len(form[1]) == 0 {
				t.Errorf("%s: %s has no token", file.Name(), form[0])
			}
		}
	}
}

// TestStreamsPassProxies checks that streams turn off buffering, and that an idle live tail keeps writing.
func TestStreamsPassProxies(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	_, s := serveWith(t, troupetest.Start(t, troupetest.WithTopic("pets", 1)), Options{Local: true})
	open := func(path, accept string) *bufio.Scanner {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s+path, nil)
		must(t, err)
		r.Header.Set("Accept", accept)
		resp, err := (&http.Client{Timeout: testTimeout}).Do(r)
		must(t, err)
		t.Cleanup(func() { resp.Body.Close() })
		if got := resp.Header.Get("X-Accel-Buffering"); got != "no" {
			t.Errorf("%s: X-Accel-Buffering is %q", path, got)
		}
		return bufio.NewScanner(resp.Body)
	}
	open("/topics", events)
	tail := open("/topics/pets/records?follow=1", "text/html")
	for tail.Scan() && !strings.HasPrefix(tail.Text(), "<tbody data-next") {
	}
	if !tail.Scan() {
		t.Errorf("an idle live tail sends nothing: %v", tail.Err())
	}
}
