package replica

import (
	"sort"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
)

// learnPromotion commits the next configuration change if a vote request proves that it is committed.
// It covers the most likely cases of commitHint, and works at every feature level.
//
// Without this, Raft can deadlock. Suppose that a partition moves from replica 1 to replica 2, and both
// have applied the joint change. Replica 2 has an entry that leader 1 has not synced yet, and both lose
// power. Replica 2's commit index was not synced either, so it restarts as a learner. It rejects
// replica 1, whose log is shorter, and may not campaign itself.
//
// The rule is safe. The two logs share an entry at or after the first unapplied change.
// So the candidate has that change, and has applied all earlier ones (see committed). A candidate asks
// only the voters of its applied configuration, and this replica is none before that change. Therefore
// the candidate has applied the change, too.
func (r *Replica) learnPromotion(m Message) {
	if k := m.Kind(); k != KindVote && k != KindPreVote {
		return
	}
	if r.role != partitions.RoleLearner || r.applied.configuration.Votes(r.options.Replica) {
		return
	}
	shared := r.log.lastShared(r.applied.index, id.Index(m.raft.GetIndex()), id.Term(m.raft.GetLogTerm()))
	if shared == r.log.last {
		return // the candidate is up to date
	}
	if change := r.log.firstChange(r.applied.index+1, min(shared, r.log.changed)); change != 0 {
		r.commitWithoutLeader(change, m)
	}
}

// lastShared returns the last entry after an index that another log must have too, given that log's
// last index and term. It returns 0 if none is known. One leader wrote all entries of that term, and
// the other log is a prefix of that leader's.
func (l *raftLog) lastShared(after, last id.Index, lastTerm id.Term) id.Index {
	last = max(min(last, l.last), after)
	shared := after + id.Index(sort.Search(int(last-after), func(i int) bool {
		term, err := l.term(after + 1 + id.Index(i))
		return err != nil || term > lastTerm
	}))
	if term, err := l.term(shared); shared == after || err != nil || term != lastTerm {
		return 0
	}
	return shared
}

// firstChange returns the first configuration change from one index through another. It returns 0 if
// there is none, or the entries cannot be read.
func (l *raftLog) firstChange(from, through id.Index) id.Index {
	storage := raftStorage{log: l, applied: func() id.Index { return 0 }} // no catch-up quota applies
	for from <= through {
		entries, err := storage.Entries(uint64(from), uint64(through+1), 1<<20)
		if err != nil {
			return 0
		}
		for _, e := range entries {
			if e.GetType() != pb.EntryNormal {
				return id.Index(e.GetIndex())
			}
		}
		from += id.Index(len(entries))
	}
	return 0
}
