package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"troupe/simulation"
	"troupe/simulation/timeline"
)

// flags holds the command-line flags.
type flags struct {
	seed             uint64
	seeds            int
	length           time.Duration
	nodes            int
	disk             string
	config           simulation.Config // parsed from the flags of faults, operations and workloads
	trace            bool
	checkDeterminism bool
	failFast         bool
	json             bool
	jobs             int
	study            string
	worker           bool
	real             float64
	powerCuts        int
	fileSystem       string
	growth           bool
	upgrade          bool
	fromLast         bool
	fromLevel        int
	faults           string
	only             string
	operations       string
	shrink           int
	scenario         string
	text             string               // of the scenario
	parsed           *simulation.Scenario // nil without --scenario
	verbose          bool
	version          bool
	html             string
	save             string
	filter           string
	traceJSON        bool
	events           timeline.Filter // parsed from filter
	program          string
	loopback         bool
}

// declare defines the flags.
func (f *flags) declare(c *cobra.Command) {
	c.Flags().Uint64Var(&f.seed, "seed", 0, "seed of the run, or the first seed with --seeds")
	c.Flags().IntVar(&f.seeds, "seeds", 1, "number of seeds to run")
	c.Flags().DurationVar(&f.length, "length", simulation.DefaultLength,
		"simulated time under load and faults, per seed")
	c.Flags().IntVar(&f.nodes, "nodes", 0, "number of brokers; 0 lets each seed choose")
	c.Flags().StringVar(&f.faults, "faults", everything,
		"fault `KINDS` to inject: all, none or comma-separated names; --faults list prints the names")
	c.Flags().StringVar(&f.only, "only", everything,
		"individual faults to inject, as KIND:NUMBERS, such as crash:1,lost-frame:3-5")
	c.Flags().StringVar(&f.operations, "operations", everything,
		"client operations to run, as CLIENT:NUMBERS, numbered from 1 for each client; "+
			"for example, producer-a:1-9,trimmer:2 runs operations 1 to 9 of producer-a and operation 2 of trimmer")
	c.Flags().IntVar(&f.shrink, "shrink", 300,
		"max `RUNS` to spend shrinking the first failure; 0 disables shrinking (the default with --json or --trace)")
	c.Flags().StringVar(&f.save, "save", "",
		"save the first failure, shrunk, as a scenario in `FILE` (default: a new temporary file)")
	c.Flags().StringVar(&f.scenario, "scenario", "",
		"run the scenario in `FILE` instead of random faults and load; --scenario list prints the syntax")
	c.Flags().StringVar(&f.disk, "disk", diskTwin,
		"log storage: twin (an in-memory model) or real (the production wal, on an in-memory file system)")
	modes := cobra.FixedCompletions([]string{"auto", "always", "never"}, cobra.ShellCompDirectiveNoFileComp)
	for _, w := range simulation.Workloads() {
		c.Flags().String(w.Name(), "auto", w.Usage())
		_ = c.RegisterFlagCompletionFunc(w.Name(), modes)
	}
	c.Flags().BoolVar(&f.checkDeterminism, "check-determinism", false, "run every seed twice, in two processes, and compare the hashes")
	c.Flags().BoolVar(&f.failFast, "fail-fast", false, "stop at the first seed that violates an invariant")
	c.Flags().IntVar(&f.jobs, "jobs", runtime.GOMAXPROCS(0), "number of worker processes")
	c.Flags().StringVar(&f.study, "study", "",
		"measurement to take, over the number of seeds set by --seeds; "+
			"the only choice is failover (write downtime after a leader fails)")
	c.Flags().BoolVar(&f.worker, workerFlag, false, "run the seeds read from standard input")
	_ = c.Flags().MarkHidden(workerFlag)
	f.declareOutput(c)
	f.declareProcesses(c)
	for name, values := range map[string][]string{ // any order: the flags are independent
		"disk": {diskTwin, diskReal}, "study": {studyFailOver}, "from-level": {"1", "3", "9", "15", "19", "25", "30"},
		"file-system": {"xfs", "ext4"},
	} {
		_ = c.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
	}
	_ = c.RegisterFlagCompletionFunc("faults", completeFaults) // these fail only for an unknown flag
}

