package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"troupe/cmd/troupe/terminal"
	"troupe/simulation"
)

// maxListedFaults is the number of a shrunk seed's faults that are printed by default.
const maxListedFaults = 10

// shrunkFailure is a failure that was shrunk and saved, as --json prints it.
type shrunkFailure struct {
	simulation.Shrunk
	File string `json:",omitempty"` // the scenario that replays Least
}

// shrunk shrinks a failed run, saves it as a scenario, and prints the result.
func (f *flags) shrunk(p printer, r *simulation.Report) error {
	if f.shrink == 0 && f.save == "" || r.Hash == "" { // a run without a hash ran out of memory
		return nil
	}
	if !p.json && f.shrink > 0 {
		fmt.Fprintln(p.out)
		p.line("shrinking", "seed %d, using at most %d runs (set by --shrink)", r.Seed, f.shrink)
	}
	workers := make([]*worker, max(1, f.jobs))
	defer stopWorkers(workers)
	shrink := f.shrinkSeed
	if f.parsed != nil && len(f.parsed.Steps()) > 0 {
		shrink = f.shrinkScenario
	}
	s, text, err := shrink(p, r, workers)
	if err != nil {
		return err
	}
	result := shrunkFailure{Shrunk: *s}
	text = fmt.Sprintf("# Fails with troupe-sim %s: %s\n%s", terminal.Version(), headline(s.Least), text)
	if !p.json || f.save != "" {
		if result.File, err = f.saveScenario(r.Seed, text); err != nil {
			return fmt.Errorf("cannot save the shrunk scenario: %w", err)
		}
	}
	if p.json {
		p.encode(result)
	}
	if result.File == "" {
		return f.drawTimeline(p, job{Config: simulation.Config{Seed: r.Seed}, Scenario: "shrunk", Text: text})
	}
	return f.replaySaved(p, job{Config: simulation.Config{Seed: r.Seed}, Scenario: result.File, Text: text}, workers)
}

// headline names what a run violated, in one line.
func headline(r *simulation.Report) string {
	if r.Step != nil {
		return r.Step.Action
	}
	return abridged(r.Violation.Invariant, textWidth)
}

// replaySaved runs the saved scenario, to check that it fails and to print how.
func (f *flags) replaySaved(p printer, j job, workers []*worker) error {
	reports, err := runConcurrently(workers, []job{j})
	if err != nil {
		return err
	}
	r := reports[0]
	if r.Violation == nil {
		return fmt.Errorf("%s does not reproduce the failure; this is a bug in troupe-sim", j.Scenario)
	}
	if !p.json {
		p.failure("verdict", r)
		p.verbatim("saved", j.Scenario)
		p.replay(r.Replay())
	}
	return f.drawTimeline(p, j)
}

// saveScenario writes a scenario to the file that --save names, or to a new temporary one, and
// returns its path.
func (f *flags) saveScenario(seed uint64, text string) (string, error) {
	if f.save != "" {
		return f.save, os.WriteFile(f.save, []byte(text), 0o644)
	}
	file, err := os.CreateTemp("", fmt.Sprintf("troupe-seed-%d-*.txt", seed))
	if err != nil {
		return "", err
	}
	_, err = file.WriteString(text)
	return file.Name(), errors.Join(err, file.Close())
}

// shrinkSeed removes the faults and operations that a seed's failure does not need. It also returns
// the text of a scenario that replays the result.
func (f *flags) shrinkSeed(p printer, r *simulation.Report, workers []*worker) (*simulation.Shrunk, string, error) {
	begun := time.Now()
	s, err := simulation.Shrink(r, f.shrink, len(workers), func(configs []simulation.Config) ([]*simulation.Report, error) {
		var jobs []job
		for _, c := range configs {
			jobs = append(jobs, job{Config: c})
		}
		return runConcurrently(workers, jobs)
	})
	if err != nil {
		return nil, "", err
	}
	if !p.json && f.shrink > 0 {
		p.line("shrunk", "from %d faults to %d and from %d operations to %d%s", s.Whole.Struck.Len(), s.Least.Struck.Len(),
			s.Whole.Done.Len(), s.Least.Done.Len(), effort(s, begun))
		p.strikes(s.Strikes)
	}
	return s, s.Least.ReplayFile(), nil
}

// strikes prints the faults of a shrunk seed.
func (p printer) strikes(all []simulation.Strike) {
	var lines []string
	for i, s := range all {
		if i == maxListedFaults && !p.verbose {
			lines = append(lines, fmt.Sprintf("and %d more", len(all)-i))
			break
		}
		lines = append(lines, strings.TrimSpace(s.String()))
	}
	p.lines("faults", lines)
}

// effort describes how long a search took, and whether it finished.
func effort(s *simulation.Shrunk, begun time.Time) string {
	text := fmt.Sprintf(", in %s and %.0f s", plural(s.Runs, "run"), time.Since(begun).Seconds())
	if s.Spent {
		text += "; a higher --shrink may reduce it further"
	}
	return text
}

// shrinkScenario removes the steps that a scenario's failure does not need, and also returns the
// text of the result.
func (f *flags) shrinkScenario(p printer, r *simulation.Report, workers []*worker) (*simulation.Shrunk, string, error) {
	begun, whole := time.Now(), *f.parsed
	whole.Seed = r.Seed
	failures := map[string]*simulation.Report{whole.String(): r} // by the text of the scenario
	found, err := simulation.ShrinkScenario(&whole, f.shrink, len(workers), func(all []*simulation.Scenario) ([]bool, error) {
		var jobs []job
		for _, c := range all {
			jobs = append(jobs, job{Config: simulation.Config{Seed: c.Seed}, Scenario: c.Name, Text: c.String()})
		}
		reports, err := runConcurrently(workers, jobs)
		if err != nil {
			return nil, err
		}
		failed := make([]bool, len(all))
		for i, other := range reports {
			if failed[i] = sameFailure(r, other); failed[i] {
				failures[jobs[i].Text] = other
			}
		}
		return failed, nil
	})
	if err != nil {
		return nil, "", err
	}
	text := found.Scenario.String()
	s := &simulation.Shrunk{Whole: r, Least: failures[text], Runs: found.Runs, Spent: found.Spent}
	if !p.json && f.shrink > 0 {
		p.line("shrunk", "from %s to %d%s", plural(len(whole.Steps()), "step"), len(found.Scenario.Steps()), effort(s, begun))
		for _, step := range found.Scenario.Steps() {
			p.verbatim("", step.String())
		}
	}
	return s, text, nil
}

// sameFailure reports whether another run violates the same invariant, or fails at the same action.
func sameFailure(r, other *simulation.Report) bool {
	return other.Violation != nil && !other.Mistake && other.Violation.Invariant == r.Violation.Invariant &&
		headline(other) == headline(r)
}

// runConcurrently runs jobs concurrently, each in its own worker.
func runConcurrently(workers []*worker, jobs []job) ([]*simulation.Report, error) {
	outcomes := make(chan outcome)
	never := make(chan struct{})
	for i, j := range jobs {
		go func() {
			r, err := runInWorker(&workers[i], j, never)
			outcomes <- outcome{i, r, err}
		}()
	}
	reports := make([]*simulation.Report, len(jobs))
	var failed error
	for range jobs {
		if o := <-outcomes; o.err != nil {
			failed = o.err
		} else {
			reports[o.number] = o.result.Report
		}
	}
	return reports, failed
}
