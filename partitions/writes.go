package partitions

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions/id"
)

// writes are the steps handed to the disk and not yet durable, with what raft wants to hear once they are.
//
// Invariant: pending is ordered by sequence, all above persisted and none above handed.
type writes struct {
	handed, persisted uint64 // Write.Sequence
	pending           []pendingWrite
	state             HardState // as of the last hand state change raft told of
	// told is the highest commit index that the disk was given. Above that of state it is only by what commitsAlone allows.
	told id.Index
	// deferred tells that only the commit index changed since the last write. Nothing waits for that, so it travels with
	// the next write, or alone after commitDelayTicks.
	deferred      bool
	deferredTicks int
	// withheld are the empty entries of elections that the disk has not been told of: see withhold. elected tells that there was one.
	withheld []Entry
	elected  bool
}

type pendingWrite struct {
	sequence  uint64
	last      id.Index      // highest entry durable with it; 0 when it has none
	elected   bool          // it holds another term or vote
	responses []*pb.Message // for raft itself, and for peers who are told of nothing that a crash can take back
}

// store hands raft's append message to the disk.
func (r *Replica) store(m *pb.Message) {
	elected := m.Term != nil && r.noteState(m)
	w, p := Write{}, pendingWrite{responses: m.GetResponses(), elected: elected}
	if !raft.IsEmptySnap(m.GetSnapshot()) {
		w.Snapshot = r.install(m.GetSnapshot())
		if w.Snapshot == nil {
			return // it cannot be read: the replica has failed
		}
	}
	if len(m.GetEntries()) > 0 {
		w.Entries = r.log.append(m.GetEntries())
		p.last = r.log.last
	}
	if !elected && w.Snapshot == nil && len(w.Entries) == 0 {
		r.respondAfterPending(p.responses)
		return
	}
	if w.Snapshot == nil && r.electsAlone() && !slices.ContainsFunc(w.Entries, func(e Entry) bool { return e.Type != EntryEmpty }) {
		r.withhold(w, p)
		return
	}
	r.hand(w, p)
}

// noteState takes raft's hard state, and tells whether somebody waits for it to be durable.
func (r *Replica) noteState(m *pb.Message) (elected bool) {
	state := HardState{Term: id.Term(m.GetTerm()), Vote: id.Replica(m.GetVote()), Commit: id.Index(m.GetCommit())}
	if state.Commit < r.writes.state.Commit {
		panic(&InvariantError{"the commit index must not decrease", state.Commit, r.writes.state.Commit})
	}
	elected = state.Term != r.writes.state.Term || state.Vote != r.writes.state.Vote
	r.writes.state = state
	r.writes.deferred = r.writes.deferred || elected || state.Commit > r.writes.told
	return elected
}

// electsAlone tells that nobody else can hear of a term of this replica's: it is the only one that the partition ever had, nothing in its
// log brings another, and the disk owes nothing. A fold may use the term for more: coordinators of groups make members' ids of it, which must
// not be given twice.
func (r *Replica) electsAlone() bool {
	return !r.options.Prove && r.fold == nil && r.votesAlone() && r.applied.assignment == 0 && r.log.changed <= r.applied.index && len(r.writes.pending) == 0
}

// withhold keeps an election from the disk until something else is written, which takes it along: the vote, and the empty entry that
// begins the term. So thousands of partitions that are born, or open again, are led without a write for each.
//
// If the broker dies before that, the next start holds the same election again, in the same term. Nothing contradicts it: whatever else
// anybody is told in a term is durable first, and the election with it, since it stands before it in the log. There is no other replica
// that could have voted, or could lead in that term.
func (r *Replica) withhold(w Write, p pendingWrite) {
	r.writes.withheld = append(r.writes.withheld, w.Entries...)
	r.writes.elected, r.writes.deferred = true, false
	r.writes.told = max(r.writes.told, p.last) // committed at once, and told with the entry
	for _, m := range p.responses {
		r.deliver(m)
	}
}

// respondAfterPending delivers responses that ask for nothing new on disk: as soon as what was handed out is durable. They
// travel with the last write instead of costing the disk a step of their own.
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

// commitDelayTicks is how long the commit index of a replicated partition waits for a write to take
// it along. No guarantee depends on the stored index: see committed.
const commitDelayTicks = 20

// flushCommit hands over a commit index that no other write took along. It is called with every tick.
func (r *Replica) flushCommit() {
	if r.failure != nil || !r.writes.deferred {
		return
	}
	r.writes.deferredTicks++
	if r.writes.deferredTicks >= commitDelayTicks || r.log.changed > r.writes.told || r.fold != nil || r.votesAlone() {
		r.hand(Write{}, pendingWrite{})
	}
}

