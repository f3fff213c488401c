package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestServeRejectsInvalidCommandLines(t *testing.T) {
	scenario := filepath.Join(t.TempDir(), "faults.txt")
	if err := os.WriteFile(scenario, []byte("1s crash billing for 1s\n"), 0o666); err != nil {
		t.Fatal(err)
	}
	for want, arguments := range map[string][]string{
		"missing command":             {"--"},
		"not found in $PATH":          {"--", "no-such-program"},
		"must be NAME=SCRIPT":         {"--job", "python3 shop.py --rate=5"},
		"must be NAME or NAME:PART":   {"--topic", "orders:many"},
		`--topic: topic "a" already`:  {"--topic", "a", "--topic", "a:2"},
		"cannot be used with":         {"--topic", "orders", "--scenario", scenario},
		"processes are: app-1, app-2": {"--scenario", scenario, "--instances", "2", "true"},
		"other than the scenario":     {"--scenario", scenario, "--html", scenario},
		"must be one of unsupported-": {"--forbid", "duplicates"},
	} {
		var out bytes.Buffer
		if code := run(append([]string{"serve"}, arguments...), &out, &out); code != exitUsage || !strings.Contains(out.String(), want) {
			t.Errorf("serve %q exited with %d, want 2 and %q:\n%s", arguments, code, want, &out)
		}
	}
}

func TestServeReportsAFailedCommand(t *testing.T) {
	var out bytes.Buffer
	html := filepath.Join(t.TempDir(), "run.html")
	script := `echo "$TROUPE_SIM_PROCESS uses $KAFKA_BOOTSTRAP_SERVERS"; exit 5`
	if code := run([]string{"serve", "--seed", "4", "--html", html, "--", "sh", "-c", script}, &out, &out); code != exitFailed {
		t.Errorf("exit code %d, want 1", code)
	}
	for _, want := range []string{"(for app)", "app | app uses 127.0.0.1:", "FAILED: command", "exit status 5", html} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, &out)
		}
	}
	if page, err := os.ReadFile(html); err != nil || !bytes.Contains(page, []byte("--seed=4 -- sh -c")) {
		t.Errorf("the timeline lacks the command line (error: %v)", err)
	}
}
