package browsertest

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

	"troupe/simulation/testenv"
)

// Browser is a headless Chromium, controlled through two pipes with the DevTools protocol:
// https://chromedevtools.github.io/devtools-protocol/
type Browser struct {
	to   *os.File
	from *os.File

	mu      sync.Mutex
	last    int
	pending map[int]chan message
	tabs    map[string]*Tab // by session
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

// timeout bounds every wait: a browser that takes longer is stuck.
const timeout = 30 * time.Second

// Start starts a browser that ends with the test. Without one on this machine the test is skipped.
func Start(t *testing.T, extraFlags ...string) *Browser {
	t.Helper()
	testenv.Long(t)
	testenv.NoRace(t, "under the race detector, pages can exceed the browser's time limits")
	program := ""
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome", "chrome"} {
		if found, err := exec.LookPath(name); err == nil {
			program = found
			break
		}
	}
	if program == "" {
		testenv.Missing(t, "there is no chromium on this machine")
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
	b := &Browser{to: to, from: from, pending: map[int]chan message{}, tabs: map[string]*Tab{}}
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
func (b *Browser) read() {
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
func (b *Browser) request(session, method string, params, result any) error {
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
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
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

// Tab is one page and its errors.
type Tab struct {
	browser *Browser
	t       testing.TB
	session string
	loaded  chan struct{} // capacity 1

	wrong []string // script errors, policy violations and dialogs; guarded by browser.mu
}

// Open opens a tab. Any errors that it has at the end of the test fail the test.
func (b *Browser) Open(t testing.TB) *Tab {
	t.Helper()
	p := &Tab{browser: b, t: t, loaded: make(chan struct{}, 1)}
	var target struct{ TargetID, SessionID string }
	must(t, b.request("", "Target.createTarget", map[string]any{"url": "about:blank"}, &target))
	must(t, b.request("", "Target.attachToTarget", map[string]any{"targetId": target.TargetID, "flatten": true}, &target))
	p.session = target.SessionID
	b.mu.Lock()
	b.tabs[p.session] = p
	b.mu.Unlock()
	for _, domain := range []string{"Page.enable", "Runtime.enable", "Log.enable"} {
		p.Do(domain, nil, nil)
	}
	p.Size(1360, 900)
	t.Cleanup(func() {
		if t.Failed() {
			path := filepath.Join(os.TempDir(), strings.ReplaceAll(t.Name(), "/", "-")+".png")
			p.Screenshot(path)
			t.Logf("what the page looked like: %s", path)
		}
		for _, text := range p.TakeErrors() {
			t.Errorf("in the browser: %s", text)
		}
		_ = p.browser.request("", "Target.closeTarget", map[string]any{"targetId": target.TargetID}, nil) // before its server stops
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
func (p *Tab) onEvent(method string, params json.RawMessage) {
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

// TakeErrors returns the errors since the last call.
func (p *Tab) TakeErrors() []string {
	p.browser.mu.Lock()
	defer p.browser.mu.Unlock()
	all := p.wrong
	p.wrong = nil
	return all
}

// Do sends a command of the DevTools protocol, and decodes its result unless result is nil.
func (p *Tab) Do(method string, params, result any) {
	p.t.Helper()
	must(p.t, p.browser.request(p.session, method, params, result))
}

// Visit navigates to a page and waits until it has loaded.
func (p *Tab) Visit(address string) {
	p.t.Helper()
	select {
	case <-p.loaded:
	default:
	}
	p.Do("Page.navigate", map[string]any{"url": address}, nil)
	p.Load()
}

// Load waits for a requested page to load.
func (p *Tab) Load() {
	p.t.Helper()
	select {
	case <-p.loaded:
	case <-time.After(timeout):
		p.t.Fatal("the page does not load")
	}
}

// Eval evaluates an expression in the page.
func (p *Tab) Eval(expression string) string {
	p.t.Helper()
	var got struct {
		Result           struct{ Value any }
		ExceptionDetails json.RawMessage
	}
	p.Do("Runtime.evaluate", map[string]any{"expression": expression, "awaitPromise": true, "returnByValue": true}, &got)
	if got.ExceptionDetails != nil {
		p.t.Fatalf("%s: %s", expression, got.ExceptionDetails)
	}
	return fmt.Sprint(got.Result.Value)
}

// Until waits for a condition to become true in the page, whose scripts may be off.
func (p *Tab) Until(condition string) {
	p.t.Helper()
	deadline, look := time.NewTimer(timeout), time.NewTicker(20*time.Millisecond)
	defer deadline.Stop()
	defer look.Stop()
	for p.Eval("!!("+condition+")") != "true" {
		select {
		case <-look.C:
		case <-deadline.C:
			p.t.Fatalf("timed out waiting for %s", condition)
		}
	}
}

// Focus focuses an element.
func (p *Tab) Focus(selector string) {
	p.t.Helper()
	p.Until(fmt.Sprintf(`(document.querySelector(%q)?.focus(), document.activeElement == document.querySelector(%[1]q))`, selector))
}

// Key presses a key, named as in KeyboardEvent.key.
func (p *Tab) Key(key string) {
	p.t.Helper()
	p.Do("Input.dispatchKeyEvent", map[string]any{"type": "keyDown", "key": key}, nil)
}

// Press types text, or Enter, into the focused element.
func (p *Tab) Press(text string) {
	p.t.Helper()
	switch text {
	case "Enter":
		key := map[string]any{"type": "keyDown", "key": "Enter", "code": "Enter", "text": "\r", "windowsVirtualKeyCode": 13}
		p.Do("Input.dispatchKeyEvent", key, nil)
	default:
		p.Do("Input.insertText", map[string]any{"text": text}, nil)
	}
}

// Size sets the size of the viewport.
func (p *Tab) Size(width, height int) {
	p.Do("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false}, nil)
}

// Scheme sets the preferred color scheme, light or dark.
func (p *Tab) Scheme(name string) {
	p.Do("Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme", "value": name}}}, nil)
}

// Scripts enables or disables scripts.
func (p *Tab) Scripts(run bool) {
	p.Do("Emulation.setScriptExecutionDisabled", map[string]any{"value": !run}, nil)
}

// Screenshot writes an image of the whole page to a file.
func (p *Tab) Screenshot(path string) {
	var got struct{ Data string }
	if err := p.browser.request(p.session, "Page.captureScreenshot", map[string]any{"captureBeyondViewport": true}, &got); err != nil {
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
