package console

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"troupe/simulation/tier"
)

// browser is a headless Chromium, controlled through two pipes with the DevTools protocol:
// https://chromedevtools.github.io/devtools-protocol/
type browser struct {
	to   *os.File
	from *os.File

	mu      sync.Mutex
	last    int
	pending map[int]chan message
	tabs    map[string]*tab // by session
}

type message struct {
	ID     int             `json:"id"`
	Result json.RawMessage `json:"result"`
	Error  *struct {
		Message string `json:"message"`
	} `json:"error"`
	Method  string          `json:"method"`
	Params  json.RawMessage `json:"params"`
	Session string          `json:"sessionId"`
}

// testTimeout bounds every wait: a browser that takes longer is stuck.
const testTimeout = 30 * time.Second

// browse starts a browser that ends with the test. Without one on this machine the test is skipped.
func browse(t *testing.T, extraFlags ...string) *browser {
	t.Helper()
	tier.Long(t)
	if tier.Race {
		t.Skip("under the race detector, pages can exceed the browser's time limits")
	}
	program := ""
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome", "chrome"} {
		if found, err := exec.LookPath(name); err == nil {
			program = found
			break
		}
	}
	if program == "" {
		t.Skip("there is no chromium on this machine")
	}
	flags := []string{"--headless", "--remote-debugging-pipe", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update",
		"--disable-sync", "--disable-dev-shm-usage", "--user-data-dir=" + t.TempDir()}
	if os.Geteuid() == 0 {
		flags = append(flags, "--no-sandbox") // as root, it does not start with a sandbox
	}
	command := exec.Command(program, append(flags, extraFlags...)...)
	theirs, to, err := os.Pipe()
	from, ours, wrong := os.Pipe()
	if err := errors.Join(err, wrong); err != nil {
		t.Fatal(err)
	}
	command.ExtraFiles = []*os.File{theirs, ours}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	theirs.Close()
	ours.Close()
	b := &browser{to: to, from: from, pending: map[int]chan message{}, tabs: map[string]*tab{}}
	read := make(chan struct{})
	go func() { defer close(read); b.read() }()
	t.Cleanup(func() {
		_ = b.request("", "Browser.close", nil, nil) // the browser may exit before it responds
		to.Close()
		_ = command.Wait()
		from.Close()
		<-read
	})
	return b
}

// read dispatches responses and events until the browser exits.
func (b *browser) read() {
	lines := bufio.NewReader(b.from)
	for {
		text, err := lines.ReadBytes(0)
		if err != nil {
			b.mu.Lock()
			for _, waits := range b.pending {
				close(waits)
			}
			b.pending = nil
			b.mu.Unlock()
			return
		}
		var a message
		if json.Unmarshal(bytes.TrimRight(text, "\x00"), &a) != nil {
			continue
		}
		b.mu.Lock()
		if waits := b.pending[a.ID]; waits != nil {
			delete(b.pending, a.ID)
			waits <- a
		} else if tab := b.tabs[a.Session]; tab != nil {
			tab.onEvent(a.Method, a.Params)
		}
		b.mu.Unlock()
	}
}

var errEnded = errors.New("the browser has ended")

// request sends a command to the browser and waits for its result.
func (b *browser) request(session, method string, params, result any) error {
	b.mu.Lock()
	if b.pending == nil {
		b.mu.Unlock()
		return errEnded
	}
	b.last++
	number, waits := b.last, make(chan message, 1)
	b.pending[number] = waits
	b.mu.Unlock()
	message := map[string]any{"id": number, "method": method}
	if params != nil {
		message["params"] = params
	}
	if session != "" {
		message["sessionId"] = session
	}
	text, err := json.Marshal(message)
	if err != nil {
		return err
	}
	if _, err := b.to.Write(append(text, 0)); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	select {
	case a, ok := <-waits:
		switch {
		case !ok:
			return errEnded
		case a.Error != nil:
			return fmt.Errorf("%s: %s", method, a.Error.Message)
		case result != nil:
			return json.Unmarshal(a.Result, result)
		}
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%s: %w", method, ctx.Err())
	}
}

// tab is one page and its errors.
type tab struct {
	*browser
	t       testing.TB
	session string
	loaded  chan struct{} // capacity 1

	wrong []string // script errors, policy violations and dialogs; guarded by browser.mu
}

