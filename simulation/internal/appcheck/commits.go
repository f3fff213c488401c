package appcheck

import (
	"errors"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/simulation/timeline"
)

// offsets is the history of a consumer group's committed offset in a partition.
type offsets struct {
	requests []*commit
	// commits are the changes of the stored offset, in order.
	commits []*commit
	stored  groups.Commit // zero while there is none
}

// A commit is a request to store an offset, or to accept records of a queue.
type commit struct {
	process *Process // nil if the broker has removed the offset
	// first is set only in a queue. next is negative if the offset is removed.
	first, next id.Offset
	// requested is when the broker received it, and applied when it took effect.
	requested, applied instant
	refused            bool
	// external is set if the process has not read the partition, as for a tool that resets offsets.
	external bool
	// reach is the highest offset that the group had a reason to commit.
	reach id.Offset

	transactional bool
	// works is the work in this partition that certainly belongs to the same transaction.
	works []*work
}

// commitRequest records a request to commit offsets, and returns a function that records its
// response. t is nil outside a transaction.
func (c *Checker) commitRequest(p *Process, q *groups.CommitOffsets, t *transaction) func(groups.Answer) {
	g := c.group(groupKey{name: q.Group})
	commits := make([]*commit, len(q.Offsets))
	for i, o := range q.Offsets {
		in := g.in(c.log(o.Partition))
		k := &commit{process: p, next: o.Offset, requested: c.now(), external: !p.reads(in.log), transactional: t != nil}
		if !k.external {
			g.commits, g.transactional = true, g.transactional || t != nil
			in.addReader(p)
			if _, known := p.groups[g]; !known {
				g.use(p)
			}
		}
		k.reach = in.stored.Offset
		for _, reader := range in.readers {
			k.reach = max(k.reach, reader.position(in.log).reach())
		}
		if t != nil {
			k.works = in.transactionWork(p, k)
		}
		commits[i], in.requests = k, append(in.requests, k)
	}
	return func(a groups.Answer) {
		committed, ok := a.(*groups.Committed)
		if !ok {
			return
		}
		for i, k := range commits {
			err := committed.Err
			if err == nil && i < len(committed.Errors) {
				err = committed.Errors[i]
			}
			if k.refused = refusal(err); err == nil && t != nil {
				t.wrote(nil, 0)
			}
		}
	}
}

// refusal reports whether a request that failed with err has certainly had no effect.
func refusal(err error) bool { return err != nil && !errors.Is(err, partitions.ErrOutcomeUnknown) }

// transactionWork returns the work of a process that a commit in its transaction covers. Work from
// an earlier tenure may belong to a transaction that was abandoned without a request.
func (p *progress) transactionWork(process *Process, k *commit) []*work {
	own, _ := p.tenuresAt(process, k.requested)
	var works []*work
	for _, w := range process.recent {
		if w.log == p.log && w.offset < k.next && (own == nil || own.assigned.before(w.done)) {
			works = append(works, w)
		}
	}
	return latestWork(works)
}

// applyGroupCommands applies a batch of the groups' topic, and records the offsets that it changes.
func (c *Checker) applyGroupCommands(partition id.Partition, base id.Offset, b []byte) {
	coordinator := c.coordinators[partition.Number]
	coordinator.Apply(base, b)
	for _, g := range c.groups {
		if g.queue != 0 || groups.PartitionOf(g.name) != partition {
			continue
		}
		state := coordinator.Group(g.name)
		for _, p := range g.progress {
			if stored, found := state.Commit(p.log.id); stored != p.stored {
				c.store(p, stored, found)
			}
		}
	}
}

// store records a change of a committed offset, and attributes it to the newest request that can
// have caused it.
func (c *Checker) store(p *progress, stored groups.Commit, found bool) {
	moved := len(p.commits) == 0 || stored.Offset != p.stored.Offset
	p.stored = stored
	k := commit{next: -1, external: true}
	if found {
		k.next = stored.Offset
		for _, request := range slices.Backward(p.requests) {
			if request.next == stored.Offset && !request.refused {
				k = *request
				break
			}
		}
	}
	k.applied = c.now()
	p.commits = append(p.commits, &k)
	for _, w := range k.works {
		w.offsetCommitted = true
	}
	if moved && k.process != nil && k.next >= 0 {
		c.record(k.process, p.log, timeline.Event{Kind: timeline.KindCommit, Group: p.group.name, Offset: int64(k.next)})
	}
}

// origin returns the offset below which a group has chosen not to read. Until the first commit, each
// member may start at the end of the partition, and so skip what an earlier one has fetched.
func (p *progress) origin(now instant) (origin id.Offset) {
	if len(p.commits) > 0 {
		now = p.commits[0].applied
	}
	for _, reader := range p.readers {
		origin = max(origin, reader.position(p.log).start(now))
	}
	return origin
}

// passed calls f with each commit that makes records count as consumed, and with their range.
func (p *progress) passed(now instant, f func(k *commit, first, next id.Offset)) {
	if p.group.queue != 0 {
		for _, k := range p.accepts {
			if !k.refused {
				f(k, k.first, k.next)
			}
		}
		return
	}
	highest, removed := p.origin(now), false
	for _, k := range p.commits {
		if k.next > highest && !k.external && !removed {
			f(k, highest, k.next)
		}
		highest, removed = max(highest, k.next), k.next < 0
	}
}

// checkCommits finds the commits that are wrong whatever was processed.
func (c *Checker) checkCommits(r *report, p *progress) {
	var previous *commit
	for _, k := range p.commits {
		a := anomaly{at: k.applied.at, group: p.group.name, log: p.log}
		switch {
		case k.external || k.next < 0:
		case k.next > k.reach:
			a.kind, a.severity, a.offset = CommitBeyondFetched, broken, k.reach
			a.message = func() string {
				return fmt.Sprintf("%s was skipped: %s, but no member had fetched it",
					p.log.describe(k.reach), k.describe(p))
			}
			r.add(a)
		case previous != nil && k.next < previous.next:
			// Clients commit stale offsets after a rebalance. That only causes a redelivery.
			a.kind, a.offset = CommitWentBack, k.next
			if k.transactional && p.repeats(k.next, previous.next) {
				a.severity = duplicates
			}
			a.message = func() string {
				return fmt.Sprintf("%s can be delivered again: %s, after offset %d was committed at %v",
					p.log.describe(k.next), k.describe(p), previous.next, previous.applied)
			}
			r.add(a)
		}
		previous = k
	}
}

// repeats reports whether a range has a record for consumers, rather than only control records.
func (p *progress) repeats(first, next id.Offset) bool {
	for range p.log.required(first, next) {
		return true
	}
	return false
}

// describe returns a clause such as `billing committed offset 20 for group "billing" at 1.000s`.
func (k *commit) describe(p *progress) string {
	switch {
	case p.group.queue != 0:
		return fmt.Sprintf("%s accepted it in %v at %v", k.process.name, p.group, k.applied)
	case k.transactional:
		return fmt.Sprintf("%s committed offset %d for %v in a transaction at %v", k.process.name, k.next, p.group, k.applied)
	}
	return fmt.Sprintf("%s committed offset %d for %v at %v", k.process.name, k.next, p.group, k.applied)
}
