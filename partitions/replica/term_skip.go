package replica

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// skippedTerms is twice the assumed limit on a partition's elections since a copy of a disk was made.
// Kafka's leader epochs have room for 32,767 such skips.
const skippedTerms = 1 << 16

// termSkip makes a replica on an older copy of its disk skip the terms that it may have forgotten,
// before it takes part in an election.
//
// A majority that lacks committed entries includes such a replica, so what it commits has a higher term
// than the abandoned history. A log of that history could otherwise look more recent to a voter that
// has not learned of the commit yet, and replace acknowledged records.
//
// The skip waits for an election, because it would depose a leader that still has every entry.
type termSkip struct {
	*replicaState
	pending bool    // until the replica has applied an entry of a current leader
	from    id.Term // of the last entry when the log was opened
}

// before returns a message that Raft must get before m, or nil. leader is the known one, or 0.
func (s *termSkip) before(m Message, leader id.Replica) *pb.Message {
	s.pending = s.pending && (leader == 0 || s.applied.term != s.term)
	kind := m.raft.GetType()
	elects := kind == pb.MsgPreVote || kind == pb.MsgVote || kind == pb.MsgPreVoteResp && !m.raft.GetReject()
	if !s.pending || !elects || max(s.term, m.Term()) >= s.from+skippedTerms/2 {
		return nil
	}
	// A follower takes only the term from an acknowledgement.
	self := uint64(s.options.Replica)
	return (&messageFields{kind: pb.MsgAppResp, from: self, to: self, term: uint64(s.from + skippedTerms)}).link()
}

// announceTermSkip proposes the batch of Options.AfterTermSkip, if terms were skipped since the last
// record. The replica must be a ready leader.
func (r *Replica) announceTermSkip(now partitions.Moment) error {
	if r.term < skippedTerms/2 || r.leading.appended || r.term < r.lastRecordTerm()+skippedTerms/2 {
		return nil
	}
	p := partitions.Produce{Batch: r.options.AfterTermSkip(), Acks: partitions.AcksNone, ExpectEnd: partitions.NoExpectation}
	if p.Batch == nil {
		return nil
	}
	h, err := r.admit(p)
	if err != nil {
		return err
	}
	return r.propose(p, h, now)
}

// lastRecordTerm returns the term of the last applied batch, or 0 if that cannot be read. Later entries,
// such as a change of the configuration, may be from after a skip that nothing has announced yet.
func (r *Replica) lastRecordTerm() id.Term {
	if r.applied.next <= r.applied.logStart {
		return 0
	}
	batches, err := r.log.disk.ReadBatches(r.applied.next-1, r.applied.next, 1)
	if err != nil || len(batches) == 0 {
		return 0
	}
	h, err := batch.ParseHeader(batches[0])
	if err != nil {
		return 0
	}
	return id.Term(h.Term)
}
