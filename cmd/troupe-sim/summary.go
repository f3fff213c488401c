package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/gateway/tools/display"
	"troupe/simulation"
)

const (
	// progressEvery is the number of seeds between two progress lines.
	progressEvery = 50
	// progressLength is the length from which each seed gets a progress line.
	progressLength = 5 * time.Minute
	// maxFaultLines is the number of lines that a summary spends on faults.
	maxFaultLines = 6
)

// report prints one run. scenario is nil for a run without one.
func (p printer) report(r *simulation.Report, scenario *simulation.Scenario, took time.Duration, peak int64) {
	if p.json {
		p.encode(r)
		return
	}
	if r.Mistake {
		return // the run says nothing about the cluster
	}
	steps := 0
	if scenario != nil {
		steps = len(scenario.Steps())
		p.verbatim("scenario", r.Scenario)
	}
	p.line("seed", "%d", r.Seed)
	p.lines("cluster", listed(clusterOf(r)))
	if steps == 0 { // the seed has chosen the clients and options
		p.lines("workload", listed(workloadOf(r.Options)))
		if p.verbose {
			p.line("options", "%+v", r.Options)
		}
	}
	p.counters(r.Faults, r.Marks)
	p.traffic(r.Sends, r.Acked, r.Unknown, r.Records)
	p.line("time", "%.1f s simulated in %.2f s, %s", r.Simulated.Seconds(), took.Seconds(), plural(int(r.Steps), "event"))
	if r.Violation == nil { // A failure needs the rest of the screen.
		p.memory(peak)
	}
	p.line("hash", "%s", r.Hash)
	if r.Violation == nil {
		p.line("verdict", "all invariants held")
		return
	}
	p.failure("verdict", r)
	p.replay(r.Replay())
}

func plural(n int, thing string) string { return display.Plural(int64(n), thing) }

// counted appends a count with its noun, unless it is 0.
func counted(items []string, n int, thing string) []string {
	if n == 0 {
		return items
	}
	return append(items, plural(n, thing))
}

// clusterOf describes the brokers of a run.
func clusterOf(r *simulation.Report) []string {
	o := r.Options
	items := []string{plural(o.Nodes-o.Late, "broker")}
	if o.Late > 0 {
		items = append(items, fmt.Sprintf("%d more to join", o.Late))
	}
	if len(o.Earlier) > 0 {
		items = append(items, fmt.Sprintf("%d on an earlier release", len(o.Earlier)))
	}
	if o.OldLevel != 0 {
		items = append(items, fmt.Sprintf("a catalog of feature level %d", o.OldLevel))
	}
	if o.Journal.Bytes > 0 {
		return append(items, "logs in real files")
	}
	return append(items, "logs in memory")
}

// workloadOf lists the clients and features that a seed has drawn.
func workloadOf(o simulation.Options) []string {
	items := counted(nil, o.Producers+o.KafkaProducers, "producer")
	items = counted(items, o.Consumers+o.KafkaConsumers, "consumer")
	items = counted(items, o.Members, "group member")
	items = counted(items, o.Transactions.Producers, "transactional producer")
	if o.Queues.Workers > 0 {
		items = append(items, "queues")
	}
	if o.Streams.Processes > 0 {
		items = append(items, "a streams group")
	}
	if o.Keys.Clients > 0 {
		items = append(items, "requests by key")
	}
	if o.Mirrors {
		items = append(items, "mirrored topics")
	}
	if o.Schemas.Clients > 0 {
		items = append(items, "schemas")
	}
	if o.Tiering.SegmentBytes > 0 {
		items = append(items, "tiered topics")
	}
	if o.Compaction {
		items = append(items, "compacted topics")
	}
	return items
}