// open opens a tab. Any errors that it has at the end of the test fail the test.
func (b *browser) open(t testing.TB) *tab {
	t.Helper()
	p := &tab{browser: b, t: t, loaded: make(chan struct{}, 1)}
	var target struct{ TargetID, SessionID string }
	must(t, b.request("", "Target.createTarget", map[string]any{"url": "about:blank"}, &target))
	must(t, b.request("", "Target.attachToTarget", map[string]any{"targetId": target.TargetID, "flatten": true}, &target))
	p.session = target.SessionID
	b.mu.Lock()
	b.tabs[p.session] = p
	b.mu.Unlock()
	for _, domain := range []string{"Page.enable", "Runtime.enable", "Log.enable"} {
		p.do(domain, nil, nil)
	}
	p.size(1360, 900)
	t.Cleanup(func() {
		if t.Failed() {
			path := filepath.Join(os.TempDir(), strings.ReplaceAll(t.Name(), "/", "-")+".png")
			p.screenshot(path)
			t.Logf("what the page looked like: %s", path)
		}
		for _, text := range p.takeErrors() {
			t.Errorf("in the browser: %s", text)
		}
		_ = p.request("", "Target.closeTarget", map[string]any{"targetId": target.TargetID}, nil) // before the broker stops
	})
	return p
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// onEvent records an event. browser.mu must be held.
func (p *tab) onEvent(method string, params json.RawMessage) {
	switch method {
	case "Page.loadEventFired":
		select {
		case p.loaded <- struct{}{}:
		default:
		}
	case "Page.javascriptDialogOpening", "Runtime.exceptionThrown":
		p.wrong = append(p.wrong, method+" "+string(params))
	case "Runtime.consoleAPICalled":
		if bytes.Contains(params, []byte(`"type":"error"`)) {
			p.wrong = append(p.wrong, string(params))
		}
	case "Log.entryAdded":
		if bytes.Contains(params, []byte(`"level":"error"`)) {
			p.wrong = append(p.wrong, string(params))
		}
	}
}

// takeErrors returns the errors since the last call.
func (p *tab) takeErrors() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := p.wrong
	p.wrong = nil
	return all
}

func (p *tab) do(method string, params, result any) {
	p.t.Helper()
	must(p.t, p.request(p.session, method, params, result))
}

// visit navigates to a page and waits until it has loaded.
func (p *tab) visit(address string) {
	p.t.Helper()
	select {
	case <-p.loaded:
	default:
	}
	p.do("Page.navigate", map[string]any{"url": address}, nil)
	p.load()
}

// load waits for a requested page to load.
func (p *tab) load() {
	p.t.Helper()
	select {
	case <-p.loaded:
	case <-time.After(testTimeout):
		p.t.Fatal("the page does not load")
	}
}

// eval evaluates an expression in the page.
func (p *tab) eval(expression string) string {
	p.t.Helper()
	var got struct {
		Result           struct{ Value any }
		ExceptionDetails json.RawMessage
	}
	p.do("Runtime.evaluate", map[string]any{"expression": expression, "awaitPromise": true, "returnByValue": true}, &got)
	if got.ExceptionDetails != nil {
		p.t.Fatalf("%s: %s", expression, got.ExceptionDetails)
	}
	return fmt.Sprint(got.Result.Value)
}

// until waits for a condition to become true in the page, whose scripts may be off.
func (p *tab) until(condition string) {
	p.t.Helper()
	timeout, look := time.NewTimer(testTimeout), time.NewTicker(20*time.Millisecond)
	defer timeout.Stop()
	defer look.Stop()
	for p.eval("!!("+condition+")") != "true" {
		select {
		case <-look.C:
		case <-timeout.C:
			p.t.Fatalf("it does not come to %s", condition)
		}
	}
}

// focus focuses an element.
func (p *tab) focus(selector string) {
	p.t.Helper()
	p.until(fmt.Sprintf(`(document.querySelector(%q)?.focus(), document.activeElement == document.querySelector(%[1]q))`, selector))
}

// press types text, or Enter, into the focused element.
func (p *tab) press(text string) {
	p.t.Helper()
	switch text {
	case "Enter":
		key := map[string]any{"type": "keyDown", "key": "Enter", "code": "Enter", "text": "\r", "windowsVirtualKeyCode": 13}
		p.do("Input.dispatchKeyEvent", key, nil)
	default:
		p.do("Input.insertText", map[string]any{"text": text}, nil)
	}
}

func (p *tab) size(width, height int) {
	p.do("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false}, nil)
}

// scheme sets the preferred color scheme, light or dark.
func (p *tab) scheme(name string) {
	p.do("Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme", "value": name}}}, nil)
}

// scripts enables or disables scripts.
func (p *tab) scripts(run bool) {
	p.do("Emulation.setScriptExecutionDisabled", map[string]any{"value": !run}, nil)
}

// screenshot writes an image of the whole page to a file.
func (p *tab) screenshot(path string) {
	var got struct{ Data string }
	if err := p.request(p.session, "Page.captureScreenshot", map[string]any{"captureBeyondViewport": true}, &got); err != nil {
		p.t.Logf("no picture: %v", err)
		return
	}
	image, err := base64.StdEncoding.DecodeString(got.Data)
	if err == nil {
		err = os.WriteFile(path, image, 0o600)
	}
	if err != nil {
		p.t.Logf("no picture: %v", err)
	}
}
