package simulation

import (
	"fmt"
	"slices"
	"time"

	"troupe/simulation/internal/fault"
)

// Shrunk is the result of shrinking a failed run. Whole is the original run, and Least the smallest
// one found that violates the same invariant.
type Shrunk struct {
	Whole *Report
	Least *Report
	Runs  int  // the number of runs that the search made
	Spent bool // the limit on runs was reached, so a smaller run may exist
	// Strikes are the remaining faults, in time order.
	Strikes []Strike
}

// Shrink searches for a minimal run that violates the same invariant, by delta debugging. It first
// cuts off the time after the violation. It then disables faults and operations, many at a time at
// first, and keeps each reduction that still fails. It makes at most maxRuns runs, width at a time
// by calling run, and repeats the final one in this process. The result does not depend on width.
func Shrink(r *Report, maxRuns, width int, run func([]Config) ([]*Report, error)) (*Shrunk, error) {
	s := &shrinking{search{maxRuns: maxRuns, width: width}, r, run}
	for changed := true; changed && !s.spent(); {
		before := s.runs
		changed = false
		for _, step := range []func() (bool, error){
			s.shorten,
			func() (bool, error) { return s.reduce(byName(faultsOf), true) },
			func() (bool, error) { return s.reduce(byName(operationsOf), true) },
			func() (bool, error) { return s.reduce(oneByOne(faultsOf), false) },
			func() (bool, error) { return s.reduce(oneByOne(operationsOf), false) },
		} {
			less, err := step()
			if err != nil {
				return nil, err
			}
			changed = changed || less
		}
		changed = changed && s.runs > before
	}
	smallest := Run(configOf(s.smallest))
	if smallest.Hash != s.smallest.Hash {
		return nil, fmt.Errorf("seed %d is not deterministic: one run had hash %s and the next had %s; replay: %s",
			r.Seed, s.smallest.Hash, smallest.Hash, smallest.Replay())
	}
	return &Shrunk{Whole: r, Least: smallest, Runs: s.runs, Spent: s.spent(), Strikes: smallest.strikes}, nil
}

// shrinking is the state of that search.
type shrinking struct {
	search
	smallest *Report // the smallest failing run so far
	run      func([]Config) ([]*Report, error)
}

// aspect gives access to either the faults or the operations of a report and a choice.
type aspect struct {
	parts  func(*Report) fault.Selection
	choose func(*fault.Choice, fault.Selection)
}

var (
	faultsOf     = aspect{func(r *Report) fault.Selection { return r.Struck }, func(c *fault.Choice, s fault.Selection) { c.Only = s }}
	operationsOf = aspect{func(r *Report) fault.Selection { return r.Done }, func(c *fault.Choice, s fault.Selection) { c.Operations = s }}
)

// division groups the parts of a run into units that are disabled together.
type division struct {
	aspect
	units func(*Report) [][]fault.Part
}

// byName makes a unit of each kind of fault, or each client.
func byName(a aspect) division {
	return division{a, func(r *Report) [][]fault.Part {
		var units [][]fault.Part
		for p := range fault.Parts(a.parts(r)) {
			if last := len(units) - 1; last >= 0 && units[last][0].Name == p.Name {
				units[last] = append(units[last], p)
			} else {
				units = append(units, []fault.Part{p})
			}
		}
		return units
	}}
}

// oneByOne makes a unit of each part.
func oneByOne(a aspect) division {
	return division{a, func(r *Report) [][]fault.Part {
		var units [][]fault.Part
		for p := range fault.Parts(a.parts(r)) {
			units = append(units, []fault.Part{p})
		}
		return units
	}}
}

// without returns the config of a run without the units in [from, below).
func (d division) without(r *Report, units [][]fault.Part, from, below int) Config {
	rest := fault.Selection{}
	for i, unit := range units {
		for _, p := range unit {
			if i < from || i >= below {
				p.AddTo(rest)
			}
		}
	}
	c := configOf(r)
	d.choose(&c.Choice, rest)
	return c
}

// shorten cuts off the time after the violation. If that came after the load, it halves the load
// repeatedly.
func (s *shrinking) shorten() (less bool, err error) {
	for {
		c := configOf(s.smallest)
		switch end := s.smallest.Simulated - s.smallest.Loaded; {
		case s.smallest.Loaded == 0: // it failed before the load
			c.Length = time.Millisecond
		case end < c.Length:
			c.Length = end.Truncate(time.Millisecond) + time.Millisecond
		default:
			c.Length = (c.Length / 2).Truncate(time.Millisecond)
		}
		if c.Length <= 0 || c.Length >= s.smallest.Length {
			return less, nil
		}
		taken, err := s.first([]Config{c})
		if taken < 0 || err != nil {
			return less, err
		}
		less = true
	}
}

// reduce disables as many units as possible. If whole is set, it first tries all at once.
func (s *shrinking) reduce(d division, whole bool) (bool, error) {
	return s.minimize(func() int { return len(d.units(s.smallest)) }, whole, func(cuts []cut) (int, error) {
		units := d.units(s.smallest)
		var candidates []Config
		for _, c := range cuts {
			candidates = append(candidates, d.without(s.smallest, units, c.from, c.below))
		}
		return s.first(candidates)
	})
}

// first runs candidates, adopts the first that violates the same invariant, and returns its index,
// or -1.
func (s *shrinking) first(candidates []Config) (int, error) {
	var reports []*Report
	taken, err := s.try(len(candidates), func(count int) (_ int, err error) {
		if reports, err = s.run(candidates[:count]); err != nil {
			return -1, err
		}
		return slices.IndexFunc(reports, func(r *Report) bool {
			return r.Violation != nil && r.Violation.Invariant == s.smallest.Violation.Invariant
		}), nil
	})
	if taken < 0 {
		return -1, err
	}
	s.smallest = reports[taken]
	// Selecting only what actually happened gives the same run.
	s.smallest.Choice.Only, s.smallest.Choice.Operations = s.smallest.Struck, s.smallest.Done
	return taken, nil
}