// counters prints the faults that happened, and how many recovery paths were reached. If verbose is
// set, it prints every counter.
func (p printer) counters(faults simulation.Faults, marks simulation.Marks) {
	var items []string
	for kind, n := range faults {
		if n > 0 || p.verbose {
			items = append(items, fmt.Sprintf("%v %d", simulation.Fault(kind), n))
		}
	}
	lines := listed(items)
	for shown := len(items) - 1; len(lines) > maxFaultLines && !p.verbose; shown-- {
		lines = listed(append(slices.Clone(items[:shown]), "and "+plural(len(items)-shown, "more kind")))
	}
	if len(lines) == 0 {
		lines = []string{"none"}
	}
	p.lines("faults", lines)
	items, reached := nil, 0
	for mark, n := range marks {
		items = append(items, fmt.Sprintf("%v %d", simulation.Mark(mark), n))
		reached += min(n, 1)
	}
	if p.verbose {
		p.lines("marks", listed(items))
	} else {
		p.line("marks", "%s reached; --verbose prints all counters", plural(reached, "recovery path"))
	}
	p.tiering(marks)
}

// tiering prints how much tiered storage was used, if at all.
func (p printer) tiering(marks simulation.Marks) {
	items := counted(nil, marks[simulation.MarkTierUploaded], "upload")
	items = counted(items, marks[simulation.MarkTierRead], "cold read")
	items = counted(items, marks[simulation.MarkTierTrimmed], "trim")
	items = counted(items, marks[simulation.MarkTierSwept], "swept orphan")
	if len(items) > 0 {
		p.lines("tiering", listed(items))
	}
}

// traffic prints what the producers sent.
func (p printer) traffic(sent, acknowledged, unknown, records int) {
	items := []string{fmt.Sprintf("%s in %d batches", plural(records, "record"), sent), fmt.Sprintf("%d batches acknowledged", acknowledged)}
	if unknown > 0 {
		items = append(items, fmt.Sprintf("%d with unknown outcome", unknown))
	}
	if sent > 0 {
		p.lines("clients", listed(items))
	}
}

// progress prints a line for each failed run, and periodically the progress of the set.
func (p printer) progress(done *result, s *simulation.Set, took time.Duration, last bool) {
	switch r := done.Report; {
	case p.json:
		p.encode(r)
	case r.Mistake:
	case r.Violation != nil:
		text := fmt.Sprintf("seed %d: %s", r.Seed, strings.TrimPrefix(r.Violation.Error(), "scenario: "))
		if r.Length >= progressLength { // it takes long to repeat
			p.failure(fmt.Sprintf("seed %d", r.Seed), r)
		}
		p.verbatim("FAILED", abridged(text, textWidth))
	case r.Length >= progressLength:
		p.line("progress", "seed %d passed at %.0f s: %s, %d MiB",
			r.Seed, took.Seconds(), plural(r.Records, "record"), done.Memory>>20)
	case s.Runs%progressEvery == 0 && !last:
		p.line("progress", "%d seeds, %d failed, %.1f seeds/s", s.Runs, len(s.Failed), float64(s.Runs)/took.Seconds())
	}
}

// set prints the totals of many runs. mistakes is the number of further runs that ended at an
// impossible step.
func (p printer) set(s *simulation.Set, mistakes int, took time.Duration, peak int64) {
	if p.json || s.Runs == 0 {
		return
	}
	p.counters(s.Faults, s.Marks)
	p.line("coverage", "%s", s.Coverage())
	p.traffic(s.Sends, s.Acked, 0, s.Records)
	var features []string
	for _, w := range simulation.Workloads() {
		if n := s.RunsWith(w); n > 0 {
			features = append(features, w.Name()+" in "+plural(n, "seed"))
		}
	}
	if s.Journaled > 0 {
		features = append(features, "real files in "+plural(s.Journaled, "seed"))
	}
	p.lines("workload", listed(features))
	p.line("time", "%.0f s simulated in %.1f s: %.0f times real time, %.0f events/s",
		s.Simulated.Seconds(), took.Seconds(), s.Simulated.Seconds()/took.Seconds(), float64(s.Steps)/took.Seconds())
	p.memory(peak)
	verdict := fmt.Sprintf("%s, %d failed", plural(s.Runs+mistakes, "seed"), len(s.Failed))
	if mistakes > 0 {
		verdict += fmt.Sprintf(", %d ended at an impossible step", mistakes)
	}
	p.line("verdict", "%s", verdict)
}
