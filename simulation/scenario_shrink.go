package simulation

import (
	"slices"
	"strings"
	"time"
)

// ShrunkScenario is the result of ShrinkScenario.
type ShrunkScenario struct {
	Scenario *Scenario // the smallest one found that still fails
	Runs     int       // the number of runs that the search made
	Spent    bool      // the limit on runs was reached, so a smaller scenario may exist
}

// ShrinkScenario searches for a minimal scenario that fails as s does. It removes steps by delta
// debugging, then shortens faults and the gaps between steps. fails runs at most width candidates,
// and reports for each whether it fails in the same way. The search makes at most maxRuns runs, and
// its result does not depend on width.
func ShrinkScenario(s *Scenario, maxRuns, width int, fails func([]*Scenario) ([]bool, error)) (*ShrunkScenario, error) {
	k := &scenarioShrinking{search{maxRuns: maxRuns, width: max(1, width)}, s.WithSteps(s.Steps()), fails}
	for changed := true; changed && !k.spent(); {
		changed = false
		for _, pass := range []func() (bool, error){k.remove, k.shorten} {
			less, err := pass()
			if err != nil {
				return nil, err
			}
			changed = changed || less
		}
	}
	return &ShrunkScenario{Scenario: k.smallest, Runs: k.runs, Spent: k.spent()}, nil
}

// scenarioShrinking is the state of that search.
type scenarioShrinking struct {
	search
	smallest *Scenario // the smallest failing scenario so far
	fails    func([]*Scenario) ([]bool, error)
}

// role is the part that a line has in a scenario.
type role int

const (
	roleOther    role = iota
	roleFault         // it disturbs the cluster or a process
	roleRecovery      // it ends a fault
	roleCheck         // it expects what holds in any healthy cluster
	roleEffect        // it expects an effect of earlier lines
)

func (l line) expects() bool { return l.role == roleCheck || l.role == roleEffect }

// removable returns the indexes of the lines that may be removed. It excludes those without which a
// later expectation would fail for a trivial reason: recoveries, and the causes of an expected
// effect. A recovery goes when its fault does, and an expectation that holds can go itself.
func (k *scenarioShrinking) removable() []int {
	var all []int
	checked, effect := false, false
	for i, l := range slices.Backward(k.smallest.lines) {
		if l.expects() || !effect && !(checked && l.role == roleRecovery) {
			all = append(all, i)
		}
		checked, effect = checked || l.expects(), effect || l.role == roleEffect
	}
	return all // the last line first: those after the failure are the easiest to remove
}

// remove removes as many lines as possible.
func (k *scenarioShrinking) remove() (bool, error) {
	return k.minimize(func() int { return len(k.removable()) }, true, func(cuts []cut) (int, error) {
		var candidates []*Scenario
		for _, c := range cuts {
			steps := k.smallest.Steps()
			for _, i := range k.removable()[c.from:c.below] { // in descending order
				steps = slices.Delete(steps, i, i+1)
			}
			candidates = append(candidates, k.smallest.WithSteps(steps).withoutIdleRecoveries())
		}
		return k.first(candidates)
	})
}

// withoutIdleRecoveries removes the recoveries that follow no fault, such as a leading heal.
func (s *Scenario) withoutIdleRecoveries() *Scenario {
	var steps []Step
	faulted := false
	for _, l := range s.lines {
		if faulted = faulted || l.role == roleFault; faulted || l.role != roleRecovery {
			steps = append(steps, l.Step)
		}
	}
	return s.WithSteps(steps)
}

// lostRecovery reports whether an expectation has more brokers down than in a larger scenario. That
// happens if a recovery of several brokers is dropped because one of them no longer needs it.
func (s *Scenario) lostRecovery(larger *Scenario) bool {
	before := larger.downAtExpectations()
	for step, down := range s.downAtExpectations() { // any order: a disjunction
		if down > before[step] {
			return true
		}
	}
	return false
}

// downAtExpectations returns, by the text of each expectation, the number of brokers that are
// certain to be down or paused then.
func (s *Scenario) downAtExpectations() map[string]int {
	known, down := newOutline(s), map[string]int{}
	for _, l := range s.lines {
		scenario := *s
		_, _ = (&words{scenario: &scenario, outline: known, rest: splitWords(l.Action)}).action() // it is valid
		for _, facts := range known.brokers {                                                     // any order: a sum
			if l.expects() && !facts.allows(stateRunning|stateAbsent) {
				down[l.text]++
			}
		}
	}
	return down
}

// minShrunkDuration is the length below which faults and gaps are not shortened.
const minShrunkDuration = 100 * time.Millisecond

// halved returns about half of d, as a round number, or d itself if that would be too short.
func halved(d time.Duration) time.Duration {
	if d < 2*minShrunkDuration {
		return d
	}
	return (d / 2).Truncate(minShrunkDuration)
}

// shorten halves each fault's duration, and the gap before each step, as often as possible. It
// leaves a scenario with an expectation as it is, because that may need the time to come true.
func (k *scenarioShrinking) shorten() (less bool, err error) {
	if slices.ContainsFunc(k.smallest.lines, line.expects) {
		return false, nil
	}
	for i := 0; i < len(k.smallest.lines); i++ {
		for _, shorter := range []func(*Scenario, int) []Step{withShorterFault, withShorterGap} {
			for steps := shorter(k.smallest, i); steps != nil; steps = shorter(k.smallest, i) {
				taken, err := k.first([]*Scenario{k.smallest.WithSteps(steps)})
				if err != nil {
					return less, err
				}
				if taken < 0 {
					break
				}
				less = true
			}
		}
	}
	return less, nil
}

// withShorterFault returns the steps with the duration of one halved, or nil if it is short enough.
func withShorterFault(s *Scenario, i int) []Step {
	lasts := s.lines[i].For
	if halved(lasts) == lasts {
		return nil
	}
	steps, kept := s.Steps(), strings.Fields(s.lines[i].Action)
	for !strings.EqualFold(kept[len(kept)-1], "for") {
		kept = kept[:len(kept)-1]
	}
	steps[i].Action = strings.Join(append(kept, halved(lasts).String()), " ")
	return steps
}

// withShorterGap returns the steps with the gap before one halved, or nil if it is short enough.
func withShorterGap(s *Scenario, i int) []Step {
	steps, gap := s.Steps(), s.lines[i].At
	if i > 0 {
		gap -= steps[i-1].At
	}
	if halved(gap) == gap {
		return nil
	}
	for j := range steps[i:] {
		steps[i+j].At -= gap - halved(gap)
	}
	return steps
}

// first runs candidates, adopts the first that still fails, and returns its index, or -1.
func (k *scenarioShrinking) first(candidates []*Scenario) (int, error) {
	taken, err := k.try(len(candidates), func(count int) (int, error) {
		for _, c := range candidates[:count] {
			if len(c.lines) == 0 && !c.hosted { // such a file would be invalid
				c.lines = c.WithSteps([]Step{{Action: "heal"}}).lines
			}
		}
		failed, err := k.fails(candidates[:count])
		for i, c := range candidates[:min(count, len(failed))] {
			if failed[i] && c.String() != k.smallest.String() && !c.lostRecovery(k.smallest) {
				return i, err
			}
		}
		return -1, err
	})
	if taken >= 0 {
		k.smallest = candidates[taken]
	}
	return taken, err
}
