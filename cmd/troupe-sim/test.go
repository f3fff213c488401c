package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe-sim/internal/gotest"
)

const testManual = `Run your own Go tests against a simulated cluster, so that a seed fixes the whole history. A test
starts your producers and consumers with package troupe/simulation/simtest:

  func TestBilling(t *testing.T) {
      simtest.Run(t, "brokers 3\ntopic orders partitions 3", func(s *simtest.Sim) error {
          s.Go("shop", sendOrders)
          s.Service("billing", billOrders) // its client connects with Process.Dial
          s.Faults(time.Minute)
          return nil
      })
  }

Run "troupe-sim init" once to add that package to your module. PACKAGES are patterns as for "go test"; the default
is the current directory. Packages whose tests do not import simtest are skipped.

Each test runs its saved scenarios in testdata/sim first, and then its seeds, each in its own process. The first
failure is run again to check that it replays, shrunk to the faults that it needs, saved, and drawn as a timeline.

The tests are built with an edited copy of a few files of the Go runtime, which is kept in your cache directory
or in $TROUPE_SIM_CACHE. The installed toolchain is not changed. It must be Go 1.27. Plain "go test"
needs no edits and injects the same faults, but its histories differ from run to run, and it cannot refuse real sockets.

Exit codes: 0 all tests passed, 1 a test failed or could not run, 2 invalid command line.`

const testExamples = `  troupe-sim test ./... --seeds 200                          # search for a failure
  troupe-sim test -run TestBilling --seed 3 --trace          # replay one seed and print its events
  troupe-sim test -run TestBilling --seed 3 --html run.html  # draw its timeline
  troupe-sim test --seeds 10 --check-determinism             # check that your tests replay`

// maxTestSeeds and maxTestJobs limit --seeds and --jobs.
const (
	maxTestSeeds = 10_000_000
	maxTestJobs  = 1024
)

// testFlags holds the flags of `troupe-sim test`.
type testFlags struct {
	gotest.Options
	seed                uint64
	seeds, jobs, shrink int
	scenario, html      string
	stall               time.Duration
	trace, json         bool
}

func testCommand() *cobra.Command {
	var f testFlags
	c := &cobra.Command{
		Use:     "test [PACKAGES]",
		Short:   "Run your own Go tests against a simulated cluster, with exact replay",
		Long:    testManual,
		Example: testExamples,
		Args:    checkPackages,
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return nil, cobra.ShellCompDirectiveFilterDirs
		},
		RunE: f.run,
	}
	set := c.Flags()
	set.StringVar(&f.Run, "run", "", "run only the tests that match `REGEXP`, as with go test")
	set.Uint64Var(&f.seed, "seed", 1, "run only this seed, without saved scenarios; with --seeds, the first seed")
	set.IntVar(&f.seeds, "seeds", 20, "number of seeds for each test; 0 runs only the saved scenarios")
	set.StringVar(&f.scenario, "scenario", "", "inject the faults in the scenario `FILE` instead of random ones")
	set.BoolVar(&f.trace, "trace", false, "print a trace of events")
	set.StringVar(&f.html, "html", "", "write the timeline of the failing run, or else the last one, to `FILE`")
	set.IntVar(&f.jobs, "jobs", 0, "number of runs at a time (default: one for each processor)")
	set.IntVar(&f.shrink, "shrink", 200, "max runs to spend shrinking a failure; 0 disables shrinking")
	set.DurationVar(&f.stall, "stall", 10*time.Second,
		"fail a run whose virtual clock stops for this much real time; 0 disables the check")
	set.BoolVar(&f.CheckDeterminism, "check-determinism", false,
		"run every seed twice, in two processes, and compare the hashes")
	set.BoolVar(&f.FailFast, "fail-fast", false, "stop after the first test that fails")
	set.BoolVar(&f.json, "json", false, "print one line of JSON for each run; other output goes to standard error")
	set.StringVar(&f.Tags, "tags", "", "comma-separated build `TAGS`")
	set.BoolVarP(&f.Verbose, "verbose", "v", false, "print the output of tests that pass")
	return c
}

