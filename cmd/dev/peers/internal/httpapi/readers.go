package httpapi

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"troupe/cmd/internal/launch"
)

var (
	//go:embed eventsource.mjs
	eventSourceReader string
	//go:embed httpx_reader.py
	httpxReader string
)

// streamReaders are the outside clients that read a stream.
var streamReaders = []string{"eventsource", "httpx-sse", "chromium"}

// ledger counts values in named sets.
type ledger struct {
	mu   sync.Mutex
	sets map[string]map[string]int
}

func (l *ledger) add(set string, values ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sets == nil {
		l.sets = map[string]map[string]int{}
	}
	if l.sets[set] == nil {
		l.sets[set] = map[string]int{}
	}
	for _, v := range values {
		l.sets[set][v]++
	}
}

// count returns how many different values a set has, and how many more were added.
func (l *ledger) count(set string) (distinct, repeats int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, n := range l.sets[set] {
		distinct, repeats = distinct+1, repeats+n-1
	}
	return distinct, repeats
}

// covers returns an error unless a set has every value of another, which must have some.
func (l *ledger) covers(set, wanted string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	missing, example := 0, ""
	for v := range l.sets[wanted] {
		if l.sets[set][v] == 0 {
			missing, example = missing+1, v
		}
	}
	switch {
	case len(l.sets[wanted]) == 0:
		return fmt.Errorf("%s: there are none", wanted)
	case missing > 0:
		return fmt.Errorf("%s: missing %d of %d %s, such as %q", set, missing, len(l.sets[wanted]), wanted, example)
	}
	return nil
}

// ServeHTTP serves the browser's page, and adds the values that a reader posts to the set in the path.
func (l *ledger) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodGet {
		fmt.Fprintf(w, "<!doctype html><script type=module>%s</script>", eventSourceReader)
	} else if body, err := io.ReadAll(r.Body); err == nil {
		l.add(strings.TrimPrefix(r.URL.Path, "/"), strings.Fields(string(body))...)
	}
}

// startReaders starts the streamReaders, which report to the ledger at the URL judge. The caller must call
// stop, even after an error.
func (r *run) startReaders(ctx context.Context, directory, stream, judge string) (stop func(), err error) {
	node, nodeErr := r.node(ctx, eventSourceReader, stream, judge+"/eventsource")
	python, pythonErr := r.python(ctx, httpxReader, stream, judge+"/httpx-sse")
	profile := filepath.Join(directory, "chromium")
	browser := exec.Command("chromium", "--headless", "--disable-gpu", "--disable-quic", "--no-first-run",
		"--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage",
		"--remote-debugging-port=0", "--user-data-dir="+profile, // with the port, it stays open
		judge+"/?stream="+url.QueryEscape(stream)+"&judge=/chromium")
	if os.Geteuid() == 0 {
		browser.Args = append(browser.Args, "--no-sandbox") // as root, it does not start with a sandbox
	}
	var started []*launch.Process
	stop = func() {
		for _, p := range started {
			_ = syscall.Kill(-p.Cmd.Process.Pid, syscall.SIGKILL) // with its children; it may have exited
			p.Kill()
		}
		_ = os.RemoveAll(profile) // it only takes space
	}
	if err := errors.Join(nodeErr, pythonErr); err != nil {
		return stop, err
	}
	for i, cmd := range []*exec.Cmd{node, python, browser} {
		cmd.SysProcAttr = launch.Attributes(true)
		p, err := launch.Start(cmd, filepath.Join(directory, streamReaders[i]+".log"))
		if err != nil {
			return stop, err
		}
		started = append(started, p)
	}
	return stop, nil
}
