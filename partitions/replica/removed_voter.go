package replica

import (
	"google.golang.org/protobuf/proto"

	"troupe/partitions/id"
)

// voteAfterRemoval adjusts a vote request before Raft sees it. A replica that is no longer a voter
// in its applied configuration treats a candidate as up to date if the candidate's last entry is in
// this log, at or after the applied index. Raft's other rules still apply: one durable vote per
// term.
//
// Without this, Raft can deadlock. Suppose that the voters change from 1, 2 and 3 to 1 alone.
// Replicas 2 and 3 have applied the end of that change, and hold one more entry from leader 1.
// Replica 1 loses power before that entry, or its knowledge that the change is complete, is
// durable. After the restart it requests votes from 2 and 3. They reject it because their logs are
// longer, and they may not campaign themselves.
//
// The rule is safe. Voters leave only through joint changes (see reconfigure). The change that
// removed this replica is applied here, so it is committed. The candidate has it too, because two
// logs that share an entry share all earlier ones. A log with the end of a joint change proves that
// its beginning is committed (see committed), so the candidate also needs a majority of the new
// voters. So does any leader that commits an entry after the change. These two majorities share a
// voter that compares whole logs, so the votes of removed voters decide nothing. The argument
// requires that this log has no unapplied change, which could make the replica a voter again.
func (r *Replica) voteAfterRemoval(m Message) Message {
	if k := m.Kind(); k != KindVote && k != KindPreVote {
		return m
	}
	candidateLast := id.Index(m.raft.GetIndex())
	term, err := r.log.term(candidateLast)
	shared := err == nil && term == id.Term(m.raft.GetLogTerm()) && candidateLast >= r.applied.index && candidateLast < r.log.last
	if !shared || r.applied.configuration.Votes(r.options.Replica) || r.log.changed > r.applied.index {
		return m
	}
	last, _ := r.log.term(r.log.last)
	adjusted := proto.CloneOf(m.raft)
	adjusted.Index, adjusted.LogTerm = new(uint64(r.log.last)), new(uint64(last))
	m.raft = adjusted
	return m
}
