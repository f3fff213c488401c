package main

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/cmd/troupe/local"
)

// step is one command that a page shows, with the output it shows for it.
type step struct {
	command string
	output  []string
	timeout time.Duration // 0: a minute
}

const installPage = "../../docs/operations/INSTALL.md"

// TestInstallOneBroker runs the page's commands for one broker verbatim and in order, in one empty
// directory. It compares their output loosely, since numbers and times vary and partitions are read
// in any order.
func TestInstallOneBroker(t *testing.T) {
	steps := sectionSteps(t, installPage, "## Try one broker")
	if len(steps) < 4 {
		t.Fatalf("the page shows only %d commands", len(steps))
	}
	directory := t.TempDir()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(self, filepath.Join(directory, "troupe")); err != nil {
		t.Fatal(err)
	}
	address := freeAddress(t)
	environment := append(os.Environ(), "PATH="+directory+":"+os.Getenv("PATH"), "TROUPE_BROKER="+address, "TROUPE_GATEWAY_ADDRESS="+address)
	for _, s := range steps {
		t.Log(s.command)
		if strings.HasPrefix(s.command, "troupe serve") {
			serveInBackground(t, directory, environment, s.command)
			continue
		}
		s.run(t, directory, environment)
	}
}

// run executes the command, and compares what it prints with what the page shows.
func (s step) run(t *testing.T, directory string, environment []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), cmp.Or(s.timeout, time.Minute))
	defer cancel()
	command := exec.CommandContext(ctx, "sh", "-c", s.command)
	command.Dir, command.Env = directory, environment
	printed, err := command.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", s.command, err, printed)
	}
	want, got := normalize(s.output), normalize(strings.Split(string(printed), "\n"))
	for _, line := range want {
		if !slices.Contains(got, line) {
			t.Errorf("%s\nthe page shows, somewhere in the output:\n%s\nbut it printed:\n%s", s.command, line, printed)
		}
	}
}

// sectionSteps returns the commands under the headings that start with prefix. There must be some.
func sectionSteps(t *testing.T, path, prefix string) []step {
	t.Helper()
	steps := pageSteps(t, path, func(section string) bool { return strings.HasPrefix(section, prefix) })
	if len(steps) == 0 {
		t.Fatalf("%s has no commands under %q", path, prefix)
	}
	return steps
}

// pageSteps returns the commands in the console blocks of a page's wanted sections.
func pageSteps(t *testing.T, path string, wanted func(section string) bool) []step {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var steps []step
	inside, section := false, ""
	for _, line := range strings.Split(string(text), "\n") {
		command, isCommand := strings.CutPrefix(line, "$ ")
		switch {
		case strings.HasPrefix(line, "## "):
			section = line
		case strings.HasPrefix(line, "```"):
			inside = line == "```console" && wanted(section)
		case !inside:
		case isCommand:
			steps = append(steps, step{command: command})
		case len(steps) > 0 && strings.HasSuffix(steps[len(steps)-1].command, `\`):
			steps[len(steps)-1].command += "\n" + line
		case len(steps) > 0:
			steps[len(steps)-1].output = append(steps[len(steps)-1].output, line)
		}
	}
	return slices.DeleteFunc(steps, func(s step) bool { return strings.HasPrefix(s.command, "make ") })
}

var (
	digits = regexp.MustCompile(`[0-9a-f]{16}|[0-9]+([.,][0-9]+)*`)
	units  = regexp.MustCompile(`0 ?(B|KiB|MiB|µs|ms|s|m)\b`)
	spaces = regexp.MustCompile(`\s+`)
)

// normalize removes what varies between runs: numbers, units, spacing, empty lines, and elisions.
func normalize(lines []string) []string {
	var kept []string
	for _, line := range lines {
		line = units.ReplaceAllString(digits.ReplaceAllString(line, "0"), "0")
		line = strings.TrimSpace(spaces.ReplaceAllString(line, " "))
		if line != "" && !strings.Contains(line, "…") {
			kept = append(kept, line)
		}
	}
	return kept
}

// serveInBackground runs a page's serve command until the test ends, and returns when the
// broker responds.
func serveInBackground(t *testing.T, directory string, environment []string, line string) {
	t.Helper()
	startInBackground(t, directory, environment, line)()
}

// startInBackground is like serveInBackground, but leaves the wait to the function that it returns.
func startInBackground(t *testing.T, directory string, environment []string, line string) (awaitReady func()) {
	t.Helper()
	command := exec.Command("sh", "-c", "exec "+line)
	command.Dir, command.Env = directory, environment
	problems, err := command.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	ready := make(chan local.ReadyEvent, 1)
	ended := make(chan []byte, 1)
	go func() { ended <- local.Follow(problems, t.Output(), ready) }()
	t.Cleanup(func() {
		_ = command.Process.Signal(os.Interrupt)
		<-ended
		if err := command.Wait(); err != nil {
			t.Errorf("%s, interrupted: %v", line, err)
		}
	})
	return func() {
		select {
		case <-ready:
		case last := <-ended:
			ended <- last
			t.Fatalf("%s ended: %s", line, last)
		}
	}
}
