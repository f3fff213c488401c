package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"troupe/simulation/testenv"
)

// stopTimeout is how long an interrupted check may take to clean up before it is killed.
const stopTimeout = 30 * time.Second

// excerptLines is how many lines are printed from each end of a failed check's output.
const excerptLines = 200

// runner runs checks one at a time, because many of them depend on timing or use fixed ports. Only
// the background part runs beside others.
type runner struct {
	ci    bool // seed does not apply
	seed  uint64
	limit time.Duration // of each part, or in CI of each check
	logs  string
	out   io.Writer // receives the progress, and the output of failed checks
}

// run runs every check, even after a failure. A check that gets no time to run has failed.
func (r runner) run(ctx context.Context, parts []part) table {
	start, progress := time.Now(), log.New(r.out, "", log.Ltime)
	if !r.ci {
		progress.Printf("The first seed is %d.", r.seed)
	}
	progress.Printf("Each check's output is in %s/CHECK.log.", r.logs)
	results := make([]table, len(parts))
	var running sync.WaitGroup
	for i, p := range parts {
		if p.name == background {
			running.Go(func() { results[i] = r.runPart(ctx, p, progress) })
		} else {
			results[i] = r.runPart(ctx, p, progress)
		}
	}
	running.Wait()
	progress.Printf("The checks took %s.", since(start))
	return slices.Concat(results...)
}

func (r runner) runPart(ctx context.Context, p part, progress *log.Logger) (results table) {
	if !r.ci {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, r.limit, fmt.Errorf("the part took over %v", r.limit))
		defer cancel()
	}
	for _, c := range p.checks {
		start := time.Now()
		command := strings.ReplaceAll(c.command, "$SEED", strconv.FormatUint(r.seed, 10))
		progress.Printf("%s: %s", c.name, command)
		output, err := r.execute(ctx, c.name, command)
		result, shown := row{part: p.name, check: c.name, outcome: passed, took: since(start)}, ""
		if err != nil {
			result.outcome, result.detail, shown = failed, fmt.Sprintf("%s  # %v", r.repeat(c), err), excerpt(output)
		}
		progress.Printf("%s %s after %s\n%s", c.name, result.outcome, result.took, shown)
		results.add(result, output)
	}
	return results
}

func since(start time.Time) string { return time.Since(start).Round(time.Second).String() }

// repeat returns the command that runs a check alone.
func (r runner) repeat(c check) string {
	if r.ci {
		return ".ci/run " + c.name
	}
	return fmt.Sprintf("make nightly PARTS=%s SEED=%d", c.name, r.seed)
}

// failure matches the lines in which go test names a failure.
var failure = regexp.MustCompile(`^\s*(--- FAIL|FAIL\s|panic:|WARNING: DATA RACE)`)

// excerpt returns both ends of a long output, and the start of each failure between them.
func excerpt(output string) string {
	lines := slices.Collect(strings.Lines(output))
	var kept strings.Builder
	end := excerptLines // of the lines that are being kept
	for i, line := range lines {
		if failure.MatchString(line) {
			end = max(end, i+excerptLines/5)
		}
		if i < end || i >= len(lines)-excerptLines {
			kept.WriteString(line)
		} else if i == end {
			kept.WriteString("[...]\n")
		}
	}
	return kept.String()
}

// execute runs a command in its own session, and returns its output.
func (r runner) execute(ctx context.Context, name, command string) (string, error) {
	if ctx.Err() != nil {
		return "", fmt.Errorf("not run: %w", context.Cause(ctx))
	}
	if r.ci {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, r.limit, fmt.Errorf("the check took over %v", r.limit))
		defer cancel()
	}
	file, err := r.createLog(name)
	if err != nil {
		return "", err
	}
	defer file.Close()
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.Env = append(os.Environ(), "MAKEFLAGS=", testenv.StrictVariable+"=1", testenv.LogVariable+"="+file.Name())
	// Through a pipe, so that Wait also waits for the shell's children.
	cmd.Stdout = io.MultiWriter(file)
	cmd.Stderr = cmd.Stdout
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error {
		signalSession(cmd.Process.Pid, syscall.SIGTERM)
		return nil
	}
	cmd.WaitDelay = stopTimeout
	if err := cmd.Start(); err != nil {
		return "", cmp.Or(context.Cause(ctx), err)
	}
	reniceSession(cmd.Process.Pid, command)
	err = cmd.Wait()
	signalSession(cmd.Process.Pid, syscall.SIGKILL)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	output, readErr := os.ReadFile(file.Name())
	if err == nil {
		err = readErr
	}
	return string(output), err
}

// createLog creates a check's log. Tests in other directories append to it by its name.
func (r runner) createLog(name string) (*os.File, error) {
	dir, err := filepath.Abs(r.logs)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	return os.OpenFile(filepath.Join(dir, name+".log"), os.O_WRONLY|os.O_CREATE|os.O_TRUNC|os.O_APPEND, 0o644)
}
