package appcheck

import (
	"fmt"
	"slices"

	"troupe/partitions/id"
)

// quitter returns a running service that has left the group and reads the partition for no other, or nil.
func (p *progress) quitter() *Process {
	for _, reader := range p.group.users {
		continues := func(other *progress) bool {
			return slices.Contains(other.readers, reader) && !reader.groups[other.group].happened()
		}
		if reader.Service && reader.running() && !slices.ContainsFunc(p.log.progress, continues) {
			return reader
		}
	}
	return nil
}

// stalledReaders returns an anomaly for each running service that reports work on a partition outside any group,
// and has not fetched up to the goal.
func (c *Checker) stalledReaders(l *ledger) (found []anomaly) {
	for _, p := range l.checked {
		reader := p.reporter
		if reader != nil && reader.crashed {
			reader = c.newest(reader.name)
		}
		if reader == nil || !reader.Service || !reader.running() || len(reader.groups) > 0 || !p.log.refresh() {
			continue
		}
		// Services may hand partitions to each other by their own means, and a new instance may start at the end.
		var next id.Offset
		if reader != p.reporter {
			next = reader.position(p.log).listed
		}
		for _, other := range c.processes {
			if other.Service && len(other.groups) == 0 {
				next = max(next, other.position(p.log).fetchedTo())
			}
		}
		for offset := range p.log.required(next, min(p.log.goal, p.log.stable())) {
			found = append(found, anomaly{
				kind: ConsumerGaveUp, severity: broken, at: c.config.Now(), log: p.log, offset: offset,
				message: func() string {
					return fmt.Sprintf("%s was never fetched: %s processed earlier records, and is still running",
						p.log.describe(offset), reader.name)
				},
			})
			break
		}
	}
	return found
}

// newest returns the last instance of a program.
func (c *Checker) newest(name string) (last *Process) {
	for _, p := range c.processes {
		if p.name == name {
			last = p
		}
	}
	return last
}