// checkPackages rejects arguments that the go command would not take as package patterns.
func checkPackages(_ *cobra.Command, packages []string) error {
	for _, p := range packages {
		switch {
		case strings.HasPrefix(p, "-"):
			return fmt.Errorf("%q is not a package; pass flags for the go command in GOFLAGS", p)
		case strings.HasSuffix(p, "_test.go"):
			return fmt.Errorf("%q is a file; name its directory, and select tests with -run", p)
		}
	}
	return nil
}

func (f *testFlags) run(c *cobra.Command, packages []string) error {
	if err := f.check(); err != nil {
		return asUsageError(err)
	}
	o := f.Options
	o.Packages, o.Quote, o.Env = packages, shellQuote, f.environment(c)
	o.Out, o.Progress = c.OutOrStdout(), c.ErrOrStderr()
	if f.json {
		o.JSON, o.Out = o.Out, o.Progress
	}
	// A test that passes prints its hash and timeline only with -v.
	o.Verbose = o.Verbose || f.trace || f.html != "" || c.Flags().Changed("seed") && !c.Flags().Changed("seeds")
	err := interruptibly(c, func(ctx context.Context) error { return gotest.Run(ctx, o) })
	if errors.Is(err, gotest.ErrFailed) {
		return errReported
	}
	return err
}

// check validates the flags before the build, and makes paths absolute, because each test runs in
// the directory of its package.
func (f *testFlags) check() error {
	for _, limit := range []struct {
		flag            string
		value, min, max int
	}{{"seeds", f.seeds, 0, maxTestSeeds}, {"jobs", f.jobs, 0, maxTestJobs}, {"shrink", f.shrink, 0, maxShrinkRuns}} {
		if limit.value < limit.min || limit.value > limit.max {
			return fmt.Errorf("invalid value %d for --%s: must be from %d to %d", limit.value, limit.flag, limit.min, limit.max)
		}
	}
	if f.stall < 0 {
		return fmt.Errorf("invalid value %v for --stall: must not be negative", f.stall)
	}
	_, err := regexp.Compile(f.Run)
	if err != nil {
		return fmt.Errorf("-run: %w", err)
	}
	if f.scenario != "" {
		if _, err := readScenarioFile(f.scenario); err != nil {
			return err
		}
		if f.scenario, err = filepath.Abs(f.scenario); err != nil {
			return err
		}
	}
	if f.html != "" {
		if info, err := os.Stat(filepath.Dir(f.html)); err != nil || !info.IsDir() {
			return fmt.Errorf("--html: the directory %s does not exist", filepath.Dir(f.html))
		}
		if info, err := os.Stat(f.html); err == nil && info.IsDir() {
			return fmt.Errorf("--html: %s is a directory; name a file", f.html)
		}
		f.html, err = filepath.Abs(f.html)
	}
	return err
}

// environment returns the variables that pass the given flags to package simtest.
func (f *testFlags) environment(c *cobra.Command) []string {
	var variables []string
	trace := ""
	if f.trace {
		trace = "1"
	}
	for _, v := range []struct {
		flag  string
		value any
	}{
		{"seed", f.seed}, {"seeds", f.seeds}, {"scenario", f.scenario}, {"trace", trace}, {"html", f.html},
		{"jobs", f.jobs}, {"shrink", f.shrink}, {"stall", f.stall},
	} {
		if c.Flags().Changed(v.flag) && (v.flag != "jobs" || f.jobs > 0) {
			variables = append(variables, fmt.Sprintf("TROUPE_SIM_%s=%v", strings.ToUpper(v.flag), v.value))
		}
	}
	return variables
}

// interruptibly runs f with a context that is canceled when the user or the terminal ends the command.
func interruptibly(c *cobra.Command, f func(context.Context) error) error {
	ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	err := f(ctx)
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	return err
}
