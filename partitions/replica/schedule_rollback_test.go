package replica_test

import (
	"errors"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// rollback returns some replicas to copies of their logs from different moments.
//
// Earlier records may then be lost, a term may have a second leader, and a replica may have applied
// entries that the others lack. But whatever is acknowledged from then on is on a majority of identical
// logs, and stays except as endIfDisplaced describes. Only a replica that has lost entries or diverged
// is quarantined.
func (s *schedule) rollback() {
	s.found(3)
	copies := make([]scheduled, len(s.replicas))
	s.episodes(func() {
		for i, r := range s.replicas {
			if copies[i].log == nil || s.oneIn(3) {
				copies[i].log, copies[i].stored = new(*r.log), r.stored
				copies[i].log.entries = slices.Clone(r.log.entries)
			}
		}
		s.trimOrTransfer()
	})
	s.rolledBack, s.network, s.committed, s.end = true, nil, nil, 0
	s.rivalry.readmitted = s.oneIn(2)
	s.now += partitions.TickMillis
	for i, r := range s.replicas {
		if r.restored = !s.oneIn(3); r.restored {
			r.log, r.stored = copies[i].log, copies[i].stored
		}
		s.restart(r)
		s.rivalry.oldTerm = max(s.rivalry.oldTerm, r.replica.Status().LastTerm)
	}
	s.episodes(s.trimOrTransfer)
	// Without two sound logs that agree, the operator has to choose one.
	s.await("there is a leader", func() bool { return s.leader() != nil || !s.majorityAgrees() })
	s.within(10, func() bool { return false })
	if s.majorityAgrees() {
		s.write()
		s.await("all voters catch up or are quarantined", s.level)
	}
}

func (s *schedule) majorityAgrees() bool {
	for i, a := range s.replicas {
		for _, b := range s.replicas[:i] {
			if !a.gone && !b.gone && (a.chain.startsWith(b.chain) || b.chain.startsWith(a.chain)) {
				return true
			}
		}
	}
	return false
}

// explainedByRollback reports whether a replica had reason to fail on the last message.
func (s *schedule) explainedByRollback(r *scheduled, err error) bool {
	if errors.Is(err, partitions.ErrDiverged) {
		return s.rolledBack && !r.sender.startsWith(r.chain)
	}
	return r.restored && errors.Is(err, partitions.ErrLostEntries)
}

// checkMajority checks a leader that acknowledges a write after a rollback.
func (s *schedule) checkMajority(leader *scheduled) {
	holders := 0
	for _, r := range s.replicas {
		if r.stored.startsWith(leader.chain[:leader.status.Applied+1]) {
			holders++
		}
	}
	if 2*holders <= len(s.replicas) {
		s.fail("replica %d acknowledges a write, but its log is on %d disks", leader.id, holders)
	}
	s.endIfDisplaced(leader)
	s.commit(leader)
	s.rivalry.newTerm = max(s.rivalry.newTerm, leader.status.Term)
}

// rivalry is what decides between the logs from before a rollback and those written since.
type rivalry struct {
	readmitted bool    // the copies know that they are copies and skip terms, so no loss is exempt
	oldTerm    id.Term // the highest of any entry that survived the rollback
	newTerm    id.Term // the highest in which a write was acknowledged since
	overruled  bool    // a candidate has won with the vote of a replica whose applied entries it visibly lacked
}

// visiblyLacks reports whether a replica can tell that its log does not start with c. Of trimmed entries,
// it knows only the terms.
func (r *scheduled) visiblyLacks(c chain) bool {
	if last := len(c) - 1; last+1 < int(r.status.First) {
		return uint32(r.chain[last]) != uint32(c[last])
	}
	return !r.chain.startsWith(c)
}

// endIfDisplaced ends the schedule if a leader lacks new records, and its election could not have shown
// that. They were written in a term that an old log had reached, and either the deciding voter did not know
// that they were committed, or the candidate had trimmed other entries of the same term there.
func (s *schedule) endIfDisplaced(leader *scheduled) {
	v := s.rivalry
	conflicts := !leader.chain.startsWith(s.committed) && !s.committed.startsWith(leader.chain)
	if s.rolledBack && !v.readmitted && conflicts && min(v.newTerm, leader.status.Term) <= v.oldTerm && !v.overruled {
		s.note("displaced", leader)
		panic(scheduleFailure(""))
	}
}
