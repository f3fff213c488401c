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

	"troupe/gateway/troupetest"
)

// TestEventSourcingPage runs the guide's program and commands. The program forces the conflict of its two
// writers, so the output never varies. It is compared exactly, because the numbers show a lost update.
func TestEventSourcingPage(t *testing.T) {
	t.Parallel()
	const page, heading = "../../docs/guides/EVENT-SOURCING.md", "## Two writers, one account"
	directory, bin := t.TempDir(), t.TempDir()
	self, selfErr := os.Executable()
	checkout, checkoutErr := filepath.Abs("../..")
	if err := errors.Join(selfErr, checkoutErr, os.Symlink(self, filepath.Join(bin, "troupe"))); err != nil {
		t.Fatal(err)
	}
	saveFiles(t, page, heading, directory)
	steps := sectionSteps(t, page, heading)
	if len(steps) != 4 {
		t.Fatalf("found %d commands; want one each to create the topic and the module, to run and to read", len(steps))
	}
	environment := append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "TROUPE_BROKER="+troupetest.Start(t).Addr(),
		"GOPROXY=off", "GOSUMDB=off", "GOFLAGS=", "GOWORK=off")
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
