package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"troupe/simulation/testenv"
)

// stopTimeout is how long an interrupted check may take to clean up before it is killed.
const stopTimeout = 30 * time.Second

// runner runs checks one at a time, because many of them depend on timing or use fixed ports.
type runner struct {
	seed  uint64
	limit time.Duration // of each part
	logs  string
	out   io.Writer // receives a line for each check
}

// run runs every check, even after a failure. A check that gets no time to run has failed.
func (r runner) run(ctx context.Context, parts []part) (results table) {
	fmt.Fprintf(r.out, "The first seed is %d. Each check's output is in %s/CHECK.log.\n", r.seed, r.logs)
	for _, p := range parts {
		ctx, cancel := context.WithTimeoutCause(ctx, r.limit, fmt.Errorf("the part took over %v", r.limit))
		for _, c := range p.checks {
			start := time.Now()
			command := strings.ReplaceAll(c.command, "$SEED", strconv.FormatUint(r.seed, 10))
			fmt.Fprintf(r.out, "%s %s ... ", start.Format(time.TimeOnly), command)
			output, err := r.execute(ctx, c.name, command)
			result := row{part: p.name, check: c.name, outcome: passed, took: time.Since(start).Round(time.Second).String()}
			if err != nil {
				result.outcome = failed
				result.detail = fmt.Sprintf("make nightly PARTS=%s SEED=%d  # %v", c.name, r.seed, err)
			}
			fmt.Fprintln(r.out, result.outcome)
			results.add(result, output)
		}
		cancel()
	}
	return results
}

// execute runs a command in its own process group, and returns its output.
func (r runner) execute(ctx context.Context, name, command string) (string, error) {
	if ctx.Err() != nil {
		return "", fmt.Errorf("not run: %w", context.Cause(ctx))
	}
	log, err := r.createLog(name)
	if err != nil {
		return "", err
	}
	defer log.Close()
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.Env = append(os.Environ(), "MAKEFLAGS=", testenv.StrictVariable+"=1", testenv.LogVariable+"="+log.Name())
	// Through a pipe, so that Wait also waits for the shell's children.
	cmd.Stdout = io.MultiWriter(log)
	cmd.Stderr = cmd.Stdout
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = stopTimeout
	if err := cmd.Start(); err != nil {
		return "", err
	}
	err = cmd.Wait()
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // The group is usually empty.
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	output, readErr := os.ReadFile(log.Name())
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
