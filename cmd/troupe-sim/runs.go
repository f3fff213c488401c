package main

import (
	"errors"
	"fmt"
	"os"
	"time"

	"troupe/simulation"
	"troupe/simulation/timeline"
)

// job returns the job for a seed with the given flags.
func (f *flags) job(seed uint64) job {
	j := job{Config: f.config, Scenario: f.scenario, Text: f.text}
	j.Seed, j.Length, j.Nodes, j.RealDisk = seed, f.length, f.nodes, f.disk == diskReal
	return j
}

// doHere runs a job in this process, which exits if the job uses too much memory.
func (j job) doHere(recorder *timeline.Recorder) (*result, error) {
	done, err := j.doWithinLimit(recorder, func() {
		fmt.Fprintf(os.Stderr, "troupe-sim: seed %d: %v\n", j.Seed, simulation.OutOfMemory())
		os.Exit(exitFailed)
	})
	if err != nil {
		return nil, err
	}
	return done, recorder.Flush()
}

// one runs one seed and prints its full report.
func (f *flags) one(p printer) error {
	begun, j, recorder := time.Now(), f.job(f.seed), f.recorder(p)
	done, err := j.doHere(recorder)
	if err != nil {
		return err
	}
	r := done.Report
	p.report(r, f.parsed, time.Since(begun), done.Memory)
	if err := f.writeTimeline(p, recorder, j.page(done)); err != nil {
		return err
	}
	if f.checkDeterminism {
		var hash string
		switch err := f.each(j, 1, func(other *result) bool { hash = other.hash(); return true }); {
		case err != nil:
			return err
		case hash != r.Hash:
			return fmt.Errorf("seed %d is not deterministic: its hash was %s in one process and %s in another",
				f.seed, r.Hash, hash)
		}
	}
	switch {
	case r.Violation == nil:
		return nil
	case r.Mistake:
		return mistakeError(r)
	}
	return errors.Join(p.failureError(r), f.shrunk(p, r))
}

// many runs a range of seeds and prints the progress.
func (f *flags) many(p printer) error {
	var set simulation.Set
	var mistakes []*simulation.Report // which the set does not count
	begun, peak := time.Now(), int64(0)
	take := func(done *result) bool {
		r := done.Report
		peak = max(peak, done.Memory)
		if r.Mistake {
			mistakes = append(mistakes, r)
		} else {
			set.Add(r)
		}
		p.progress(done, &set, time.Since(begun), set.Runs+len(mistakes) == f.seeds)
		return !f.failFast || r.Violation == nil
	}
	err := f.each(f.job(f.seed), f.seeds, take)
	if more := set.MoreRuns(); err == nil && more > 0 {
		if !p.json {
			p.line("coverage", "incomplete; trying up to %s", plural(more, "more seed"))
		}
		next := f.job(f.seed + uint64(f.seeds))
		err = f.each(next, more, func(done *result) bool { return take(done) && set.MoreRuns() > 0 })
	}
	if err != nil {
		return err
	}
	p.set(&set, len(mistakes), time.Since(begun), peak)
	if len(set.Failed) > 0 {
		return f.manyFailed(p, &set)
	}
	if len(mistakes) > 0 {
		return errors.Join(mistakeError(mistakes[0]), f.drawTimeline(p, f.job(mistakes[0].Seed)))
	}
	return errors.Join(set.Err(), f.drawTimeline(p, f.job(f.seed)))
}

// manyFailed prints and shrinks the first failure of a set.
func (f *flags) manyFailed(p printer, set *simulation.Set) error {
	first, failure := set.Failed[0], set.Err()
	if !p.json {
		p.failure(fmt.Sprintf("seed %d", first.Seed), first)
		p.replay(first.Replay())
		failure = fmt.Errorf("%d of %d seeds failed; the first was seed %d", len(set.Failed), set.Runs, first.Seed)
	}
	return errors.Join(failure, f.drawTimeline(p, f.job(first.Seed)), f.shrunk(p, first))
}

// mistakeError returns the usage error for a run that ended at an impossible step.
func mistakeError(r *simulation.Report) error {
	return asUsageError(fmt.Errorf("%w %s\nThis step was impossible with seed %d. To see the events before it, run:\n  %s",
		simulation.ErrScenario, r.Violation.Evidence, r.Seed, r.Replay()))
}
