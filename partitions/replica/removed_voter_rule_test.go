package replica

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Replica 2 has applied entry 80 of term 27, and holds 81 of term 28. What it compares a candidate's log with depends on
// whether it votes.
func TestVoteAfterRemoval(t *testing.T) {
	voter, left := partitions.Configuration{Voters: []id.Replica{1, 2, 3}}, partitions.Configuration{Voters: []id.Replica{1}}
	joint := partitions.Configuration{Voters: []id.Replica{1}, Outgoing: []id.Replica{1, 2, 3}}
	for _, c := range []struct {
		what          string
		configuration partitions.Configuration
		changed       id.Index
		kind          pb.MessageType
		index, term   uint64
		granted       bool
	}{
		{"a voter", voter, 80, pb.MsgVote, 80, 27, false},
		{"one that leaves", joint, 79, pb.MsgVote, 80, 27, false},
		{"one that has left", left, 80, pb.MsgVote, 80, 27, true},
		{"one that has left, asked whether it would", left, 80, pb.MsgPreVote, 80, 27, true},
		{"one that may be a voter again", left, 81, pb.MsgVote, 80, 27, false},
		{"a candidate that lacks what is applied", left, 80, pb.MsgVote, 79, 27, false},
		{"a candidate of an earlier term", left, 80, pb.MsgVote, 90, 26, false},
		{"a candidate with another entry where this log ends in what is applied", left, 80, pb.MsgVote, 80, 26, false},
		{"a candidate that lacks nothing", left, 80, pb.MsgVote, 81, 28, false},
		{"entries", left, 80, pb.MsgApp, 80, 27, false},
	} {
		r := &Replica{replicaState: replicaState{options: Options{Replica: 2}, log: &raftLog{
			first: 2, last: 81, base: partitions.TermStart{Index: 1, Term: 1}, terms: []partitions.TermStart{{Index: 2, Term: 27}, {Index: 81, Term: 28}}, changed: c.changed,
		}}}
		r.applied.index, r.applied.term, r.applied.configuration = 80, 27, c.configuration
		m := Message{From: 1, To: 2, raft: &pb.Message{Type: c.kind.Enum(), Index: &c.index, LogTerm: &c.term}}
		got := r.voteAfterRemoval(m)
		if granted := got.raft != m.raft; granted != c.granted {
			t.Errorf("%s: taken to lack nothing: %v", c.what, granted)
		}
		if m.raft.GetIndex() != c.index || c.granted && (got.raft.GetIndex() != 81 || got.raft.GetLogTerm() != 28) {
			t.Errorf("%s: the candidate's log is taken to end at entry %d of term %d", c.what, got.raft.GetIndex(), got.raft.GetLogTerm())
		}
	}
}

// A log tracks an index that no configuration change follows. After a truncation that index may be
// too high.
func TestChanged(t *testing.T) {
	entries := func(first uint64, types ...pb.EntryType) (all []*pb.Entry) {
		for i, kind := range types {
			all = append(all, &pb.Entry{Index: new(first + uint64(i)), Term: new(uint64(1)), Type: kind.Enum()})
		}
		return all
	}
	l := newRaftLog(nil, partitions.Recovered{First: 1}, 1<<20)
	for _, step := range []struct {
		what    string
		entries []*pb.Entry
		want    id.Index
	}{
		{"a change and an entry behind it", entries(1, pb.EntryConfChangeV2, pb.EntryNormal), 1},
		{"another change", entries(3, pb.EntryConfChangeV2), 3},
		{"another leader's entry in place of it", entries(3, pb.EntryNormal), 1},
		{"another leader's entries in place of all", entries(1, pb.EntryNormal, pb.EntryNormal), 0},
	} {
		l.append(step.entries)
		if l.changed != step.want {
			t.Errorf("%s: no change lies behind entry %d, it says %d", step.what, step.want, l.changed)
		}
	}
}
