package appcheck

import (
	"fmt"
	"slices"
	"time"

	"troupe/partitions/id"
)

// lostAfter is how long after its commit a record that a running process has not processed counts
// as lost.
const lostAfter = 10 * time.Second

// prematureCommit is a record that was committed without having been processed.
type prematureCommit struct {
	offset id.Offset
	commit *commit
	// work is the first work on the record after the commit, or nil. aborted is the last before it.
	work, aborted *work
}

// unprocessed returns the records that a group committed before any work on them was reported. A
// report may be late by slack.
func (c *Checker) unprocessed(p *progress, l *ledger, slack time.Duration) (found []prematureCommit) {
	if !l.complete(p) {
		return nil
	}
	p.passed(c.now(), func(k *commit, first, next id.Offset) {
		// An application may report work only once its transaction has committed, or retry a
		// transaction with the results that it has. Then a missing report proves nothing.
		if k.transactional && !slices.ContainsFunc(k.works, func(w *work) bool { return w.offset >= first }) {
			return
		}
		for offset := range p.log.required(first, next) {
			// After its position was deleted, a consumer may continue at the end.
			if first < p.log.start && p.group.queue == 0 && !k.process.position(p.log).fetched(offset) {
				continue
			}
			u := prematureCommit{offset: offset, commit: k}
			for _, w := range l.works[p][offset] {
				if w.unsure && k.applied.before(w.done) { // the crash has exploited the early commit
					continue
				}
				if k.transactional && w.aborted && w.done.before(k.requested) {
					u.aborted = w
				} else if u.work == nil {
					u.work = w
				}
			}
			if u.work == nil || !k.transactional && k.applied.longBefore(u.work.done, slack) {
				found = append(found, u)
			}
		}
	})
	return found
}

// givenUp reports whether no more work can be expected on the records of a commit.
func (c *Checker) givenUp(k *commit) bool {
	return !k.process.running() || c.config.Now()-k.applied.at >= lostAfter
}

// checkCommittedWork finds records that were lost, or that a crash would have lost.
func (c *Checker) checkCommittedWork(r *report, p *progress, l *ledger) {
	c.checkUnsureWork(r, p, l)
	for _, u := range c.unprocessed(p, l, r.rules.Slack) {
		k := u.commit
		a := anomaly{severity: broken, at: k.applied.at, group: p.group.name, log: p.log, offset: u.offset}
		switch {
		case u.work != nil:
			a.kind, a.message = CommittedBeforeProcessed, func() string {
				return fmt.Sprintf("a crash would have lost %s: %s, but %s processed it only at %v",
					p.log.describe(u.offset), k.describe(p), u.work.process.name, u.work.done)
			}
		case u.aborted != nil:
			a.kind, a.message = Lost, func() string {
				return fmt.Sprintf("%s was processed only in an aborted transaction, by %s at %v: %s without "+
					"processing it again", p.log.describe(u.offset), u.aborted.process.name, u.aborted.done, k.describe(p))
			}
		case c.givenUp(k):
			a.kind, a.message = Lost, func() string {
				return fmt.Sprintf("%s was never processed: %s%s", p.log.describe(u.offset), k.describe(p), k.process.fate())
			}
		case !k.transactional && c.config.Now()-k.applied.at >= r.rules.Slack:
			a.kind, a.message = CommittedBeforeProcessed, func() string {
				return fmt.Sprintf("a crash would lose %s: %s, but has not processed it yet",
					p.log.describe(u.offset), k.describe(p))
			}
		default:
			continue
		}
		r.add(a)
	}
}

// checkUnsureWork notes committed records that were reported only by a process that was cut short.
func (c *Checker) checkUnsureWork(r *report, p *progress, l *ledger) {
	p.passed(c.now(), func(k *commit, first, next id.Offset) {
		for offset := range p.log.required(first, next) {
			works := l.works[p][offset]
			if len(works) == 0 || slices.ContainsFunc(works, func(w *work) bool { return !w.unsure || k.applied.before(w.done) }) {
				continue
			}
			r.add(anomaly{kind: Lost, at: works[0].done.at, group: p.group.name, log: p.log, offset: offset, message: func() string {
				return fmt.Sprintf("%s may be half processed: %s crashed between two effects, and it was not processed again",
					p.log.describe(offset), works[0].process.name)
			}})
		}
	})
}
