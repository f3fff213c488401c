package replica

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
)

// commitHint names an entry that the sender of a message knows to be committed. From feature level
// 20 on, vote requests and their rejections carry one. The zero value is no hint.
//
// A replica acts on a configuration change only once it knows that the change is committed, and in
// Raft only a leader tells it. That can deadlock. Suppose that replica 4 replaces replica 3, and
// only leader 1 has applied the joint change. Replica 2 is elected, sends its first entry to 4 alone,
// and is lost. Now 1 needs the vote of 4, whose log is newer, and 4 still counts itself a learner.
//
// A hint is safe to follow if the recipient has that entry, because two logs that share an entry
// share all earlier ones.
type commitHint struct {
	index id.Index
	term  id.Term
}

// electionTerm returns the term that the sender of a vote request or a rejection was in. It reports
// false for other messages, which carry no hint.
func (m Message) electionTerm() (id.Term, bool) {
	switch m.raft.GetType() {
	case pb.MsgPreVote:
		return max(m.Term(), 1) - 1, true
	case pb.MsgVote:
		return m.Term(), true
	case pb.MsgPreVoteResp, pb.MsgVoteResp:
		return m.Term(), m.raft.GetReject()
	}
	return 0, false
}

// hintFor returns the hint for an outgoing message. A message that has waited for a write since an
// earlier term gets none, because the entry may have been committed after that term.
func (r *replicaState) hintFor(m Message) commitHint {
	if term, ok := m.electionTerm(); !ok || term != r.term || !r.integrity() {
		return commitHint{}
	}
	return commitHint{r.applied.index, r.applied.term}
}

// followHint commits the configuration changes that a message's hint covers. A replica that hears
// from a leader leaves that to the leader.
func (r *Replica) followHint(m Message) {
	change := min(m.hint.index, r.log.changed)
	if change <= r.applied.index || r.role == partitions.RoleLeader || r.leader != 0 && r.peers.silentTicks < partitions.ElectionTicks {
		return
	}
	if term, err := r.log.term(m.hint.index); err == nil && term == m.hint.term {
		r.commitWithoutLeader(change, m)
	}
}

// commitWithoutLeader commits the log through an index that the sender of m has committed.
//
// Raft takes a commit index only in a leader's message, so this heartbeat names no leader. It has
// the sender's term, because a leader of an earlier one may lack the entries.
func (r *Replica) commitWithoutLeader(index id.Index, m Message) {
	term, _ := m.electionTerm()
	heartbeat := &pb.Message{
		Type: pb.MsgHeartbeat.Enum(), Term: new(uint64(max(term, r.term))), Commit: new(uint64(index)),
	}
	_ = r.step(func() error { return r.node.Step(heartbeat) }) // only responses can fail
}
