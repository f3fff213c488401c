package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/simulation/testenv"
)

// TestEventSourcingPage runs the guide's programs and commands. The Go program forces the conflict of its two
// writers, so the output never varies. It is compared exactly, because the numbers show a lost update.
func TestEventSourcingPage(t *testing.T) {
	t.Parallel()
	testenv.Need(t, "python3")
	const page = "../../docs/guides/EVENT-SOURCING.md"
	directory, bin := t.TempDir(), t.TempDir()
	self, selfErr := os.Executable()
	checkout, checkoutErr := filepath.Abs("../..")
	if err := errors.Join(selfErr, checkoutErr, os.Symlink(self, filepath.Join(bin, "troupe"))); err != nil {
		t.Fatal(err)
	}
	saveFiles(t, page, "## Load and append in Python", directory)
	saveFiles(t, page, "## Two writers in Go", directory)
	native, rest, script := freeAddress(t), freeAddress(t), filepath.Join(directory, "bank.py")
	text, err := os.ReadFile(script)
	if err := errors.Join(err, os.WriteFile(script, []byte(strings.ReplaceAll(string(text), "localhost:8082", rest)), 0o644)); err != nil {
		t.Fatal(err)
	}
	steps := sectionSteps(t, page, "## ")
	if len(steps) != 6 {
		t.Fatalf("found %d commands; want one each to create the topic and the module, to run each program, to write and to read", len(steps))
	}
	environment := append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "no_proxy=*", "TROUPE_BROKER="+native,
		"TROUPE_GATEWAY_ADDRESS="+native, "TROUPE_REST_ADDRESS="+rest, "GOPROXY=off", "GOSUMDB=off", "GOFLAGS=", "GOWORK=off")
	serveInBackground(t, t.TempDir(), environment, "troupe serve")
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute) // for an empty build cache
	defer cancel()
	for _, s := range steps {
		line := strings.Replace(s.command, "../troupe", checkout, 1) // already in the build cache
		command := exec.CommandContext(ctx, "sh", "-c", line)
		var problems strings.Builder
		command.Dir, command.Env, command.Stderr, command.WaitDelay = directory, environment, &problems, time.Minute
		printed, err := command.Output()
		got := strings.FieldsFunc(string(printed), func(r rune) bool { return r == '\n' })
		if err != nil || !slices.Equal(got, s.output) {
			t.Fatalf("%s: error %v\nthe page shows:\n%s\nbut it printed:\n%s%s",
				s.command, err, strings.Join(s.output, "\n"), printed, &problems)
		}
	}
}
