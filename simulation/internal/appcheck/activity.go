package appcheck

import (
	"fmt"
	"slices"
	"time"

	"troupe/partitions/id"
)

// commitTime is longer than the default interval of automatic commits.
const commitTime = 6 * time.Second

// Totals counts the records of a run.
type Totals struct {
	Produced  int // in the logs, without open and aborted transactions
	Processed int // reports, including repeats
	Committed int // passed by a commit or accepted, once for each group or queue
}

// Plus returns the sum of two totals.
func (t Totals) Plus(u Totals) Totals {
	return Totals{t.Produced + u.Produced, t.Processed + u.Processed, t.Committed + u.Committed}
}

// Describe returns the counts as a phrase.
func (t Totals) Describe() string {
	return fmt.Sprintf("%d produced, %d processed, %d committed", t.Produced, t.Processed, t.Committed)
}

// Totals counts the records so far.
func (c *Checker) Totals() Totals {
	t := Totals{Processed: len(c.works)}
	for _, l := range c.logs {
		for range l.visible(0, l.end) {
			t.Produced++
		}
		for _, p := range l.progress {
			committed := map[id.Offset]bool{}
			p.passed(c.now(), func(_ *commit, first, next id.Offset) {
				for r := range l.visible(first, next) {
					committed[r.offset] = true
				}
			})
			t.Committed += len(committed)
		}
	}
	return t
}

// Affected records that the process has had an effect outside the cluster.
func (p *Process) Affected() { p.affected = true }

func (p *Process) receivedRecords() {
	if !p.received.happened() {
		p.received = p.checker.now()
	}
}

func (p *Process) usedRecords() bool { return p.received.happened() || p.producer.succeeded }

// hadTimeToCommit reports whether it received records, and no crash came before an automatic commit was due.
func (p *Process) hadTimeToCommit() bool {
	until := p.checker.now()
	if p.crashed {
		until = p.ended
	}
	return p.received.happened() && p.received.longBefore(until, commitTime)
}

// Idle reports whether the run has services, and none has written or received a record, or had an effect.
func (c *Checker) Idle() bool {
	return slices.ContainsFunc(c.processes, func(p *Process) bool { return p.Service }) &&
		!slices.ContainsFunc(c.processes, func(p *Process) bool { return p.Service && (p.usedRecords() || p.affected) })
}

// checkActivity notes what never happened, so that a pass is not misread.
func (c *Checker) checkActivity(r *report) {
	now, done := c.now(), map[string]bool{}
	for _, p := range c.processes {
		done[p.name] = done[p.name] || p.usedRecords()
	}
	for _, p := range c.processes {
		if p.Service && !done[p.name] {
			done[p.name] = true
			r.add(anomaly{kind: Idle, at: now.at, message: func() string { return p.name + " wrote and received no record" }})
		}
	}
	for _, o := range c.orders {
		if !o.used {
			r.add(anomaly{kind: Idle, message: func() string {
				return fmt.Sprintf("the order of topic %q was not checked, because it got no record with a value", o.topic)
			}})
		}
	}
	for _, g := range c.groups {
		overdue := func(p *progress) bool {
			reader, _ := p.firstRead()
			return reader != nil && slices.ContainsFunc(p.readers, (*Process).hadTimeToCommit)
		}
		if !g.commits && slices.ContainsFunc(g.progress, overdue) {
			r.add(anomaly{kind: NeverCommitted, at: now.at, group: g.name, message: func() string {
				return fmt.Sprintf("%v received records but never committed; unless it stores its offsets elsewhere, "+
					"every restart repeats or skips records", g)
			}})
		}
	}
}
