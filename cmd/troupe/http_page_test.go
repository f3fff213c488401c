package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"troupe/simulation/browsertest"
	"troupe/simulation/testenv"
)

const httpPage = "../../docs/guides/HTTP.md"

// httpGuide runs the examples of the HTTP guide against a broker of its own.
type httpGuide struct {
	t           *testing.T
	directory   string
	environment []string
	address     string // replaces localhost:8082
}

func startHTTPGuide(t *testing.T, origins string) *httpGuide {
	t.Helper()
	testenv.Need(t, "bash", "curl", "jq")
	g, native := &httpGuide{t: t, directory: t.TempDir(), address: freeAddress(t)}, freeAddress(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(self, filepath.Join(g.directory, "troupe")); err != nil {
		t.Fatal(err)
	}
	g.environment = append(os.Environ(), "PATH="+g.directory+":"+os.Getenv("PATH"), "no_proxy=*", "TROUPE_BROKER="+native,
		"TROUPE_GATEWAY_ADDRESS="+native, "TROUPE_REST_ADDRESS="+g.address, "TROUPE_REST_ALLOWED_ORIGINS="+origins)
	serveInBackground(t, g.directory, g.environment, "troupe serve")
	return g
}

func (g *httpGuide) localize(text string) string {
	return strings.ReplaceAll(text, "localhost:8082", g.address)
}

// block returns the page's first code block in a language.
func (g *httpGuide) block(language string) string {
	g.t.Helper()
	text, err := os.ReadFile(httpPage)
	if err != nil {
		g.t.Fatal(err)
	}
	_, rest, ok := strings.Cut(string(text), "```"+language+"\n")
	if !ok {
		g.t.Fatalf("the page has no %s block", language)
	}
	code, _, _ := strings.Cut(rest, "```")
	return g.localize(code)
}

func (g *httpGuide) command(script string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(g.t.Context(), time.Minute)
	g.t.Cleanup(cancel)
	command := exec.CommandContext(ctx, "bash", "-c", g.localize(script))
	command.Dir, command.Env, command.WaitDelay = g.directory, g.environment, time.Second
	return command
}

func (g *httpGuide) run(script string) string {
	g.t.Helper()
	printed, err := g.command(script).CombinedOutput()
	if err != nil {
		g.t.Fatalf("%s: %v\n%s", script, err, printed)
	}
	return strings.TrimSpace(string(printed))
}

// follow returns the first lines of a command that does not end.
func (g *httpGuide) follow(script string, lines int) string {
	g.t.Helper()
	command := g.command("exec " + script)
	out, err := command.StdoutPipe()
	if err == nil {
		err = command.Start()
	}
	if err != nil {
		g.t.Fatal(err)
	}
	var printed []string
	for scanner := bufio.NewScanner(out); len(printed) < lines && scanner.Scan(); {
		printed = append(printed, scanner.Text())
	}
	_ = command.Process.Kill() // it may have ended
	_ = command.Wait()         // reports the signal
	return strings.Join(printed, "\n")
}

// TestHTTPPage runs the guide's commands and its worker. Offsets matter here, so the output must be exact,
// apart from what the page elides.
func TestHTTPPage(t *testing.T) {
	t.Parallel()
	g := startHTTPGuide(t, "")
	for _, s := range sectionSteps(t, httpPage, "## ") {
		var got string
		if strings.Contains(s.command, "text/event-stream") {
			got = g.follow(s.command, len(s.output))
		} else {
			got = g.run(s.command)
		}
		want := strings.Join(s.output, "\n")
		pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(want), "…", ".+") + "$"
		if want != "…" && !regexp.MustCompile(pattern).MatchString(got) {
			t.Errorf("%s\nthe page shows:\n%s\nbut it printed:\n%s", s.command, want, got)
		}
	}
	if got := g.run(g.block("bash")); got != "ann@example.org" {
		t.Errorf("the worker printed %q", got)
	}
	if got := g.run("troupe queue describe mail"); !strings.Contains(got, "1 accepted, 0 released, 0 expired, 1 rejected") {
		t.Errorf("after the worker:\n%s", got)
	}
}

// browserWrites tries each way in which a page can write without a preflight request, and waits for the
// responses.
const browserWrites = `(async (url) => {
	await fetch(url, {method: "POST", mode: "no-cors", body: "no-cors"});
	await fetch(url, {method: "POST", body: "cors"}).catch(() => {});
	const frame = Object.assign(document.createElement("iframe"), {name: "result"});
	const form = Object.assign(document.createElement("form"), {method: "POST", action: url, target: "result", enctype: "text/plain"});
	form.append(Object.assign(document.createElement("input"), {name: "form", value: "post"}));
	document.body.append(frame, form);
	await new Promise((done) => { frame.onload = done; form.submit(); });
})(%q)`

// browserReads reports whether fetch and EventSource can read.
const browserReads = `(async (url) => [
	await fetch(url).then((r) => r.ok, () => false),
	await new Promise((done) => {
		const source = new EventSource(url);
		source.onmessage = source.onerror = (event) => { source.close(); done(event.type == "message"); };
	}),
].join())(%q)`

// TestHTTPPageInBrowser runs the guide's web page, and checks that only an allowed origin can use the broker.
func TestHTTPPageInBrowser(t *testing.T) {
	browser := browsertest.Start(t, "--no-proxy-server")
	pages := http.NewServeMux()
	serve := func(path, body string) {
		pages.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<!doctype html><body>"+body) })
	}
	allowed, other := httptest.NewServer(pages), httptest.NewServer(pages)
	t.Cleanup(allowed.Close)
	t.Cleanup(other.Close)
	g := startHTTPGuide(t, allowed.URL)
	serve("/", "")
	serve("/example", g.block("html"))
	url := "http://" + g.address + "/v1/topics/events/records"
	g.run("troupe topic create events && echo first | troupe produce events")
	stored := func() string {
		return g.run("curl -fsS " + url + ` | jq -r '[.records[].value | rtrimstr("\r\n")] | join(",")'`)
	}

	tab := browser.Open(t)
	tab.Visit(allowed.URL + "/example")
	tab.Until(`[...document.querySelectorAll("li")].map((li) => li.textContent).join() == "first,page opened"`)
	tab.Visit(allowed.URL)
	tab.Eval(fmt.Sprintf(browserWrites, url))
	const want = "first,page opened,no-cors,cors,form=post"
	if got, reads := stored(), tab.Eval(fmt.Sprintf(browserReads, url)); got != want || reads != "true,true" {
		t.Fatalf("allowed origin: the topic has %q, want %q; reads succeed: %s", got, want, reads)
	}
	if problems := tab.TakeErrors(); len(problems) > 0 {
		t.Errorf("allowed origin: %q", problems)
	}
	// The first is the broker's site, and the second is another.
	for _, origin := range []string{other.URL, strings.Replace(allowed.URL, "127.0.0.1", "localhost", 1)} {
		tab.Visit(origin)
		tab.Eval(fmt.Sprintf(browserWrites, url))
		if got, reads := stored(), tab.Eval(fmt.Sprintf(browserReads, url)); got != want || reads != "false,false" {
			t.Errorf("%s: the topic has %q, want %q; reads succeed: %s", origin, got, want, reads)
		}
	}
	tab.Visit("about:blank")
	tab.TakeErrors() // the refused requests
}
