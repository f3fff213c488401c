package simulation

import (
	"errors"
	"fmt"

	"troupe/simulation/internal/fault"
)

// The coverage check fails a set in which a fault or a mark never happened, although the options of
// some run allowed it. That is a defect of the simulator: it no longer tests that code.
const (
	// minCoverageRuns is the size from which a set is checked.
	minCoverageRuns = 500
	// maxCoverageRuns is the size up to which a set that lacks something should be continued. What
	// happens in one run of 200 is missing from 8% of the sets of 500, and from 0.004% of these.
	maxCoverageRuns = 2000
)

// expectedCoverage has the faults and marks that some run of a set could reach.
type expectedCoverage struct {
	faults [len(Faults{})]bool
	marks  [markKinds]bool
	short  bool // some run was shorter than DefaultLength
}

func (e *expectedCoverage) add(r *Report) {
	e.short = e.short || r.Length > 0 && r.Length < DefaultLength
	for _, f := range AllFaults() {
		e.faults[f] = e.faults[f] || faultExpected(f, &r.Options)
	}
	for _, m := range (Marks{}).Missing(r.Options.Nodes >= 3, r.Options.Nodes <= 1, r.Options.Compaction) {
		e.marks[m] = e.marks[m] || m.expectedOf(r)
	}
}

// faultExpected reports whether runs with these options inject a fault now and then.
func faultExpected(f Fault, o *Options) bool {
	switch {
	case f.Several() && o.Nodes < 3,
		f >= fault.LateRequest && f <= fault.ResumedCommit && o.Transactions.Producers == 0,
		f >= fault.StoreError && f <= fault.StoreBitFlip && !o.Tiering.enabled(),
		f >= fault.DegradedDisk && f <= fault.Demotion && o.DegradeEvery == 0,
		f == fault.Join && o.Nodes <= 3,
		// A disk is wiped only while no partition is new, and mirrors are created all the time.
		f == fault.WipedDisk && o.Mirrors:
		return false
	}
	return true
}

// expectedOf reports whether runs like r reach the mark now and then, if Marks.Missing allows it.
func (m Mark) expectedOf(r *Report) bool {
	switch o := &r.Options; {
	case m.transactional() && o.Transactions.Producers == 0,
		m.queued() && o.Queues.Workers == 0,
		m.mirrored() && !o.Mirrors,
		m >= MarkUndeleted && m <= MarkTopicReplaced && o.KeepDeleted == 0,
		m.ofSchemas() && o.Schemas.Clients == 0,
		m.ofStreams() && o.Streams.Processes == 0,
		m.ofKeys() && o.Keys.Clients == 0,
		m == MarkKeyCompactedRead && !o.Compaction,
		m >= MarkKeyFilesLoaded && m <= MarkKeyFileRebuilt && o.Journal.Bytes == 0,
		m.tiered() && !o.Tiering.enabled(),
		m.journaled() && o.Journal.Bytes == 0,
		m >= MarkDemotedSlow && m <= MarkLinkBroken && o.DegradeEvery == 0,
		m == MarkDiverged && o.Tiering.enabled(),
		m == MarkMovedForSpace && !o.hasSmallDisks(),
		m == MarkDismissed && o.Nodes <= 3,
		m == MarkOldRaised && o.OldLevel == 0,
		// Some workloads hurry the upgrade, so it ends before the faults do.
		m == MarkHalfUpgraded && o.UpgradeEvery < r.Length/4:
		return false
	}
	return true
}

// unchecked returns why the coverage check does not apply, or "".
func (s *Set) unchecked() string {
	switch {
	case s.Chosen:
		return "it needs random runs with all faults and operations"
	case s.expected.short:
		return fmt.Sprintf("it needs runs of at least %v", DefaultLength)
	case s.Runs < minCoverageRuns:
		return fmt.Sprintf("it needs at least %d seeds", minCoverageRuns)
	}
	return ""
}

// coverageError returns an error if the coverage check applies and fails.
func (s *Set) coverageError() (err error) {
	if s.unchecked() != "" {
		return nil
	}
	if faults := unmet[Fault](s.expected.faults[:], s.Faults[:]); len(faults) > 0 {
		err = fmt.Errorf("in %d runs these faults were never injected: %v", s.Runs, faults)
	}
	if marks := unmet[Mark](s.expected.marks[:], s.Marks[:]); len(marks) > 0 {
		err = errors.Join(err, fmt.Errorf("in %d runs these recovery paths were never reached: %v", s.Runs, marks))
	}
	return err
}

// unmet lists the kinds that are expected, but have no count.
func unmet[K Fault | Mark](expected []bool, counts []int) (kinds []K) {
	for i, n := range counts {
		if expected[i] && n == 0 {
			kinds = append(kinds, K(i))
		}
	}
	return kinds
}

// MoreRuns returns how many further runs to try before Err is believed. It is 0 unless the set fails
// only because a fault or a mark has not happened yet.
func (s *Set) MoreRuns() int {
	if len(s.Failed) > 0 || s.coverageError() == nil {
		return 0
	}
	return max(0, maxCoverageRuns-s.Runs)
}

// Coverage describes the result of the coverage check, or why the set is not checked.
func (s *Set) Coverage() string {
	if why := s.unchecked(); why != "" {
		return "not checked: " + why
	}
	if s.coverageError() != nil {
		return "incomplete"
	}
	return "all faults and recovery paths that these options allow"
}
