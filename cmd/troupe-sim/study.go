package main

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"troupe/simulation"
)

// studyFailOver is the name of the only study.
const studyFailOver = "failover"

// runStudy runs a study over many seeds for each way in which a leader can go down, and checks the
// results against their limits.
func (f *flags) runStudy(p printer) error {
	missed := 0
	slowest := &simulation.FailOver{Delay: -1}
	draw := func(r *simulation.FailOver) error {
		return f.drawTimeline(p, job{Config: simulation.Config{Seed: r.Seed, Nodes: f.nodes}, Study: f.study, Ending: r.Ending})
	}
	for _, ending := range simulation.Endings() {
		first := job{Config: simulation.Config{Seed: f.seed, Nodes: f.nodes}, Study: f.study, Ending: ending}
		var all []*simulation.FailOver
		err := f.each(first, f.seeds, func(r *result) bool {
			all = append(all, r.FailOver)
			if r.FailOver.Delay > slowest.Delay {
				slowest = r.FailOver
			}
			if p.json {
				p.encode(r.FailOver)
			}
			return r.FailOver.Violation == nil
		})
		if err != nil {
			return err
		}
		if last := all[len(all)-1]; last.Violation != nil {
			return errors.Join(fmt.Errorf("seed %d, leader failure mode %v: %w", last.Seed, ending, last.Violation), draw(last))
		}
		if !p.distribution(ending, all) {
			missed++
		}
	}
	if err := draw(slowest); err != nil {
		return err
	}
	if missed > 0 {
		return fmt.Errorf("failover times exceed their limits for %d of %d leader failure modes",
			missed, len(simulation.Endings()))
	}
	return nil
}

// distribution prints how long writes were unavailable, and reports whether that is within the
// limits.
func (p printer) distribution(ending simulation.Ending, all []*simulation.FailOver) bool {
	all = slices.Clone(all)
	slices.SortFunc(all, func(a, b *simulation.FailOver) int { return int(a.Delay - b.Delay) })
	bar, last := ending.Bar(), all[len(all)-1]
	median, p99 := all[(len(all)-1)/2].Delay, all[(len(all)*99-1)/100].Delay
	if !p.json {
		p.line(ending.String(), "%d runs: median %v (limit %v), p99 %v (limit %v), max %v (limit %v); the slowest "+
			"run had seed %d",
			len(all),
			rounded(median), bar.Median, rounded(p99), bar.P99, rounded(last.Delay), bar.Most, last.Seed)
	}
	return median <= bar.Median && p99 <= bar.P99 && last.Delay <= bar.Most
}

func rounded(d time.Duration) time.Duration { return d.Round(time.Millisecond) }
