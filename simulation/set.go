package simulation

import (
	"fmt"
	"slices"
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
}

// minCoverageRuns is the number of runs after which a fault or mark that never happened counts as a
// defect of the simulator.
const minCoverageRuns = 500

// Add adds a run to the set.
func (s *Set) Add(r *Report) {
	s.Runs++
	if r.Violation != nil {
		s.Failed = append(s.Failed, r)
	}
	s.Chosen = s.Chosen || r.Choice.flags() != "" || r.Scenario != ""
	s.Several = s.Several || r.Options.Nodes > 1
	s.Single = s.Single || r.Options.Nodes <= 1
	if r.Options.Compaction {
		s.Compacted++
	}
	if r.Options.Transactions.Producers > 0 {
		s.Transactional++
	}
	if r.Options.Queues.Workers > 0 {
		s.Queued++
	}
	if r.Options.Mirrors {
		s.Mirrored++
	}
	if r.Options.Schemas.Clients > 0 {
		s.WithSchemas++
	}
	if r.Options.Tiering.enabled() {
		s.Tiered++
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

// Err returns an error if a run violated an invariant or, in a large enough set, if a fault or mark
// never happened.
func (s *Set) Err() error {
	if len(s.Failed) > 0 {
		first := s.Failed[0]
		return fmt.Errorf("%d of %d runs violated an invariant; seed %d: %w\nreplay: %s",
			len(s.Failed), s.Runs, first.Seed, first.Violation, first.Replay())
	}
	if s.Runs < minCoverageRuns || s.Chosen {
		return nil
	}
	faults, marks := s.Faults.Missing(s.Several), s.Marks.Missing(s.Several, s.Single, s.Compacted > 0)
	if s.Transactional == 0 {
		faults, marks = slices.DeleteFunc(faults, Fault.transactional), slices.DeleteFunc(marks, Mark.transactional)
	}
	if s.Queued == 0 {
		marks = slices.DeleteFunc(marks, Mark.queued)
	}
	if s.Mirrored == 0 {
		marks = slices.DeleteFunc(marks, Mark.mirrored)
	}
	if s.WithSchemas == 0 {
		marks = slices.DeleteFunc(marks, Mark.ofSchemas)
	}
	if s.Tiered == 0 {
		faults, marks = slices.DeleteFunc(faults, Fault.ofStore), slices.DeleteFunc(marks, Mark.tiered)
	}
	if s.Journaled < minCoverageRuns {
		marks = slices.DeleteFunc(marks, Mark.journaled)
	}
	if len(faults) > 0 {
		return fmt.Errorf("in %d runs these faults were never injected: %v", s.Runs, faults)
	}
	if len(marks) > 0 {
		return fmt.Errorf("in %d runs these recovery paths were never reached: %v", s.Runs, marks)
	}
	return nil
}
