package gotest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Options selects the tests and says how to run them.
type Options struct {
	Packages []string // patterns, as for `go test`
	Run      string   // the regular expression of `go test -run`
	Tags     string
	Verbose  bool
	// FailFast stops after the first test that fails.
	FailFast bool
	// CheckDeterminism runs the tests twice and compares the hashes of all runs.
	CheckDeterminism bool
	// Env holds the TROUPE_SIM_* variables for package simtest.
	Env []string
	// Quote quotes a word for the shell.
	Quote func(string) string
	// Out receives the tests' output and the summary, and Progress the notices during long waits.
	Out, Progress io.Writer
	// JSON, if not nil, receives one line for each run.
	JSON io.Writer
}

// ErrFailed is returned by Run if a test failed. The failure has been written to Options.Out.
var ErrFailed = errors.New("a test failed")

// progressInterval is the time between notices while a package's tests run.
const progressInterval = 15 * time.Second

// A session is one call of Run.
type session struct {
	Options
	toolchain toolchain
	overlay   overlay
	dir       string // the user's working directory
	temp      string
	matched   bool // Options.Run selected a test in some package
	runs      int
}

// Run builds and runs the tests. If ctx is canceled, it kills all processes that it started.
func Run(ctx context.Context, o Options) error {
	s := &session{Options: o}
	var err error
	if s.toolchain, err = findToolchain(ctx); err != nil {
		return err
	}
	if s.dir, err = os.Getwd(); err != nil {
		return err
	}
	cache, err := cacheDir()
	if err != nil {
		return err
	}
	if err := s.toolchain.check(); err != nil {
		return err
	}
	packages, err := s.list(ctx)
	if err != nil {
		return err
	}
	if s.overlay, err = writeOverlay(s.toolchain, cache); err != nil {
		return err
	}
	if s.overlay.created {
		fmt.Fprintln(s.Progress, "building with the deterministic runtime; the first build can take a few minutes")
	}
	if s.temp, err = os.MkdirTemp("", "troupe-tests-"); err != nil {
		return err
	}
	defer os.RemoveAll(s.temp)
	return s.testAll(ctx, packages)
}

// testAll tests one package at a time, because each uses all processors.
func (s *session) testAll(ctx context.Context, packages []testPackage) error {
	var failed error
	for _, p := range packages {
		switch err := s.test(ctx, p); {
		case errors.Is(err, ErrFailed) && !s.FailFast:
			failed = err
			s.Env = append(slices.Clip(s.Env), "TROUPE_SIM_HTML=") // keep the timeline of this failure
		case err != nil:
			return err
		}
	}
	switch {
	case failed != nil || s.runs > 0:
		return failed
	case !s.matched && s.Run != "":
		return fmt.Errorf("no test matches -run %s; `go test -list .` prints the names", s.Quote(s.Run))
	}
	return errors.New("no simulation ran: the selected tests do not call simtest.Run, or were skipped")
}

// test builds and runs the tests of one package, and prints their summary.
func (s *session) test(ctx context.Context, p testPackage) error {
	binary, err := s.build(ctx, p)
	if err != nil {
		return err
	}
	results, err := s.execute(ctx, p, binary, s.Out)
	if err != nil && !errors.Is(err, ErrFailed) {
		return err
	}
	s.runs += len(results)
	if s.JSON != nil {
		if err := writeJSON(s.JSON, p.ImportPath, results); err != nil {
			return err
		}
	}
	if err == nil && s.CheckDeterminism && len(results) > 0 {
		err = s.checkDeterminism(ctx, p, binary, results)
	}
	if err != nil && !errors.Is(err, ErrFailed) {
		return err
	}
	summarize(s.Out, p.ImportPath, results, err == nil, s.CheckDeterminism)
	return err
}

// checkDeterminism runs the binary again and compares the results with the first ones.
func (s *session) checkDeterminism(ctx context.Context, p testPackage, binary string, first []result) error {
	var output strings.Builder
	second, err := s.execute(ctx, p, binary, &output)
	if errors.Is(err, ErrFailed) {
		fmt.Fprintf(s.Out, "the tests passed once and failed when they ran again:\n%s", &output)
	}
	if err != nil {
		return err
	}
	differing := differences(first, second)
	for _, d := range differing {
		fmt.Fprintln(s.Out, d)
	}
	if len(differing) > 0 {
		fmt.Fprintln(s.Out, "Compare two runs with --seed N --trace. Look for real I/O, cgo, the process ID, "+
			"and ranges over maps with pointer keys.")
		return ErrFailed
	}
	return nil
}

// execute runs a test binary once and returns the results of its simulations, also with ErrFailed.
func (s *session) execute(ctx context.Context, p testPackage, binary string, out io.Writer) ([]result, error) {
	path := filepath.Join(s.temp, "results")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return nil, err
	}
	cmd := command(ctx, binary, "-test.paniconexit0", "-test.run="+s.Run,
		fmt.Sprint("-test.v=", s.Verbose), fmt.Sprint("-test.failfast=", s.FailFast))
	cmd.Dir = p.Dir
	cmd.Env = slices.Concat(cmd.Environ(), s.Env,
		[]string{"TROUPE_SIM_RESULTS=" + path, "TROUPE_SIM_COMMAND=" + s.replayPrefix(p), "TROUPE_SIM_DIR=" + s.dir})
	output := &outputFilter{out: out}
	cmd.Stdout, cmd.Stderr = output, output
	stop := s.reportProgress(p, path)
	err := cmd.Run()
	stop()
	output.flush()
	s.matched = s.matched || !output.noTests
	var exit *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.As(err, &exit):
		if !exit.Exited() {
			fmt.Fprintln(out, "the test process ended with", exit)
		}
		err = ErrFailed
	case errors.Is(err, exec.ErrWaitDelay):
		err = nil
	case err != nil:
		return nil, fmt.Errorf("cannot run the tests of %s: %w", p.ImportPath, err)
	}
	results, readErr := readResults(path)
	if readErr != nil {
		return nil, readErr
	}
	return results, err
}

// reportProgress prints the number of finished runs at intervals, until stop is called.
func (s *session) reportProgress(p testPackage, path string) (stop func()) {
	done, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for tick := time.Tick(progressInterval); ; {
			select {
			case <-done:
				return
			case <-tick:
			}
			if results, _ := readResults(path); len(results) > 0 {
				last := results[len(results)-1]
				fmt.Fprintf(s.Progress, "running %s: %s, seed %d\n", p.ImportPath, last.Test, last.Seed)
			}
		}
	}()
	return func() { close(done); <-stopped }
}

// replayPrefix returns the start of a command that runs this package's tests from the user's directory.
func (s *session) replayPrefix(p testPackage) string {
	prefix := "troupe-sim test"
	switch below, err := filepath.Rel(s.dir, p.Dir); {
	case err != nil || !filepath.IsLocal(below):
		prefix += " " + s.Quote(p.ImportPath)
	case below != ".":
		prefix += " " + s.Quote("./"+below)
	}
	if s.Tags != "" {
		prefix += " --tags " + s.Quote(s.Tags)
	}
	return prefix
}
