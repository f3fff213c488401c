package main

import (
	"io"
	"strings"
	"testing"
)

// A mistake on the command line is reported before the build, which can take minutes.
func TestTestCommandRejectsInvalidFlags(t *testing.T) {
	t.Setenv("PATH", "")
	for arguments, want := range map[string]string{
		"--seeds=-1":                 "--seeds",
		"--jobs=2000":                "--jobs",
		"--shrink=-1":                "--shrink",
		"--stall=-1s":                "--stall",
		"--run=(":                    "-run",
		"--html=missing/run.html":    "missing does not exist",
		"--html=.":                   "is a directory",
		"--scenario=missing":         "missing",
		"billing_test.go":            "name its directory",
		"--seeds=1 -- -race ./shop/": "GOFLAGS",
	} {
		var problems strings.Builder
		code := run(strings.Fields("test "+arguments), io.Discard, &problems)
		if code != exitUsage || !strings.Contains(problems.String(), want) {
			t.Errorf("%s: exit code %d and %q; want a usage error with %q", arguments, code, &problems, want)
		}
	}
}

func TestTestCommandNeedsGo(t *testing.T) {
	t.Setenv("PATH", "")
	var problems strings.Builder
	code := run([]string{"test", "-run", "TestBilling"}, io.Discard, &problems)
	if code != exitFailed || !strings.Contains(problems.String(), "the go command is not in PATH") {
		t.Errorf("exit code %d and %q", code, &problems)
	}
}
