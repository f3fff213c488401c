package simulation

import (
	"fmt"
	"slices"
	"time"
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
	s := &shrinking{smallest: r, maxRuns: maxRuns, width: width, run: run}
	for changed := true; changed && s.runs < s.maxRuns; {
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
	return &Shrunk{Whole: r, Least: smallest, Runs: s.runs, Spent: s.runs >= s.maxRuns, Strikes: smallest.strikes}, nil
}

// shrinking is the state of that search.
type shrinking struct {
	smallest *Report // the smallest failing run so far
	runs     int     // never above maxRuns
	maxRuns  int
	width    int
	run      func([]Config) ([]*Report, error)
}

// part is one fault or client operation that can be disabled.
type part struct {
	name   string
	number int
}

func configOf(r *Report) Config {
	return Config{
		Seed: r.Seed, Length: r.Length, Nodes: r.Options.Nodes, RealDisk: r.RealDisk, Choice: r.Choice,
		Compaction: r.Compaction, Transactions: r.Transactions, Queues: r.Queues,
	}
}

// aspect gives access to either the faults or the operations of a report and a choice.
type aspect struct {
	parts  func(*Report) Selection
	choose func(*Choice, Selection)
}

var (
	faultsOf     = aspect{func(r *Report) Selection { return r.Struck }, func(c *Choice, s Selection) { c.Only = s }}
	operationsOf = aspect{func(r *Report) Selection { return r.Done }, func(c *Choice, s Selection) { c.Operations = s }}
)

// division groups the parts of a run into units that are disabled together.
type division struct {
	aspect
	units func(*Report) [][]part
}

// byName makes a unit of each kind of fault, or each client.
func byName(a aspect) division {
	return division{a, func(r *Report) [][]part {
		var units [][]part
		for p := range a.parts(r).all() {
			if last := len(units) - 1; last >= 0 && units[last][0].name == p.name {
				units[last] = append(units[last], p)
			} else {
				units = append(units, []part{p})
			}
		}
		return units
	}}
}

// oneByOne makes a unit of each part.
func oneByOne(a aspect) division {
	return division{a, func(r *Report) [][]part {
		var units [][]part
		for p := range a.parts(r).all() {
			units = append(units, []part{p})
		}
		return units
	}}
}

// without returns the config of a run without the units in [from, below).
func (d division) without(r *Report, units [][]part, from, below int) Config {
	rest := Selection{}
	for i, unit := range units {
		for _, p := range unit {
			if i < from || i >= below {
				rest.add(p.name, p.number)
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

// reduce disables units: each half, then each quarter, and so on down to single units. If whole is
// set, it first tries all at once.
func (s *shrinking) reduce(d division, whole bool) (less bool, err error) {
	units := d.units(s.smallest)
	size := (len(units) + 1) / 2
	if whole {
		size = len(units)
	}
	for ; len(units) > 0; size = (size + 1) / 2 {
		for at := 0; at < len(units) && s.runs < s.maxRuns; {
			var candidates []Config
			for from := at; from < len(units) && len(candidates) < s.width; from += size {
				candidates = append(candidates, d.without(s.smallest, units, from, from+size))
			}
			taken, err := s.first(candidates)
			if err != nil {
				return less, err
			}
			if taken < 0 {
				at += len(candidates) * size
				continue
			}
			less = true
			units = d.units(s.smallest)
			at += taken * size // the following units have moved here
		}
		if size <= 1 || s.runs >= s.maxRuns {
			break
		}
	}
	return less, nil
}

// first runs candidates, adopts the first that violates the same invariant, and returns its index,
// or -1. Later candidates do not count as runs.
func (s *shrinking) first(candidates []Config) (int, error) {
	candidates = candidates[:min(len(candidates), s.maxRuns-s.runs)]
	if len(candidates) == 0 {
		return -1, nil
	}
	reports, err := s.run(candidates)
	if err != nil {
		return -1, err
	}
	taken := slices.IndexFunc(reports, func(r *Report) bool {
		return r.Violation != nil && r.Violation.Invariant == s.smallest.Violation.Invariant
	})
	if taken < 0 {
		s.runs += len(candidates)
		return -1, nil
	}
	s.runs += taken + 1
	s.smallest = reports[taken]
	// Selecting only what actually happened gives the same run.
	s.smallest.Choice.Only, s.smallest.Choice.Operations = s.smallest.Struck, s.smallest.Done
	return taken, nil
}