// workloadFlags returns the names of the workloads' flags.
func workloadFlags() (names []string) {
	for _, w := range simulation.Workloads() {
		names = append(names, w.Name())
	}
	return names
}

// completeFaults completes the last name in a list of fault kinds.
func completeFaults(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
	before := typed[:strings.LastIndex(typed, ",")+1]
	var names []string
	if before == "" {
		names = []string{everything, "none", list}
	}
	for _, kind := range simulation.AllFaults() {
		names = append(names, before+kind.String()+"\t"+kind.Meaning())
	}
	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, typed) }),
		cobra.ShellCompDirectiveNoFileComp
}

// declareOutput defines the flags that select what is printed.
func (f *flags) declareOutput(c *cobra.Command) {
	c.Flags().BoolVar(&f.trace, "trace", false, "print the events of a single run")
	c.Flags().BoolVar(&f.traceJSON, "trace-json", false, "like --trace, with each event as one line of JSON")
	c.Flags().StringVar(&f.filter, "filter", "",
		timeline.FilterHelp+"; implies --trace")
	c.Flags().StringVar(&f.html, "html", "",
		"write a timeline of the run to `FILE`; with --seeds, of the first failure or else the first seed")
	c.Flags().BoolVarP(&f.verbose, "verbose", "v", false, "print all counters, the seed's options and a failure's full evidence")
	c.Flags().BoolVar(&f.json, "json", false, "print reports as JSON, one per line")
	c.Flags().BoolVar(&f.version, "version", false, "print the version and build commit")
}

// declareProcesses defines the flags of the tests with real broker processes.
func (f *flags) declareProcesses(c *cobra.Command) {
	c.Flags().Float64Var(&f.real, "real", 0,
		"inject faults into real broker processes for this many `MINUTES`; uses a random seed unless --seed is set")
	c.Flags().IntVar(&f.powerCuts, "power-cuts", 0,
		"inject `N` power cuts, and write errors, into real broker processes on emulated block devices; needs root")
	c.Flags().StringVar(&f.fileSystem, "file-system", "", "with --power-cuts, use only this file system: xfs or ext4")
	c.Flags().BoolVar(&f.growth, "growth", false,
		"under load, grow a cluster from 3 to 5 real broker processes and shrink it back to 3")
	c.Flags().BoolVar(&f.upgrade, "upgrade", false,
		"upgrade real broker processes from a release to this version under load; from feature level 30 on, "+
			"also roll back")
	c.Flags().BoolVar(&f.fromLast, "from-last", false,
		"with --upgrade, use the latest release instead of the oldest")
	c.Flags().IntVar(&f.fromLevel, "from-level", 1,
		"with --upgrade, use the release at this feature level: 1, 3, 9, 15, 19, 25 or 30")
	c.Flags().StringVar(&f.program, "troupe", "",
		"broker binary for the tests with real processes (default: troupe in the same directory as troupe-sim)")
	c.Flags().BoolVar(&f.loopback, "loopback", false,
		"with --real, --growth or --upgrade, use loopback only: no network namespaces or network partitions")
}

// check validates the flags, and parses those that need it. All its errors are usage errors.
func (f *flags) check(c *cobra.Command) error {
	for _, step := range []func(*cobra.Command) error{
		f.checkCombination, f.checkRanges, f.checkPowerCuts, f.choose, f.readScenario, f.checkOutput,
	} {
		if err := step(c); err != nil {
			return asUsageError(err)
		}
	}
	return nil
}

// checkCombination rejects flags that contradict each other.
func (f *flags) checkCombination(c *cobra.Command) error {
	for _, choice := range slices.Concat([]string{"faults", "only", "operations"}, workloadFlags(), []string{"save"}) {
		for _, other := range []string{"study", "real", "growth", "upgrade", "power-cuts"} {
			if c.Flags().Changed(choice) && c.Flags().Changed(other) {
				return fmt.Errorf("--%s cannot be used with --%s", choice, other)
			}
		}
	}
	if c.Flags().Changed("from-last") && c.Flags().Changed("from-level") {
		return errors.New("--from-last cannot be used with --from-level")
	}
	return nil
}

