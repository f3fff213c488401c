package simtest

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"troupe/simulation/internal/overlay"
	"troupe/simulation/internal/stage"
)

const (
	// maxOutputBytes is how much of the end of a child's output is kept.
	maxOutputBytes = 1 << 20
	// maxOutputLines is how much of that a report shows.
	maxOutputLines = 30
	// exitDelay is how long a child may take to exit after a signal, or to close its output.
	exitDelay = 5 * time.Second
)

// children limits the child processes of all tests together, because tests can be parallel. The
// first call of Run sets the limit.
var children struct {
	once  sync.Once
	slots chan struct{}
}

// reserveChild waits until fewer than limit children are running.
func reserveChild(limit int) (release func()) {
	children.once.Do(func() { children.slots = make(chan struct{}, limit) })
	children.slots <- struct{}{}
	return func() { <-children.slots }
}

// runChild executes a request in a new process. If its clock stops for longer than stall, unless that
// is 0, the child is made to print its stacks and exit.
func runChild(r request, stall time.Duration) *outcome {
	binary, err := os.Executable()
	if err != nil {
		return invalid(fmt.Errorf("cannot find the test binary: %w", err))
	}
	replies, pipe, err := os.Pipe()
	if err != nil {
		return invalid(err)
	}
	defer replies.Close()
	input, _ := json.Marshal(r) // cannot fail for these types
	output := &tail{}
	c := exec.Command(binary, childArguments(r.Test)...)
	c.Dir, c.Env, c.ExtraFiles = startDir, append(os.Environ(), childVariable+"=1", "GOTRACEBACK=all"), []*os.File{pipe}
	c.Stdin, c.Stdout, c.Stderr, c.WaitDelay = bytes.NewReader(input), output, output, exitDelay
	if r.Trace {
		c.Stdout = &lineFilter{out: os.Stdout}
	}
	err = c.Start()
	pipe.Close()
	if err != nil {
		return invalid(fmt.Errorf("cannot start the test binary: %w", err))
	}
	o, begun, stalled := readReplies(replies, stall)
	if stalled {
		_ = c.Process.Signal(syscall.SIGQUIT) // fails if it has just exited
		defer time.AfterFunc(exitDelay, func() { _ = c.Process.Kill() }).Stop()
	}
	err = c.Wait()
	o.Scenario, o.output = cmp.Or(o.Scenario, r.Scenario), withoutTestLines(string(output.text))
	if c.ProcessState != nil {
		o.cpu = c.ProcessState.UserTime() + c.ProcessState.SystemTime()
	}
	if o.Hash == "" && o.Failure == nil || o.Failure == nil && err != nil {
		o.explainExit(begun, stalled, err)
	}
	return o
}

// readReplies reads until the outcome, the end of the pipe or a stall. The time before the run has
// begun is not limited, because it belongs to the test's own setup.
func readReplies(pipe *os.File, stall time.Duration) (o *outcome, begun, stalled bool) {
	o = &outcome{}
	for lines := bufio.NewReader(pipe); ; begun = true {
		limit := stall
		if !begun {
			limit = 0
		}
		line, err := readLine(pipe, lines, limit)
		if err != nil {
			return o, begun, os.IsTimeout(err)
		}
		var r reply
		if len(line) == 1 || json.Unmarshal(line, &r) != nil {
			continue
		}
		if r.Outcome != nil {
			return r.Outcome, true, false
		}
		o.Scenario = r.Scenario
	}
}

// readLine reads a line from the pipe's reader, within limit unless that is 0. It waits in several
// rounds, so that a suspended test or machine uses up only one.
func readLine(pipe *os.File, lines *bufio.Reader, limit time.Duration) (line []byte, err error) {
	const rounds = 4
	for range rounds {
		if limit > 0 {
			_ = pipe.SetReadDeadline(time.Now().Add(limit / rounds)) // pipes support deadlines
		}
		var part []byte
		part, err = lines.ReadBytes('\n')
		if line = append(line, part...); !os.IsTimeout(err) {
			break
		}
	}
	return line, err
}

