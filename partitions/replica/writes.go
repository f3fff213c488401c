package replica

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
)

// writes tracks the Writes that were submitted and are not durable yet, with the Raft responses
// that wait for them.
//
// Invariant: pending is ordered by sequence, and each sequence is in (persisted, submitted].
type writes struct {
	submitted, persisted uint64 // Write.Sequence
	pending              []pendingWrite
	state                partitions.HardState // the latest hard state from Raft
	// writtenCommit is the highest commit index that was submitted or withheld. It exceeds
	// state.Commit only as commitsAlone allows.
	writtenCommit id.Index
	// deferred is set if only the commit index has changed since the last write. Nothing waits for
	// that, so it is stored with the next write, or alone after commitDelayTicks.
	deferred      bool
	deferredTicks int
	// withheld has the empty entries of elections that were not written yet: see withhold. elected
	// is set if there is such an election.
	withheld []partitions.Entry
	elected  bool
	election uint64 // the sequence of the last write that carried a withheld election
	// voteTicks is how much longer a candidate waits for the voters' disks: see awaitsVotes.
	voteTicks int
}

type pendingWrite struct {
	sequence  uint64
	last      id.Index      // the last entry of the write, or 0
	elected   bool          // the write changes the term or vote
	responses []*pb.Message // for Raft itself, and for peers, which must learn nothing that a crash could undo
}

// store turns Raft's MsgStorageAppend into a Write.
func (r *Replica) store(m *pb.Message) {
	elected := m.Term != nil && r.noteState(m)
	w, p := partitions.Write{}, pendingWrite{responses: m.GetResponses(), elected: elected}
	if !raft.IsEmptySnap(m.GetSnapshot()) {
		w.Snapshot = r.install(m.GetSnapshot())
		if w.Snapshot == nil {
			return // the snapshot is unreadable, and the replica has failed
		}
	}
	if len(m.GetEntries()) > 0 {
		if id.Index(m.Entries[0].GetIndex()) <= r.log.last {
			r.buffers.abandon()
		}
		w.Entries = r.log.append(m.GetEntries())
		p.last = r.log.last
	}
	if !elected && w.Snapshot == nil && len(w.Entries) == 0 {
		r.respondAfterPending(p.responses)
		return
	}
	if w.Snapshot == nil && r.electsAlone() && !slices.ContainsFunc(w.Entries, func(e partitions.Entry) bool { return e.Type != partitions.EntryEmpty }) {
		r.withhold(w, p)
		return
	}
	r.submit(w, p)
}

// noteState records Raft's hard state, and reports whether the term or vote has changed, which must
// be made durable.
func (r *Replica) noteState(m *pb.Message) (elected bool) {
	state := partitions.HardState{Term: id.Term(m.GetTerm()), Vote: id.Replica(m.GetVote()), Commit: id.Index(m.GetCommit())}
	if state.Commit < r.writes.state.Commit {
		panic(&partitions.InvariantError{Invariant: "the commit index must not decrease", Got: state.Commit, Want: r.writes.state.Commit})
	}
	elected = state.Term != r.writes.state.Term || state.Vote != r.writes.state.Vote
	r.writes.state = state
	r.writes.deferred = r.writes.deferred || elected || state.Commit > r.writes.writtenCommit
	return elected
}

// electsAlone reports whether an election may be withheld: the replica is the only one that the
// partition ever had, its log adds no other, and no write is pending. Internal partitions are
// excluded, because their state machines may expose the term: group coordinators derive member IDs
// from it, which must be unique.
func (r *Replica) electsAlone() bool {
	return !r.options.Prove && r.stateMachine == nil && r.votesAlone() && r.applied.assignment == 0 && r.log.changed <= r.applied.index && len(r.writes.pending) == 0
}

// withhold defers writing an election (the vote and the term's empty entry) until the next write.
// So thousands of new or reopened partitions get leaders without a write for each.
//
// If the broker crashes first, the next start repeats the election in the same term. That
// contradicts nothing. Any other change in the term is durable before it is reported, and the
// election precedes it in the log. No other replica could have voted or led in that term.
func (r *Replica) withhold(w partitions.Write, p pendingWrite) {
	r.writes.withheld = append(r.writes.withheld, w.Entries...)
	r.writes.elected, r.writes.deferred = true, false
	r.writes.writtenCommit = max(r.writes.writtenCommit, p.last) // the entry commits at once, and is written with that commit index
	for _, m := range p.responses {
		r.deliver(m)
	}
}

