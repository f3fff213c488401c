package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"troupe/simulation/browsertest"
	"troupe/simulation/testenv"
)

// TestSingleSignOnInABrowser logs in to the console through a real OpenID provider. The two are on
// different sites, so that the browser applies its rules for cookies.
func TestSingleSignOnInABrowser(t *testing.T) {
	if *oidcProvider == "" {
		testenv.Elsewhere(t, "console-oidc")
	}
	browser := browsertest.Start(t, "--ignore-certificate-errors")
	dir, address := t.TempDir(), freeAddress(t)
	console := "http://" + strings.Replace(address, "127.0.0.1", "localhost", 1)
	provider := startRealProvider(t, dir, console+"/login/oidc/callback")
	secretFile := filepath.Join(dir, "client-secret")
	if err := os.WriteFile(secretFile, []byte("console-secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	broker := processAt(t, dir, "127.0.0.1:0", "--http", address, "--set", "oidc.ca_file="+filepath.Join(dir, "provider.crt"),
		"--set", "oidc.console_client_id=console", "--set", "oidc.console_client_secret_file="+secretFile)
	if broker == nil {
		t.FailNow()
	}
	for _, command := range []string{
		"topic create pets", "topic create salaries", "acl allow Group:staff read topic:pets",
		"acl allow Group:staff describe,alter cluster",
		"cluster settings --set oidc.audience=troupe --set oidc.groups_claim=groups --set oidc.issuer=" + provider.issuer,
	} {
		must(t, "", append(strings.Fields(command), "--broker", broker.Gateway, "--secret-file", filepath.Join(dir, "data", "secret"))...)
	}

	run := func(name string, test func(*ssoTab)) {
		t.Run(name, func(t *testing.T) {
			tab := &ssoTab{browser.Open(t), t, console, provider}
			tab.Do("Network.clearBrowserCookies", nil, nil)
			test(tab)
		})
	}
	run("login", (*ssoTab).testLogin)
	run("rights", (*ssoTab).testRights)
	run("no groups", (*ssoTab).testNoGroups)
	run("cancelled", (*ssoTab).testCancelled)
	run("another browser", (*ssoTab).testAnotherBrowser)
	run("replay", (*ssoTab).testReplay)
	run("logout", (*ssoTab).testLogout)
	run("expiry", (*ssoTab).testExpiry)
}

// ssoTab is a tab of a browser that starts without cookies.
type ssoTab struct {
	*browsertest.Tab
	t        *testing.T
	console  string
	provider *realProvider
}

func (tab *ssoTab) testLogin() {
	tab.goToProvider("/topics?q=s")
	tab.logInAs("ann")
	tab.expect("location.href", tab.console+"/topics?q=s")
	tab.expect("document.cookie", "")
	tab.expect(`document.body.innerText.includes("pets")`, "true")
}

func (tab *ssoTab) testRights() {
	tab.goToProvider("/topics")
	tab.logInAs("ann")
	tab.expectTopics("pets")

	tab.Visit(tab.console + "/users?user=Group:streaming")
	tab.Focus("[name=rights]")
	tab.Press("read")
	tab.submit("[name=about]", "topic:salaries")
	tab.expectTopics("pets,salaries")
}

func (tab *ssoTab) testNoGroups() {
	tab.goToProvider("/topics")
	tab.logInAs("guest")
	tab.expectTopics("")
	tab.expect(`fetch("/topics/pets").then(r => r.status)`, "403")
	tab.TakeErrors() // that status
}

func (tab *ssoTab) testCancelled() {
	tab.goToProvider("/topics?q=s")
	tab.submit("[name=account]", "")
	tab.expectRefusal("the user cancelled the login")
	tab.expect(`fetch("/topics", {headers: {Accept: "text/html"}}).then(r => new URL(r.url).pathname)`, "/login")

	tab.submit(ssoLink, "") // on the page of the refusal, which keeps the destination
	tab.logInAs("ann")
	tab.expect("location.href", tab.console+"/topics?q=s")
}

// testAnotherBrowser delivers a valid, unused code to a browser that lacks the cookie of its attempt.
func (tab *ssoTab) testAnotherBrowser() {
	tab.goToProvider("/topics")
	for _, c := range tab.cookies() {
		tab.Do("Network.deleteCookies", map[string]any{"name": c["name"], "domain": c["domain"], "path": c["path"]}, nil)
	}
	tab.submit("[name=account]", "ann")
	tab.expectRefusal("another browser")
	tab.expectNoSession()
}

func (tab *ssoTab) testReplay() {
	// The callback's page replaces itself, so it is not in the history.
	tab.Do("Page.addScriptToEvaluateOnNewDocument", map[string]any{
		"source": `if (location.pathname == "/login/oidc/callback") sessionStorage.callback = location.href`}, nil)
	tab.goToProvider("/topics")
	attempt := tab.cookies()
	tab.logInAs("ann")
	callback := tab.Eval("sessionStorage.callback")
	tab.logOut()

	tab.Visit(callback)
	tab.expectRefusal("already complete")
	tab.expectNoSession()

	// The broker stores nothing about attempts, so with the cookie it is the provider that refuses.
	tab.setCookies(attempt)
	tab.Visit(callback)
	tab.expectRefusal("invalid_grant")
	tab.expectNoSession()
}

func (tab *ssoTab) testLogout() {
	tab.goToProvider("/topics")
	tab.logInAs("ann")
	session := tab.cookies()
	tab.Do("Network.clearBrowserCookies", nil, nil)
	tab.setCookies(session)
	tab.Visit(tab.console + "/topics")
	tab.expectUser("ann") // so a copy of the cookie works

	tab.logOut()
	tab.expectNoSession()
	tab.setCookies(session)
	tab.expectNoSession()
}

func (tab *ssoTab) testExpiry() {
	tab.goToProvider("/topics")
	tab.provider.setLifetime(tab.t, 15*time.Second)
	tab.logInAs("ann")
	tab.provider.setLifetime(tab.t, time.Hour)
	tab.Until(`fetch("/topics", {headers: {Accept: "text/html"}}).then(r => window.ended = r.redirected) && window.ended`)
	tab.expectNoSession()

	tab.submit(ssoLink, "") // the provider remembers the user
	tab.Load()
	tab.expectUser("ann")
}

const ssoLink = `a[href^="/login/oidc"]`

// submit types text into an element, presses Enter, and waits for the next page.
func (tab *ssoTab) submit(selector, text string) {
	tab.t.Helper()
	tab.Focus(selector)
	if text != "" {
		tab.Press(text)
	}
	tab.Press("Enter")
	tab.Load()
}

// goToProvider requests a page without a session, and follows the login page's link.
func (tab *ssoTab) goToProvider(path string) {
	tab.t.Helper()
	tab.Visit(tab.console + path)
	tab.submit(ssoLink, "")
	tab.expect("location.origin", tab.provider.issuer)
}

// logInAs completes the provider's form.
func (tab *ssoTab) logInAs(user string) {
	tab.t.Helper()
	tab.submit("[name=account]", user)
	tab.Load() // the page that the callback's page refreshes to
	tab.expectUser(user)
}

func (tab *ssoTab) logOut() {
	tab.t.Helper()
	tab.submit(".user button", "")
	tab.expect("location.pathname", "/login")
}

// cookies returns the console's cookies, including those of attempts.
func (tab *ssoTab) cookies() []map[string]any {
	tab.t.Helper()
	var got struct{ Cookies []map[string]any }
	tab.Do("Network.getCookies", map[string]any{"urls": []string{tab.console + "/login/oidc/callback"}}, &got)
	return got.Cookies
}

func (tab *ssoTab) setCookies(cookies []map[string]any) {
	tab.t.Helper()
	tab.Do("Network.setCookies", map[string]any{"cookies": cookies}, nil)
}

func (tab *ssoTab) expect(expression, want string) {
	tab.t.Helper()
	if got := tab.Eval(expression); got != want {
		tab.t.Fatalf("%s is %q, want %q; the page is:\n%s", expression, got, want, tab.Eval("document.body.innerText"))
	}
}

func (tab *ssoTab) expectUser(name string) {
	tab.t.Helper()
	tab.expect(`document.querySelector(".user span")?.textContent`, name)
}

func (tab *ssoTab) expectTopics(list string) {
	tab.t.Helper()
	tab.Visit(tab.console + "/topics")
	tab.expect(`["pets", "salaries"].filter(name => document.body.innerText.includes(name)).join()`, list)
}

func (tab *ssoTab) expectRefusal(text string) {
	tab.t.Helper()
	tab.expect(fmt.Sprintf(`document.querySelector("[role=alert]")?.textContent.includes(%q)`, text), "true")
	tab.TakeErrors() // the page's status
}

func (tab *ssoTab) expectNoSession() {
	tab.t.Helper()
	tab.Visit(tab.console + "/topics")
	tab.expect("location.pathname", "/login")
}
