package testenv

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// These variables have no TROUPE_ prefix, so that brokers do not take them for settings.
const (
	// StrictVariable, if set, makes a missing tool a failure. CI and make nightly set it.
	StrictVariable = "TEST_STRICT"
	// LogVariable names a file to which Unsupported appends its lines, because go test discards the
	// output of a package that passes.
	LogVariable = "TEST_SKIP_LOG"
)

// UnsupportedPrefix starts a line that names a check which this machine cannot run, followed by a
// colon and the reason. CI and make nightly list these lines.
const UnsupportedPrefix = "UNSUPPORTED: "

// Strict reports whether a missing tool is a failure instead of a skip: whether TEST_STRICT is set.
func Strict() bool { return os.Getenv(StrictVariable) != "" }

// Need calls Missing if a program is not in PATH.
func Need(t testing.TB, programs ...string) {
	t.Helper()
	for _, name := range programs {
		if _, err := exec.LookPath(name); err != nil {
			Missing(t, "%s is not in PATH; .ci/install installs it", name)
		}
	}
}

// Missing ends a test that lacks something that can be installed. The test fails if Strict reports
// true, and is skipped otherwise.
func Missing(t testing.TB, format string, args ...any) {
	t.Helper()
	if Strict() {
		t.Fatalf(format, args...)
	}
	t.Skipf(format, args...)
}

// Unsupported skips a test that the kernel cannot run or does not permit, and records its name.
func Unsupported(t testing.TB, format string, args ...any) {
	t.Helper()
	reason := strings.Join(strings.Fields(fmt.Sprintf(format, args...)), " ")
	if name := os.Getenv(LogVariable); name != "" {
		f, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
		if err == nil {
			defer f.Close()
			_, err = fmt.Fprintf(f, "%s%s: %s\n", UnsupportedPrefix, t.Name(), reason)
		}
		if err != nil {
			t.Fatalf("cannot record a skip: %v", err)
		}
	}
	t.Skipf("%s", reason)
}

// Elsewhere skips a test that only a target of the Makefile runs. CI or make nightly must run that
// target.
func Elsewhere(t testing.TB, target string) {
	t.Helper()
	t.Skipf("make %s runs this test", target)
}

// OnRequest skips a test that is a tool, not a check, and runs only if it is given a flag.
func OnRequest(t testing.TB, usage string) {
	t.Helper()
	t.Skip(usage)
}

// NoRace skips a test under the race detector.
func NoRace(t testing.TB, reason string) {
	t.Helper()
	if Race {
		t.Skip(reason)
	}
}