// appliedInLog returns the last applied entry that is not withheld.
func (r *Replica) appliedInLog() id.Index { return r.applied.index - id.Index(len(r.writes.withheld)) }

// termIsDurable reports whether a crash cannot make the leader repeat its term. If it can, the
// election is written now.
func (r *Replica) termIsDurable() bool {
	if r.writes.elected {
		r.submit(partitions.Write{}, pendingWrite{})
	}
	return r.writes.persisted >= r.writes.election
}

// respondAfterPending delivers responses that need no new write, once the pending writes are
// durable. They are attached to the last pending write instead of causing another.
func (r *Replica) respondAfterPending(responses []*pb.Message) {
	if n := len(r.writes.pending); n > 0 {
		last := &r.writes.pending[n-1]
		last.responses = append(last.responses, responses...)
		return
	}
	for _, m := range responses {
		r.deliver(m)
	}
}

// commitDelayTicks is how long a replicated partition waits for another write to carry its commit
// index. No guarantee depends on the stored index: see committed.
const commitDelayTicks = 20

// flushCommit submits a commit index that no other write has carried. It is called on every tick.
func (r *Replica) flushCommit() {
	if r.failure != nil || !r.writes.deferred {
		return
	}
	r.writes.deferredTicks++
	if r.writes.deferredTicks >= commitDelayTicks || r.log.changed > r.writes.writtenCommit || r.stateMachine != nil || r.votesAlone() {
		r.submit(partitions.Write{}, pendingWrite{})
	}
}

func (r *Replica) submit(w partitions.Write, p pendingWrite) {
	r.writes.submitted++
	w.Sequence, p.sequence = r.writes.submitted, r.writes.submitted
	commit := max(r.writes.state.Commit, r.writes.writtenCommit)
	if r.commitsAlone() {
		commit = max(commit, p.last)
	}
	w.HardState, w.Changed = r.writes.state, r.writes.deferred || r.writes.elected || commit > r.writes.writtenCommit
	w.HardState.Commit = commit
	w.SegmentMillis = r.segmentMillis()
	if len(r.writes.withheld) > 0 && w.Snapshot == nil {
		w.Entries = append(r.writes.withheld, w.Entries...)
	}
	if r.writes.elected {
		r.writes.election = w.Sequence
	}
	r.writes.writtenCommit, r.writes.deferred, r.writes.withheld, r.writes.elected = commit, false, nil, false
	r.writes.deferredTicks = 0
	r.writes.pending = append(r.writes.pending, p)
	r.outbox.Writes = append(r.outbox.Writes, w)
}

// commitsAlone reports whether this replica's entries commit as soon as they are durable, because
// it leads and is the only member. No pending change can add a voter, because a new voter must be a
// learner first. So the write that holds an entry can also mark it committed, which saves a second
// write. That is safe because a log stores the hard state after the entries.
func (r *Replica) commitsAlone() bool { return r.role == partitions.RoleLeader && r.votesAlone() }

// maxVoteTicks bounds the time that a candidate allows for the voters' disks.
const maxVoteTicks = 10_000 / partitions.TickMillis

// awaitsVotes counts a tick, and reports whether the election timer is paused. Without a leader, it pauses
// until this replica's vote is durable. A candidate then waits as long again, because the voters' disks
// may be as slow.
func (w *writes) awaitsVotes(role partitions.Role, leader id.Replica) bool {
	voting := leader == 0 && slices.ContainsFunc(w.pending, func(p pendingWrite) bool { return p.elected })
	switch {
	case role != partitions.RoleCandidate:
		w.voteTicks = 0
	case voting:
		w.voteTicks = min(w.voteTicks+1, maxVoteTicks)
	case w.voteTicks > 0:
		w.voteTicks--
		return true
	}
	return voting
}

