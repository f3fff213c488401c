package simtest

import (
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"troupe/simulation"
	"troupe/simulation/internal/appcheck"
	"troupe/simulation/internal/stage"
)

// Run runs test with many seeds, each on a new cluster, and fails t at the first run that fails.
//
// settings describes the cluster in the scenario language, such as "brokers 3\ntopic orders
// partitions 3". Clients can create further topics. If settings has lines that start with a time,
// such as "2s crash billing for 1s", these replace the faults that the seeds would choose.
//
// A run fails if test returns an error, the application panics or leaks a goroutine, or a built-in
// check finds a lost record or the like. After test has returned nil, consumer groups have two more
// minutes of virtual time to catch up. The test also fails if no service has done any work in any run.
// Under plain `go test`, it is skipped if a mutex stops the clock.
//
// Run shrinks the faults of a failed run, and saves them as testdata/sim/TEST-SEED.txt. It runs such
// files before the seeds, each with five seeds. A file there whose name does not start with "Test"
// applies to every test of the package.
//
// Each run has its own process, in which the test binary executes t again up to this call. Keep the
// state of a run inside the test function: the code after Run does not see changes to variables.
func Run(t *testing.T, settings string, test func(*Sim) error) {
	t.Helper()
	o, err := readOptions()
	if err != nil {
		t.Fatal(err)
	}
	o.skip = t.Skip
	if report, failed := explore(t, o, settings, test); failed {
		t.Fatal(report)
	} else if report != "" {
		t.Log(report)
	}
}

// explore does the work of Run, and returns the text to print.
func explore(t *testing.T, o options, settings string, test func(*Sim) error) (report string, failed bool) {
	call := countCall(t)
	if isChild {
		serveParent(t, call, test)
		return "", false
	}
	base, err := simulation.ParseHostedScenario("settings", settings)
	if err != nil {
		return err.Error(), true
	}
	c := &campaign{t: t, options: o, test: test, call: call, stem: fileStem(t.Name(), call), base: base}
	files, err := c.scenarioFiles()
	if err != nil {
		return err.Error(), true
	}
	return c.run(files)
}

// calls counts the calls of Run in each running test.
var calls sync.Map

func countCall(t *testing.T) int {
	before, known := calls.Load(t)
	if !known {
		before = 0
		t.Cleanup(func() { calls.Delete(t) })
	}
	calls.Store(t, before.(int)+1)
	return before.(int) + 1
}

// A campaign is one call of Run, in the parent process.
type campaign struct {
	t *testing.T
	options
	test func(*Sim) error
	call int
	stem string // see fileStem
	base *simulation.Scenario
}

// A trial is a run to make.
type trial struct {
	scenario *simulation.Scenario
	scripted bool   // see stage.Config
	file     string // the path of the scenario, if it is from a file
}

// withSeed returns the same trial with another seed.
func (t trial) withSeed(seed uint64) trial {
	s := *t.scenario
	s.Seed, t.scenario = seed, &s
	return t
}

// scenarioFiles reads the scenario files that are to run.
func (c *campaign) scenarioFiles() (files []trial, err error) {
	var paths []string
	if c.scenario != "" {
		paths = []string{c.resolve(c.scenario)}
	} else if !c.replaying() {
		paths, err = savedFiles(c.resolve(savedDir), c.stem)
	}
	for _, path := range paths {
		s, problem := readScenario(path, c.display(path), c.base)
		files, err = append(files, trial{s, true, path}), errors.Join(err, problem)
	}
	return files, err
}

// resolve returns the absolute form of a path that may be relative to the package.
func (c *campaign) resolve(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(c.packageDir, path)
}

// trials lists the runs in order: the scenario files, and then the seeds.
func (c *campaign) trials(files []trial) iter.Seq[trial] {
	return func(yield func(trial) bool) {
		each := func(t trial, first, seeds uint64) bool {
			if c.replaying() {
				seeds = 1
			}
			for i := range seeds {
				if !yield(t.withSeed(first + i)) {
					return false
				}
			}
			return true
		}
		for _, f := range files {
			first, seeds := f.scenario.Seed, uint64(savedSeeds)
			if c.scenario != "" && c.hasSeed {
				first = c.seed
			}
			if c.scenario != "" && c.hasSeeds {
				seeds = c.seeds
			}
			if !each(f, first, seeds) {
				return
			}
		}
		if first := c.base.Seed; c.scenario == "" {
			if c.hasSeed {
				first = c.seed
			}
			each(trial{scenario: c.base}, first, c.seeds)
		}
	}
}