// checkRanges rejects values that no run can use.
func (f *flags) checkRanges(c *cobra.Command) error {
	for _, r := range []struct {
		flag             string
		value, low, high int
	}{
		{"seeds", f.seeds, 1, maxSeeds}, {"nodes", f.nodes, 0, simulation.MaxNodes}, {"shrink", f.shrink, 0, maxShrinkRuns},
		{"jobs", f.jobs, 0, maxJobs},
	} {
		if r.value < r.low || r.value > r.high {
			return fmt.Errorf("invalid value %d for --%s: must be from %d to %d", r.value, r.flag, r.low, r.high)
		}
	}
	for _, name := range []string{"scenario", "html", "save"} {
		if flag := c.Flags().Lookup(name); flag.Changed && flag.Value.String() == "" {
			return fmt.Errorf("--%s needs a file name", name)
		}
	}
	switch {
	case f.length < 0:
		return fmt.Errorf("invalid value %v for --length: must not be negative", f.length)
	case f.study != "" && f.study != studyFailOver:
		return fmt.Errorf("invalid value %q for --study: must be %q", f.study, studyFailOver)
	case c.Flags().Changed("real") && !(f.real > 0 && f.real <= maxMinutes):
		return fmt.Errorf("invalid value %v for --real: must be above 0 and at most %d minutes", f.real, maxMinutes)
	case releases[f.fromLevel] == "":
		return fmt.Errorf("--from-level %d: no release has that feature level; use 1, 3, 9, 15, 19, 25 or 30", f.fromLevel)
	}
	return nil
}

// checkOutput parses the filter, and checks before a long run that its files can be written.
func (f *flags) checkOutput(c *cobra.Command) (err error) {
	if f.events, err = timeline.ParseFilter(f.filter); err != nil {
		return fmt.Errorf("--filter: %w", err)
	}
	f.trace = f.trace || f.traceJSON || f.filter != ""
	if (f.json || f.trace) && !c.Flags().Changed("shrink") && f.save == "" {
		f.shrink = 0
	}
	if f.html != "" && f.save != "" && filepath.Clean(f.html) == filepath.Clean(f.save) {
		return errors.New("--html and --save must name different files")
	}
	for _, output := range [][2]string{{"html", f.html}, {"save", f.save}} {
		if err := checkWritable(output[1], f.scenario); err != nil {
			return fmt.Errorf("--%s: %w", output[0], err)
		}
	}
	return nil
}

// checkWritable returns an error unless path is empty, or can be written without replacing the
// scenario. It creates missing directories.
func checkWritable(path, scenario string) error {
	if path == "" {
		return nil
	}
	info, err := os.Stat(path)
	if err != nil {
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if err != nil {
			return err
		}
		return errors.Join(file.Close(), os.Remove(path))
	}
	if source, err := os.Stat(scenario); err == nil && os.SameFile(info, source) {
		return fmt.Errorf("%s is the scenario itself; choose another file", path)
	}
	if info.IsDir() {
		return fmt.Errorf("%s is a directory; name a file", path)
	}
	return nil
}

// choose parses the flags that select faults, operations and workloads.
func (f *flags) choose(c *cobra.Command) error {
	var err error
	if f.config.Choice.Faults, err = simulation.ParseFaults(f.faults); err != nil {
		return fmt.Errorf("--faults: %w", err)
	}
	if f.config.Choice.Only, err = simulation.ParseStrikes(f.only); err != nil {
		return fmt.Errorf("--only: %w", err)
	}
	if f.config.Choice.Operations, err = simulation.ParseSelection(f.operations); err != nil {
		return fmt.Errorf("--operations: %w", err)
	}
	if f.disk != diskTwin && f.disk != diskReal {
		return fmt.Errorf("invalid value %q for --disk: must be %q or %q", f.disk, diskTwin, diskReal)
	}
	for _, w := range simulation.Workloads() {
		if err := w.SetMode(&f.config, c.Flag(w.Name()).Value.String()); err != nil {
			return fmt.Errorf("--%s: %w", w.Name(), err)
		}
	}
	return nil
}

// The limits of --shrink, --seeds and --jobs.
const (
	maxShrinkRuns = 1_000_000
	maxSeeds      = 1_000_000_000
	maxJobs       = 4096
)