// Persisted reports that all writes up to a sequence are durable. It releases what waited for them:
// acknowledgements, votes and, given a quorum, the high watermark.
func (r *Replica) Persisted(through uint64) {
	if r.failure != nil {
		return
	}
	if through > r.writes.submitted || through < r.writes.persisted {
		panic(&partitions.InvariantError{Invariant: "a write that is reported as durable must have been pending", Got: through, Want: r.writes.submitted})
	}
	r.writes.persisted = through
	done := 0
	for ; done < len(r.writes.pending) && r.writes.pending[done].sequence <= through; done++ {
		p := r.writes.pending[done]
		if p.last > 0 {
			r.acknowledgeLeader(p.last)
		}
		for _, m := range p.responses {
			r.deliver(m)
		}
	}
	r.writes.pending = slices.Delete(r.writes.pending, 0, done)
	r.drain()
}

// deliver passes a message for this replica to Raft, and sends one for a peer. The only tolerated
// error is for a peer that was removed.
func (r *Replica) deliver(m *pb.Message) {
	if to := m.GetTo(); to != uint64(r.options.Replica) {
		r.send(m)
		return
	}
	if err := r.node.Step(m); err != nil && err != raft.ErrStepPeerNotFound {
		panic(&partitions.InvariantError{Invariant: "Raft must accept the result of each write that it requested", Got: err, Want: nil})
	}
}

// drain processes Raft's output until there is none. If a failed read of the log makes Raft panic,
// drain fails the replica instead of the process.
func (r *Replica) drain() {
	defer func() {
		if r.log.damage == nil || r.failure != nil {
			return
		}
		recover()
		r.fail(r.log.damage)
	}()
	r.undrained = false
	for r.node.HasReady() {
		ready := r.node.Ready()
		if !raft.IsEmptyHardState(ready.HardState) {
			r.setTerm(id.Term(ready.HardState.GetTerm()))
		}
		if ready.SoftState != nil {
			r.setRole(ready.SoftState)
		}
		var voteRequests []*pb.Message
		for _, m := range ready.Messages {
			switch m.GetType() {
			case pb.MsgVote:
				voteRequests = append(voteRequests, m)
			case pb.MsgStorageAppend:
				r.store(m)
			case pb.MsgStorageApply:
				r.apply(m.GetEntries())
				for _, response := range m.GetResponses() {
					r.deliver(response)
				}
			default:
				r.send(m)
			}
			if r.failure != nil {
				return
			}
		}
		// Raft would ask for votes before the candidate's term and log are durable. The other voters
		// could then elect it, and after a crash elect it again in the same term, with another log.
		r.respondAfterPending(voteRequests)
		for _, state := range ready.ReadStates {
			r.reads.confirm(state)
		}
	}
}

// drainPending drains Raft if a proposal or a message has left that for later.
func (r *Replica) drainPending() {
	if r.undrained && r.failure == nil {
		r.drain()
	}
}

// holdsProposals reports whether proposals can wait for Persisted at no cost in latency: no peer
// needs them, and their write could not start earlier. One Ready then stores them all, and applies
// the entries of the previous write.
func (r *Replica) holdsProposals() bool {
	return r.options.SerialWrites && len(r.writes.pending) > 0 && r.votesAlone()
}

// setTerm records Raft's current term.
func (r *Replica) setTerm(term id.Term) {
	if term < r.term {
		panic(&partitions.InvariantError{Invariant: "the term must not decrease", Got: term, Want: r.term})
	}
	if term > r.term {
		r.term = term
		r.followerReads.reset()
	}
}

// setRole adopts Raft's role and leader.
func (r *Replica) setRole(s *raft.SoftState) {
	r.leader = id.Replica(s.Lead)
	role := map[raft.StateType]partitions.Role{
		raft.StateFollower: partitions.RoleFollower, raft.StatePreCandidate: partitions.RoleCandidate,
		raft.StateCandidate: partitions.RoleCandidate, raft.StateLeader: partitions.RoleLeader,
	}[s.RaftState]
	if role == partitions.RoleFollower {
		role = r.passiveRole()
	}
	if role == r.role {
		return
	}
	if r.role == partitions.RoleLeader {
		r.resign(r.notLeader())
	}
	r.role = role
	r.followerReads.reset()
	if role == partitions.RoleLeader {
		r.counts.Elections++
	}
}
