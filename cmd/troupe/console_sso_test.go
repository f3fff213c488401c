package main

import (
	"bufio"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"flag"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"troupe/cmd/internal/browsertest"
	"troupe/simulation/testenv"
)

var oidcProvider = flag.String("oidc-provider", "", "path of the installed cmd/interop/clients/oidc/provider.mjs")

// TestSingleSignOnInABrowser logs in to the console through a real OpenID provider. The two are on
// different sites, so that the browser applies its rules for cookies.
func TestSingleSignOnInABrowser(t *testing.T) {
	if *oidcProvider == "" {
		testenv.Elsewhere(t, "console-oidc")
	}
	browser := browsertest.Start(t, "--ignore-certificate-errors")
	dir, address := t.TempDir(), freeAddress(t)
	console := "http://" + strings.Replace(address, "127.0.0.1", "localhost", 1)
	issuer := startRealProvider(t, dir, console+"/login/oidc/callback")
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
		"cluster settings --set oidc.audience=troupe --set oidc.groups_claim=groups --set oidc.issuer=" + issuer,
	} {
		must(t, "", append(strings.Fields(command), "--broker", broker.Gateway, "--secret-file", filepath.Join(dir, "data", "secret"))...)
	}

	tab := browser.Open(t)
	submit := func(selector, text string) {
		tab.Focus(selector)
		if text != "" {
			tab.Press(text)
		}
		tab.Press("Enter")
		tab.Load()
	}
	const link = `a[href^="/login/oidc"]`
	tab.Visit(console + "/topics?q=s")
	submit(link, "")
	submit("[name=account]", "") // cancels
	tab.Until(`document.querySelector("[role=alert]")?.textContent.includes("the user cancelled the login")`)
	tab.TakeErrors() // status 403

	submit(link, "")
	submit("[name=account]", "ann")
	tab.Load() // the page that the first one refreshes to
	tab.Until(`location.href == "` + console + `/topics?q=s" && document.querySelector(".user span").textContent == "ann"`)
	if text := tab.Eval("document.body.innerText"); !strings.Contains(text, "pets") || strings.Contains(text, "salaries") {
		t.Errorf("the group may read only pets, but the page is:\n%s", text)
	}

	tab.Visit(console + "/users?user=Group:streaming")
	tab.Focus("[name=rights]")
	tab.Press("read")
	submit("[name=about]", "topic:salaries")
	tab.Visit(console + "/topics")
	tab.Until(`document.body.innerText.includes("salaries")`)

	// Reloading the page shows the login form once the ID token has expired.
	tab.Until(`fetch("/topics", {headers: {Accept: "text/html"}}).then(r => window.ended = r.redirected) && window.ended`)
	tab.Visit(console + "/topics")
	submit(link, "") // the provider remembers the user
	tab.Load()
	submit(".user button", "")
	tab.Until(`location.pathname == "/login"`)
}

// startRealProvider starts a provider whose tokens last 20 seconds, and returns its issuer.
func startRealProvider(t *testing.T, dir, redirectURI string) string {
	server := httptest.NewTLSServer(nil) // for its certificate
	server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	write := func(name, kind string, der []byte) error {
		return os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600)
	}
	issuer := "https://" + freeAddress(t)
	node := exec.CommandContext(t.Context(), "node", *oidcProvider, issuer, dir, "20", redirectURI)
	node.Stderr = t.Output()
	_, stdinErr := node.StdinPipe() // it runs until its input ends
	events, stdoutErr := node.StdoutPipe()
	if err := errors.Join(err, stdinErr, stdoutErr, write("provider.key", "PRIVATE KEY", key),
		write("provider.crt", "CERTIFICATE", server.Certificate().Raw), node.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Wait() })
	for lines := bufio.NewScanner(events); lines.Scan(); {
		if lines.Text() == "done 0" {
			return issuer
		}
	}
	t.Fatal("the provider has exited")
	return ""
}
