package acceptance

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// seeds returns the number of seeds that a correct example must pass.
func seeds(t testing.TB) int {
	n, err := strconv.Atoi(cmp.Or(os.Getenv("ACCEPTANCE_SEEDS"), "5"))
	if err != nil || n < 1 {
		t.Fatalf("ACCEPTANCE_SEEDS is %q; want a positive number", os.Getenv("ACCEPTANCE_SEEDS"))
	}
	return n
}

// seedFlags returns the flags for n seeds, from ACCEPTANCE_SEED on.
func seedFlags(n int) string {
	return "--seed " + cmp.Or(os.Getenv("ACCEPTANCE_SEED"), "1") + " --seeds " + strconv.Itoa(n)
}

// A module is a user's directory, outside the checkout.
type module struct {
	testing.TB
	dir string
	env []string
}

// emptyModule returns an empty directory whose name needs quoting in a shell.
func emptyModule(t testing.TB) module {
	bin := os.Getenv("ACCEPTANCE_BIN")
	if bin == "" {
		t.Skip("run this with make sim-examples")
	}
	m := module{TB: t, dir: filepath.Join(t.TempDir(), "my shop")}
	m.env = []string{"PATH=" + bin + string(os.PathListSeparator) + os.Getenv("PATH"), "TMPDIR=" + t.TempDir(), "GOWORK=off"}
	m.check(os.Mkdir(m.dir, 0o755))
	return m
}

// exampleModule returns a copy of the examples, set up like an application that adopts simtest. It
// keeps their go.mod, so that the clients' versions are fixed.
func exampleModule(t testing.TB) module {
	m := copyExamples(t, "bugs", "clients", "fixture", "orders")
	m.succeed("troupe-sim init")
	return m
}

func copyExamples(t testing.TB, dirs ...string) module {
	m := emptyModule(t)
	for _, dir := range dirs {
		m.check(os.CopyFS(filepath.Join(m.dir, dir), os.DirFS(filepath.Join("..", dir))))
		m.check(os.RemoveAll(filepath.Join(m.dir, dir, "testdata")))
	}
	for _, name := range []string{"go.mod", "go.sum"} {
		m.write(name, m.read(filepath.Join("..", name)))
	}
	m.succeed("go mod edit -droprequire troupe -dropreplace troupe")
	return m
}

func (m module) check(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

func (m module) read(path string) string {
	m.Helper()
	text, err := os.ReadFile(path)
	m.check(err)
	return string(text)
}

func (m module) write(name, text string) {
	m.Helper()
	path := filepath.Join(m.dir, name)
	m.check(os.MkdirAll(filepath.Dir(path), 0o755))
	m.check(os.WriteFile(path, []byte(text), 0o644))
}

func (m module) command(line string) *exec.Cmd {
	cmd := exec.Command("sh", "-c", line)
	cmd.Dir = m.dir
	cmd.Env = append(cmd.Environ(), m.env...)
	return cmd
}

// run runs a shell command, and returns its output and exit code.
func (m module) run(line string) (string, int) {
	m.Helper()
	out, err := m.command(line).CombinedOutput()
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return string(out), exit.ExitCode()
	}
	m.check(err)
	return string(out), 0
}

func (m module) succeed(line string) string {
	m.Helper()
	out, code := m.run(line)
	if code != 0 {
		m.Fatalf("%s exited with %d:\n%s", line, code, out)
	}
	return out
}

// fail requires that a command exits with 1 and prints each of parts.
func (m module) fail(line string, parts ...string) string {
	m.Helper()
	out, code := m.run(line)
	for _, part := range parts {
		if code != 1 || !strings.Contains(out, part) {
			m.Fatalf("%s exited with %d; want 1 and %q in:\n%s", line, code, part, out)
		}
	}
	return out
}

// A result is a line of `troupe-sim test --json`.
type result struct {
	Test, Hash, Check, Violation string
	Seed                         uint64
	Simulated, CPU               time.Duration
	Shrunk, Notes                []string
	Exact                        bool
	Saved, Timeline              string
}

// anyCode makes results accept every exit code.
const anyCode = -1

// results runs `troupe-sim test`, requires an exit code, and returns the runs of each test.
func (m module) results(arguments string, wantCode int) map[string][]result {
	m.Helper()
	out, code := m.run("troupe-sim test " + arguments + " --json >results.json")
	if code != wantCode && wantCode != anyCode {
		m.Fatalf("troupe-sim test %s exited with %d; want %d:\n%s", arguments, code, wantCode, out)
	}
	byTest := map[string][]result{}
	for line := range bytes.Lines([]byte(m.read(filepath.Join(m.dir, "results.json")))) {
		var r result
		m.check(json.Unmarshal(line, &r))
		byTest[r.Test] = append(byTest[r.Test], r)
	}
	if len(byTest) == 0 {
		m.Fatalf("troupe-sim test %s ran no simulation:\n%s", arguments, out)
	}
	return byTest
}
