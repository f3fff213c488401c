package main

import (
	"encoding/json"
	"fmt"
	"io"
	"time"

	"troupe/simulation"
)

// printer writes results as text or JSON.
type printer struct {
	out  io.Writer
	json bool
}

// progressEvery is the number of seeds between two progress lines.
const progressEvery = 50

func (p printer) line(name, format string, arguments ...any) {
	fmt.Fprintf(p.out, "%-10s %s\n", name, fmt.Sprintf(format, arguments...))
}

// report prints one run.
func (p printer) report(r *simulation.Report, took time.Duration) {
	if p.json {
		p.encode(r)
		return
	}
	p.line("seed", "%d", r.Seed)
	p.line("options", "%+v", r.Options)
	p.line("faults", "%v", r.Faults)
	p.line("marks", "%v", r.Marks)
	p.line("clients", "%d batches sent, %d acknowledged, %d with unknown outcome; %d records; %d fetch responses",
		r.Sends, r.Acked, r.Unknown, r.Records, r.Polls)
	p.line("time", "%.1f s simulated in %.2f s, %d steps", r.Simulated.Seconds(), took.Seconds(), r.Steps)
	p.line("hash", "%s", r.Hash)
	p.line("verdict", "%s", verdict(r))
}

func verdict(r *simulation.Report) string {
	if r.Violation != nil {
		return "VIOLATED " + r.Violation.Invariant
	}
	return "all invariants held"
}

// progress prints each failed run, and periodically the progress of the set.
func (p printer) progress(r *simulation.Report, s *simulation.Set, took time.Duration, last bool) {
	switch {
	case p.json:
		p.encode(r)
	case r.Violation != nil:
		p.line("VIOLATED", "seed %d: %v\n%-10s %s", r.Seed, r.Violation, "replay", r.Replay())
	case s.Runs%progressEvery == 0 && !last:
		p.line("progress", "%d seeds, %d failed, %.1f seeds/s", s.Runs, len(s.Failed), float64(s.Runs)/took.Seconds())
	}
}

// set prints the totals of many runs.
func (p printer) set(s *simulation.Set, took time.Duration) {
	if p.json {
		return
	}
	p.line("faults", "%v", s.Faults)
	p.line("marks", "%v", s.Marks)
	p.line("clients", "%d batches sent, %d acknowledged, %d records", s.Sends, s.Acked, s.Records)
	p.line("time", "%.0f s simulated in %.1f s: %.0f times real time, %.0f events/s",
		s.Simulated.Seconds(), took.Seconds(), s.Simulated.Seconds()/took.Seconds(), float64(s.Steps)/took.Seconds())
	p.line("compaction", "in %d seeds", s.Compacted)
	p.line("transactions", "in %d seeds", s.Transactional)
	p.line("queues", "in %d seeds", s.Queued)
	p.line("journal", "in %d seeds", s.Journaled)
	p.line("verdict", "%d seeds, %d failed", s.Runs, len(s.Failed))
}

// shrunk prints a shrunk run and the command that replays it.
func (p printer) shrunk(s *simulation.Shrunk, took time.Duration) {
	if p.json {
		p.encode(s)
		return
	}
	enough := ""
	if s.Spent {
		enough = "; a higher --shrink may reduce the run further"
	}
	p.line("shrunk", "from %d faults to %d and from %d operations to %d; took %d runs and %.0f s%s",
		s.Whole.Struck.Len(), s.Least.Struck.Len(), s.Whole.Done.Len(), s.Least.Done.Len(), s.Runs, took.Seconds(), enough)
	for _, strike := range s.Strikes {
		p.line("fault", "%v", strike)
	}
	p.line("operations", "%v", s.Least.Done)
	p.line("VIOLATED", "%v", s.Least.Violation)
	p.line("replay", "%s", s.Least.Replay())
}

// faults lists the fault kinds.
func (p printer) faults() {
	for _, kind := range simulation.AllFaults() {
		several := ""
		if kind.Several() {
			several = " (multi-broker only)"
		}
		p.line(fmt.Sprintf("%-17v", kind), "%s%s", kind.Meaning(), several)
	}
}

// scenario prints the syntax of a scenario.
func (p printer) scenario() {
	for _, line := range simulation.ScenarioUsage() {
		fmt.Fprintln(p.out, line)
	}
}

func (p printer) encode(v any) {
	// If the output fails, there is nowhere to report that.
	_ = json.NewEncoder(p.out).Encode(v)
}