func (r *Replica) hand(w Write, p pendingWrite) {
	r.writes.handed++
	w.Sequence, p.sequence = r.writes.handed, r.writes.handed
	commit := max(r.writes.state.Commit, r.writes.told)
	if r.commitsAlone() {
		commit = max(commit, p.last)
	}
	w.HardState, w.Changed = r.writes.state, r.writes.deferred || r.writes.elected || commit > r.writes.told
	w.HardState.Commit = commit
	if len(r.writes.withheld) > 0 && w.Snapshot == nil {
		w.Entries = append(r.writes.withheld, w.Entries...)
	}
	r.writes.told, r.writes.deferred, r.writes.withheld, r.writes.elected = commit, false, nil, false
	r.writes.deferredTicks = 0
	r.writes.pending = append(r.writes.pending, p)
	r.outbox.Writes = append(r.outbox.Writes, w)
}

// commitsAlone tells that whatever this replica writes now is committed as soon as it is durable: it leads, and nobody else votes. Nor will
// anybody by a change of the configuration that is on its way, since who is to vote is a learner before. So the write that holds an entry says that
// it is committed, for a log keeps the hard state behind the entries, and no second write has to tell.
func (r *Replica) commitsAlone() bool { return r.role == RoleLeader && r.votesAlone() }

// electing tells that a campaign cannot succeed yet: this replica's own vote is on its way to the disk.
func (r *Replica) electing() bool {
	return r.role == RoleCandidate && slices.ContainsFunc(r.writes.pending, func(p pendingWrite) bool { return p.elected })
}

// Persisted tells that all writes up to a sequence are durable. What waited for that goes on: acknowledgements, votes, and
// with a quorum the high watermark.
func (r *Replica) Persisted(through uint64) {
	if r.failure != nil {
		return
	}
	if through > r.writes.handed || through < r.writes.persisted {
		panic(&InvariantError{"a write that is reported as durable must have been pending", through, r.writes.handed})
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
		r.writes.pending[done] = pendingWrite{}
	}
	r.writes.pending = r.writes.pending[done:]
	r.drain()
}

// deliver hands raft a message of its own, and sends those for peers. The only errors are those of messages from peers
// that have left.
func (r *Replica) deliver(m *pb.Message) {
	if to := m.GetTo(); to != uint64(r.options.Replica) {
		r.post(m)
		return
	}
	if err := r.node.Step(m); err != nil && err != raft.ErrStepPeerNotFound {
		panic(&InvariantError{"Raft must accept the result of each write that it requested", err, nil})
	}
}

// drain takes everything raft has to say and acts on it, until it is silent. A read of the log that failed a checksum
// makes raft panic; that ends the replica, not the process.
func (r *Replica) drain() {
	defer func() {
		if r.log.damage == nil || r.failure != nil {
			return
		}
		recover()
		r.fail(r.log.damage)
	}()
	for r.node.HasReady() {
		ready := r.node.Ready()
		if !raft.IsEmptyHardState(ready.HardState) {
			r.enter(id.Term(ready.HardState.GetTerm()))
		}
		if ready.SoftState != nil {
			r.turn(ready.SoftState)
		}
		for _, m := range ready.Messages {
			switch m.GetType() {
			case pb.MsgStorageAppend:
				r.store(m)
			case pb.MsgStorageApply:
				r.apply(m.GetEntries())
				for _, response := range m.GetResponses() {
					r.deliver(response)
				}
			default:
				r.post(m)
			}
			if r.failure != nil {
				return
			}
		}
		for _, state := range ready.ReadStates {
			r.confirm(state)
		}
	}
}

// enter notes the term that raft is in.
func (r *Replica) enter(term id.Term) {
	if term < r.term {
		panic(&InvariantError{"the term must not decrease", term, r.term})
	}
	r.term = term
}

// turn takes on the role that raft has.
func (r *Replica) turn(s *raft.SoftState) {
	r.leader = id.Replica(s.Lead)
	role := map[raft.StateType]Role{
		raft.StateFollower: RoleFollower, raft.StatePreCandidate: RoleCandidate,
		raft.StateCandidate: RoleCandidate, raft.StateLeader: RoleLeader,
	}[s.RaftState]
	if role == RoleFollower {
		role = r.standing()
	}
	if role == r.role {
		return
	}
	if r.role == RoleLeader {
		r.resign(r.notLeader())
	}
	r.role = role
	if role == RoleLeader {
		r.counts.Elections++
	}
}
