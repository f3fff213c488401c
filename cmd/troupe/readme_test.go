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

// step is one command that the README shows, with the output it shows for it.
type step struct {
	command string
	output  []string
	timeout time.Duration // 0: a minute
}

// clusterSection is the part of the README that is about several machines: TestReadmeCluster executes it.
const clusterSection = "## Run a cluster"

// TestReadme runs the README's console blocks verbatim and in order, in one empty directory, except
// for the two make commands and the cluster. It compares their output with the README loosely,
// since numbers and times vary and partitions are read in any order.
func TestReadme(t *testing.T) {
	steps := readmeSteps(t, func(section string) bool { return section != clusterSection })
	if len(steps) < 4 {
		t.Fatalf("the README shows %d commands, its quick start alone has 4", len(steps))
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

// run executes the command, and compares what it prints with what the README shows.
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

// TestReadmeFromGo compiles the README's Go lines in a module of its own, which requires this one as the README says.
func TestReadmeFromGo(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, block, _ := strings.Cut(string(text), "\n```go\n")
	block, _, _ = strings.Cut(block, "\n```\n")
	require := regexp.MustCompile(`go mod edit [^;&\n]*`).FindString(block)
	imports := regexp.MustCompile(`(?m)^import "[^"]+"`).FindString(block)
	if require == "" || imports == "" {
		t.Fatalf("the README does not tell what to import, or how to require it:\n%s", block)
	}
	checkout, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	require = strings.Replace(require, "../troupe", checkout, 1) // already in the build cache
	own := t.TempDir()
	lines := strings.ReplaceAll(strings.Replace(block, imports, "", 1), "…", "_, _ = record, err")
	source := "package own\n\nimport \"context\"\n" + imports + "\n\nfunc own(ctx context.Context) error {\n" + lines + "\nreturn err\n}\n"
	if err := os.WriteFile(filepath.Join(own, "own.go"), []byte(source), 0o640); err != nil {
		t.Fatal(err)
	}
	// Not `go mod tidy`, which would fetch what the dependencies' own tests need.
	command := exec.CommandContext(t.Context(), "sh", "-c", "go mod init example.org/own && "+require+" && go build -mod=mod .")
	command.Dir, command.Env = own, append(os.Environ(), "GOPROXY=off", "GOSUMDB=off", "GOFLAGS=", "GOWORK=off")
	if printed, err := command.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s\n%s", err, printed, source)
	}
}

// readmeSteps returns the commands in the console blocks of the README's wanted sections.
func readmeSteps(t *testing.T, wanted func(section string) bool) []step {
	t.Helper()
	return pageSteps(t, "../../README.md", wanted)
}

// pageSteps is readmeSteps for any page.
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

// serveInBackground runs the README's serve command until the test ends, and returns when the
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
