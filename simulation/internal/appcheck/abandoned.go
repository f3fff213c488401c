package appcheck

import (
	"fmt"
	"slices"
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
		if reader == nil || !reader.Service || !reader.running() || len(reader.groups) > 0 || !p.log.refresh() {
			continue
		}
		for offset := range p.log.required(reader.position(p.log).fetchedTo(), min(p.log.goal, p.log.stable())) {
			// Services may hand partitions to each other by their own means.
			if !slices.ContainsFunc(c.processes, func(other *Process) bool {
				return other.Service && len(other.groups) == 0 && other.position(p.log).fetched(offset)
			}) {
				found = append(found, anomaly{
					kind: ConsumerGaveUp, severity: broken, at: c.config.Now(), log: p.log, offset: offset,
					message: func() string {
						return fmt.Sprintf("%s was never fetched: %s processed earlier records, and is still running",
							p.log.describe(offset), reader.name)
					},
				})
			}
			break
		}
	}
	return found
}