// crashLine matches the start of the runtime's report of a crash.
var crashLine = regexp.MustCompile(`(?m)^(panic: |fatal error: |SIGQUIT: )`)

// explainExit sets the failure of a child that did not end normally.
func (o *outcome) explainExit(begun, stalled bool, err error) {
	crash := ""
	if at := crashLine.FindStringIndex(o.output); at != nil {
		o.output, crash = o.output[:at[0]], o.output[at[0]:]
	}
	headline, _, _ := strings.Cut(crash, "\n\n")
	stacks := parseGoroutines(crash)
	switch {
	case !begun:
		o.output += crash
		o.Failure = stage.Failed(stage.CheckInvalid, "the test did not reach this call of simtest.Run in a new process; "+
			"its name, and the code before the call, must be the same every time")
	case stalled || strings.Contains(headline, "all goroutines are asleep"):
		o.Failure = stoppedClock(inBubble(stacks, ""))
	case crash != "":
		o.Failure = stage.Failed(stage.CheckPanic,
			strings.TrimPrefix(headline, "panic: ")+describeGoroutines(stacks[:min(len(stacks), 1)]))
	case o.Hash != "":
		o.Failure = stage.Failed(stage.CheckTest, fmt.Sprintf("the run passed, but its process then failed: %v", err))
	default:
		o.Failure = stage.Failed(stage.CheckPanic, fmt.Sprintf(
			"the process ended during the run, as with os.Exit or log.Fatal (%v)", cmp.Or(err, errNoStatus)))
	}
	if o.Failure.Check == stage.CheckPanic && !overlay.Active() {
		o.Notes = append(o.Notes, "if that code ran after its process had crashed or was stopped, `troupe-sim test` ignores it")
	}
}

var errNoStatus = errors.New("exit status 0")

// childArguments returns this process's arguments, with flags that select one test and turn off what
// only the parent should do.
func childArguments(test string) []string {
	flags, rest := os.Args[1:], flag.Args()
	flags = flags[:max(0, len(flags)-len(rest))]
	if last := len(flags) - 1; last >= 0 && flags[last] == "--" {
		flags = flags[:last]
	}
	overrides := []string{
		"-test.run=" + runPattern(test), "-test.count=1", "-test.v=true", "-test.timeout=0", "-test.shuffle=off",
	}
	for _, name := range []string{
		"skip", "bench", "fuzz", "cpu", "testlogfile", "coverprofile", "cpuprofile", "memprofile", "blockprofile",
		"mutexprofile", "trace",
	} {
		overrides = append(overrides, "-test."+name+"=")
	}
	return slices.Concat(flags, overrides, []string{"--"}, rest)
}

// runPattern returns the value of -run that selects exactly one test.
func runPattern(test string) string {
	parts := strings.Split(test, "/")
	for i, part := range parts {
		parts[i] = "^" + regexp.QuoteMeta(part) + "$"
	}
	return strings.Join(parts, "/")
}

// testLine matches what the testing package prints about a child's own test.
var testLine = regexp.MustCompile(
	`(?m)^ *(=== (RUN|PAUSE|CONT|NAME) .*|--- (SKIP|PASS|FAIL): .*|PASS|FAIL|coverage: .*)\n`)

func withoutTestLines(output string) string { return testLine.ReplaceAllString(output, "") }

// lineFilter copies a child's output line by line, without the testing package's lines.
type lineFilter struct {
	out     io.Writer
	partial []byte
}

// Write implements io.Writer.
func (f *lineFilter) Write(b []byte) (int, error) {
	f.partial = append(f.partial, b...)
	end := bytes.LastIndexByte(f.partial, '\n') + 1
	_, err := io.WriteString(f.out, withoutTestLines(string(f.partial[:end])))
	f.partial = f.partial[end:]
	return len(b), err
}

// tail keeps at least the last maxOutputBytes that are written to it.
type tail struct{ text []byte }

// Write implements io.Writer.
func (t *tail) Write(b []byte) (int, error) {
	if t.text = append(t.text, b...); len(t.text) > 2*maxOutputBytes {
		t.text = slices.Delete(t.text, 0, len(t.text)-maxOutputBytes)
	}
	return len(b), nil
}
