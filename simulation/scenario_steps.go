package simulation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Step is a line of a scenario that starts with a time.
type Step struct {
	Line   int // its number in the file
	At     time.Duration
	Action string // the text after the time
	// For is the duration of a fault that ends by itself, and otherwise 0.
	For     time.Duration `json:",omitempty"`
	Process *ProcessFault `json:",omitempty"` // nil for an action on the cluster
}

// String returns the step as a line of a scenario.
func (s Step) String() string { return fmt.Sprintf("%-7v %s", s.At, s.Action) }

// Steps returns the scenario's steps in order.
func (s *Scenario) Steps() []Step {
	steps := make([]Step, len(s.lines))
	for i, l := range s.lines {
		steps[i] = l.Step
	}
	return steps
}

// WithSteps returns a scenario with the same settings and other steps, of which it reads At and
// Action. It sorts them by time, and omits those that the parser would reject, such as the start of
// a running broker. The steps' line numbers are those in the result's String.
func (s *Scenario) WithSteps(steps []Step) *Scenario {
	c := *s
	c.machines, c.needsFiles, c.lines = s.brokers, false, nil
	if s.random != nil {
		return &c
	}
	known, header := newOutline(s), strings.Count(c.String(), "\n")+1
	byTime := func(a, b Step) int { return cmp.Compare(a.At, b.At) }
	for _, step := range slices.SortedStableFunc(slices.Values(steps), byTime) {
		text, _, _ := strings.Cut(step.Action, "#")
		next := c // an invalid step must leave no trace
		w := &words{scenario: &next, outline: known.clone(), rest: splitWords(text)}
		l, err := w.action()
		if err != nil || step.At < 0 || step.At > maxTime || len(c.lines) == maxLines {
			continue
		}
		l.Line, l.At, l.text = header+len(c.lines)+1, step.At, step.At.String()+" "+l.Action
		c, known = next, w.outline
		c.lines = append(c.lines, l)
	}
	return &c
}

// String returns the scenario as the text of a file, with its seed and without comments.
func (s *Scenario) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d\n", s.Seed)
	for _, text := range s.settingLines {
		fmt.Fprintln(&b, text)
	}
	if len(s.lines) > 0 {
		fmt.Fprintln(&b)
	}
	for _, l := range s.lines {
		fmt.Fprintln(&b, l.Step)
	}
	return b.String()
}
