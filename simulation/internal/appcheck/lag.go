package appcheck

import (
	"fmt"
	"slices"
	"time"

	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// rejoinTime is how long a process that has left a group is expected to join it again.
const rejoinTime = 10 * time.Second

// lag is the records of a partition that a group has yet to consume.
type lag struct {
	progress *progress
	first    id.Offset
	count    int
}

// setGoal fixes what the groups must consume, so that a producer that never stops cannot keep them
// behind.
func (c *Checker) setGoal() {
	if c.goal.happened() {
		return
	}
	c.goal = c.now()
	for _, log := range c.logs {
		log.goal = log.end
	}
}

// active reports whether a process is still expected to consume for the group.
func (g *group) active() bool {
	return slices.ContainsFunc(g.users, func(p *Process) bool {
		if left := p.groups[g]; p.running() {
			return !left.happened() || p.checker.config.Now()-left.at < rejoinTime
		}
		// A later instance may use a new group, as a program does that must see every record.
		return p.restarts && (g.joined || g.queue != 0) && p.awaitsSuccessor()
	})
}

// subscribed returns the progress in each partition that a group should consume.
func (c *Checker) subscribed(g *group) (all []*progress) {
	state := c.coordinators[groups.PartitionOf(g.name).Number].Group(g.name)
	if g.queue != 0 || state == nil || len(state.Members) == 0 {
		for _, p := range g.progress {
			// A consumer that assigns its own partitions may choose others after a restart.
			if g.joined && len(p.readers) > 0 || slices.ContainsFunc(p.readers, (*Process).running) {
				all = append(all, p)
			}
		}
		return all
	}
	members := *state
	members.Commits = nil // they can be for a topic that it no longer reads
	for _, topic := range members.TopicsRead(c.catalog) {
		for number := range c.catalog.Topics.At(topic).Partitions {
			all = append(all, g.in(c.log(id.Partition{Topic: topic, Number: int32(number)})))
		}
	}
	return all
}

// lags returns the partitions in which a group has not reached the goal.
func (c *Checker) lags(l *ledger) (lags []lag) {
	for _, g := range c.groups {
		for _, p := range c.subscribed(g) {
			if !p.log.refresh() {
				continue // the topic was deleted
			}
			start, consumed := c.consumed(p, l)
			behind := lag{progress: p}
			for offset := range p.log.required(start, min(p.log.goal, p.log.stable())) {
				if consumed(offset) {
					continue
				}
				if behind.count++; behind.count == 1 {
					behind.first = offset
				}
			}
			if behind.count > 0 {
				lags = append(lags, behind)
			}
		}
	}
	return lags
}

// consumed returns an offset below which a group needs no record, and a function that reports
// whether it has consumed a later one.
func (c *Checker) consumed(p *progress, l *ledger) (start id.Offset, consumed func(id.Offset) bool) {
	processed := func(offset id.Offset) bool {
		return slices.ContainsFunc(l.works[p][offset], func(w *work) bool { return w.effective(p.group) })
	}
	if p.group.queue != 0 {
		if !p.started {
			return p.log.end, processed
		}
		finished := p.finished()
		return p.start, func(offset id.Offset) bool { return finished[offset] || processed(offset) }
	}
	start = p.origin(c.now())
	for _, k := range p.commits {
		start = max(start, k.next)
	}
	switch {
	case p.group.commits:
		return start, processed
	case l.complete(p):
		return start, func(offset id.Offset) bool { return len(l.works[p][offset]) > 0 }
	}
	// The group keeps its offsets elsewhere, so fetches are the only evidence.
	return start, func(offset id.Offset) bool {
		return slices.ContainsFunc(p.readers, func(r *Process) bool { return r.position(p.log).reach() > offset })
	}
}

func (c *Checker) checkLag(r *report, l *ledger) {
	now := c.now()
	for _, behind := range c.lags(l) {
		p := behind.progress
		a := anomaly{kind: NeverCaughtUp, at: now.at, group: p.group.name, log: p.log, offset: behind.first}
		if p.group.active() {
			a.severity = broken
		} else if p.quitter() != nil {
			a.kind, a.severity = ConsumerGaveUp, broken
		}
		a.message = func() string {
			return fmt.Sprintf("%s was not consumed by %v at %v, with a lag of %d: %s",
				p.log.describe(behind.first), p.group, now, behind.count, p.status())
		}
		r.add(a)
	}
	for _, a := range c.stalledReaders(l) {
		r.add(a)
	}
}

// status describes the consumer that is responsible for a partition.
func (p *progress) status() string {
	owner, quitter := p.owner(), p.quitter()
	switch {
	case !p.group.active() && quitter != nil:
		return fmt.Sprintf("%s left at %v, and is still running", quitter.name, quitter.groups[p.group])
	case !p.group.active():
		return "all its consumers have left or exited"
	case owner != nil && len(p.commits) > 0:
		last := p.commits[len(p.commits)-1]
		return fmt.Sprintf("%s was assigned the partition at %v%s, and the committed offset is %d",
			owner.process.name, owner.assigned, owner.process.fate(), last.next)
	case owner != nil:
		return fmt.Sprintf("%s was assigned the partition at %v%s, and no offset is committed",
			owner.process.name, owner.assigned, owner.process.fate())
	case p.group.joined:
		return "the partition is assigned to no member"
	}
	return fmt.Sprintf("%s was the last to start reading the partition", p.readers[len(p.readers)-1].name)
}
