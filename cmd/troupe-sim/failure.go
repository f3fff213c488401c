package main

import (
	"fmt"
	"strings"

	"troupe/simulation"
)

// maxEvidenceLines is the number of lines of a failure's evidence that are printed by default.
const maxEvidenceLines = 8

// failure prints what a run violated, and the evidence.
func (p printer) failure(label string, r *simulation.Report) {
	evidence := r.Violation.Evidence
	if r.Step == nil {
		p.line(label, "VIOLATED %s", r.Violation.Invariant)
	} else {
		p.verbatim(label, fmt.Sprintf("FAILED at %s:%d", r.Scenario, r.Step.Line))
		evidence = strings.TrimPrefix(evidence, fmt.Sprintf("%s:%d: ", r.Scenario, r.Step.Line))
		evidence = strings.Replace(evidence, ": ", "\n", 1) // after the step's text
	}
	lines := evidenceLines(evidence)
	if more := len(lines) - maxEvidenceLines; more > 1 && !p.verbose {
		lines = append(lines[:maxEvidenceLines], fmt.Sprintf("(--verbose prints %d more lines)", more))
	}
	p.lines("", lines)
}

// evidenceLines wraps the evidence of a violation. It consists of the cause and of observations
// about brokers and clients, separated by semicolons. Each observation starts a line.
func evidenceLines(evidence string) []string {
	parts := strings.Split(evidence, "; ")
	lines := wrap(parts[0])
	for _, part := range parts[1:] {
		lines = append(lines, wrap("- "+part)...)
	}
	return lines
}

// failureError returns the error for a failed run. It is short if the evidence has been printed.
func (p printer) failureError(r *simulation.Report) error {
	switch {
	case p.json:
		return fmt.Errorf("%w\nreplay: %s", r.Violation, r.Replay())
	case r.Step != nil:
		return fmt.Errorf("%s:%d failed with seed %d", r.Scenario, r.Step.Line, r.Seed)
	}
	return fmt.Errorf("seed %d violated the invariant %s", r.Seed, r.Violation.Invariant)
}
