package main

import (
	"fmt"
	"strings"

	"troupe/simulation"
)

// maxEvidenceLines is the number of lines of a failure's evidence that are printed by default.
const maxEvidenceLines = 11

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
	// The evidence consists of the cause, and of observations about brokers and clients.
	parts := strings.Split(evidence, "; ")
	lines := wrap(parts[0])
	for i, part := range parts[1:] {
		more, left := bulleted(part), len(parts)-1-i
		if len(lines)+len(more)+min(1, left-1) > maxEvidenceLines && !p.verbose {
			lines = append(lines, "(--verbose prints "+plural(left, "more observation")+")")
			break
		}
		lines = append(lines, more...)
	}
	p.lines("", lines)
}

// bulleted wraps text as an item of a list.
func bulleted(text string) (lines []string) {
	bullet := "- "
	for _, line := range fill(strings.Fields(text), textWidth-len(bullet)) {
		lines, bullet = append(lines, bullet+line), "  "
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