func (c *campaign) run(files []trial) (report string, failed bool) {
	var total summary
	var failure *finding
	var err error
	left := 0
	for range c.trials(files) {
		left++
	}
	for t, o := range c.execute(c.trials(files), request{Trace: c.trace, Events: c.html != ""}) {
		if left--; left == 0 && o.Failure == nil && !total.worked {
			o.Failure = o.Idle
		}
		if o.Failure != nil {
			failure = &finding{campaign: c, trial: t, outcome: o, passed: total.runs}
			break
		}
		total.add(t, o)
		err = errors.Join(err, c.appendResult(newResultLine(c, t, o)))
	}
	if failure != nil && c.skip != nil && failure.outcome.Failure.Same(&stage.Failure{Check: checkStopped, Cause: causeMutex}) {
		c.skip("run this test with `troupe-sim test`: under plain `go test`, waiting for a mutex stops virtual time")
	}
	if failure != nil {
		report, failed = failure.investigate(), true
	} else {
		report, err = total.String(), errors.Join(err, c.writeLastTimeline(&total))
	}
	if err != nil {
		return report + "\n" + err.Error(), true
	}
	return report, failed
}

// execute makes runs in parallel, and yields their outcomes in order. r has the options of the
// requests. When the loop ends, it waits for the runs in progress, so that their tests clean up.
func (c *campaign) execute(trials iter.Seq[trial], r request) iter.Seq2[trial, *outcome] {
	type started struct {
		trial
		done chan *outcome
	}
	return func(yield func(trial, *outcome) bool) {
		var running sync.WaitGroup
		defer running.Wait()
		var window []started
		next := func() bool {
			first := window[0]
			window = window[1:]
			return yield(first.trial, <-first.done)
		}
		for t := range trials {
			r := r
			r.Test, r.Call, r.Scenario, r.Scripted = c.t.Name(), c.call, t.scenario.String(), t.scripted
			s := started{t, make(chan *outcome, 1)}
			if c.inProcess {
				s.done <- r.execute(c.t, c.test, stage.Config{})
			} else {
				release := reserveChild(c.jobs)
				running.Go(func() {
					defer release()
					s.done <- runChild(r, c.stall)
				})
			}
			if window = append(window, s); len(window) == c.jobs && !next() {
				return
			}
		}
		for len(window) > 0 && next() {
		}
	}
}

// A resultLine is an entry in the file of results. `troupe-sim test` reads it, and prints it with --json.
type resultLine struct {
	Test           string
	Seed           uint64
	File           string `json:",omitempty"`
	Hash           string
	Simulated, CPU time.Duration
	appcheck.Totals
	Notes []string `json:",omitempty"`
	// The rest is set only for a failure.
	Check     string   `json:",omitempty"`
	Violation string   `json:",omitempty"`
	Shrunk    []string `json:",omitzero"` // the steps of the smallest scenario
	Exact     bool     `json:",omitempty"`
	Saved     string   `json:",omitempty"`
	Timeline  string   `json:",omitempty"`
}

func newResultLine(c *campaign, t trial, o *outcome) resultLine {
	line := resultLine{
		Test: c.t.Name(), Seed: t.scenario.Seed, File: t.file, Hash: o.Hash, Simulated: o.Simulated, CPU: o.cpu,
		Totals: o.Totals, Notes: o.Notes,
	}
	if c.call > 1 {
		line.Test += fmt.Sprintf(" (call %d)", c.call)
	}
	return line
}

func (c *campaign) appendResult(line resultLine) error {
	if c.results == "" {
		return nil
	}
	f, err := os.OpenFile(c.resolve(c.results), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o666)
	if err == nil {
		err = errors.Join(json.NewEncoder(f).Encode(line), f.Close())
	}
	if err != nil {
		return fmt.Errorf("cannot write the result: %w", err)
	}
	return nil
}
