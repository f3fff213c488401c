package simulation

import (
	"fmt"
	"time"
)

// Set aggregates the reports of many runs.
type Set struct {
	Runs          int
	Failed        []*Report
	Simulated     time.Duration
	Steps         uint64
	Sends         int
	Acked         int
	Records       int
	Faults        Faults
	Marks         Marks
	Several       bool // some run had several brokers
	Single        bool // some run had one
	Compacted     int  // runs that had compaction
	Transactional int  // runs that had transactions
	Queued        int  // runs that had queues
	Mirrored      int  // runs that had mirrored topics
	WithSchemas   int  // runs that used the schema registry
	Tiered        int  // runs that had tiered topics
	Journaled     int  // runs that had real files, and so a journal
	Chosen        bool // some run had faults or operations disabled, or was a scenario

	expected expectedCoverage
	others   map[*Workload]int // runs that had a workload without a field
}

// Add adds a run to the set.
func (s *Set) Add(r *Report) {
	if s.Runs++; s.others == nil {
		s.others = map[*Workload]int{}
	}
	s.expected.add(r)
	if r.Violation != nil {
		s.Failed = append(s.Failed, r)
	}
	s.Chosen = s.Chosen || choiceFlags(r.Choice) != "" || r.Scenario != ""
	s.Several = s.Several || r.Options.Nodes > 1
	s.Single = s.Single || r.Options.Nodes <= 1
	for _, x := range workloads {
		if x.count == nil {
			if r.Scenario == "" && x.selected(configOf(r)) {
				s.others[x]++
			}
		} else if runs, had := x.count(s, &r.Options); had {
			*runs++
		}
	}
	if r.Options.Journal.Bytes > 0 {
		s.Journaled++
	}
	s.Simulated += r.Simulated
	s.Steps += r.Steps
	s.Sends += r.Sends
	s.Acked += r.Acked
	s.Records += r.Records
	s.Faults.Add(r.Faults)
	s.Marks.Add(r.Marks)
}

// RunsWith returns the number of runs that had a workload.
func (s *Set) RunsWith(x *Workload) int {
	if x.count == nil {
		return s.others[x]
	}
	runs, _ := x.count(s, &Options{})
	return *runs
}

// Err returns an error if a run violated an invariant or, in a large enough set, if a fault or mark
// never happened.
func (s *Set) Err() error {
	if len(s.Failed) > 0 {
		first := s.Failed[0]
		return fmt.Errorf("%d of %d runs violated an invariant; seed %d: %w\nreplay: %s",
			len(s.Failed), s.Runs, first.Seed, first.Violation, first.Replay())
	}
	return s.coverageError()
}
