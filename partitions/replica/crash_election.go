package replica

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
)

// crashTurnTicks is how long each follower has for its campaign, before the next one starts.
const crashTurnTicks = 2

// crashElection starts an election as soon as the leader's process seems to have ended.
//
// That is only a hint. It begins with a pre-vote like any election, and no read relies on a leader
// lease. So a wrong hint at one follower changes no term, and at a majority it costs an election.
//
// Every follower forgets the leader, or Raft would ignore the pre-votes of the others. They campaign
// in the order of leaderChoice. After an election timeout, only Raft's own timer is left.
type crashElection struct {
	*replicaState
	host   crashHost
	node   *raftNode
	choice *leaderChoice // read only

	left    int     // ticks until it ends; 0 if there is none
	inTerm  id.Term // of the leader
	wait    int     // ticks until the next campaign
	yielded bool    // the replica has granted another one's pre-vote
}

// crashHost is what a crashElection needs its replica to do.
type crashHost interface {
	step(f func() error) error
	nodeOf(id.Replica) id.Node
	following() id.Replica
}

func (r *Replica) leaderCrashed() { r.crash.begin() }

// check begins an election if there is a hint about the leader.
func (e *crashElection) check() {
	if leader := e.host.following(); leader != 0 && e.contact(e.host.nodeOf(leader)).Crashed {
		e.begin()
	}
}

func (e *crashElection) begin() {
	leader := e.host.following()
	if leader == 0 {
		return
	}
	e.left, e.inTerm, e.yielded, e.wait = partitions.ElectionTicks, e.term, false, 0
	for _, v := range e.applied.configuration.Voters {
		own, other := e.choice.own(), e.choice.cause(v)
		if v != leader && (other < own || other == own && e.precedes(v, e.options.Replica)) {
			e.wait += crashTurnTicks
		}
	}
	_ = e.host.step(func() error { e.node.ForgetLeader(); return nil })
	e.campaignIfDue()
}

// precedes reports whether a comes before b in the assignment, or else has the lower ID.
func (e *crashElection) precedes(a, b id.Replica) bool {
	position := func(r id.Replica) uint {
		return uint(slices.IndexFunc(e.choice.want.Replicas, func(p partitions.Placed) bool { return p.Replica == r }))
	}
	return position(a) < position(b) || position(a) == position(b) && a < b
}

// running reports whether the election has begun, and has not got past its pre-votes.
func (e *crashElection) running() bool { return e.left > 0 && e.term == e.inTerm }

func (e *crashElection) tick() {
	if e.left > 0 {
		e.left--
		e.wait--
	}
	e.check()
	e.campaignIfDue()
}

// campaignIfDue sends pre-votes. They are repeated, because the others may get their hints later.
func (e *crashElection) campaignIfDue() {
	if !e.running() || e.wait > 0 || e.yielded || e.failure != nil || e.node.BasicStatus().Lead != raft.None {
		return
	}
	e.wait = 2 * crashTurnTicks
	_ = e.host.step(e.node.Campaign) // it fails only for a proposal
}

// admits reports whether Raft gets a message. Two replicas that grant each other's pre-votes split the
// vote, so one that campaigns ignores a later one, unless that has the longer log.
func (e *crashElection) admits(m Message) bool {
	if m.raft.GetType() != pb.MsgPreVote {
		return true
	}
	if e.check(); !e.running() || e.choice.deferred || e.node.BasicStatus().RaftState != raft.StatePreCandidate {
		return e.failure == nil
	}
	lastTerm, _ := e.log.term(e.log.last)
	same := id.Term(m.raft.GetLogTerm()) == lastTerm && id.Index(m.raft.GetIndex()) == e.log.last
	return !same || !e.precedes(e.options.Replica, m.From)
}

// sending is called with each message that Raft sends. A replica that rejects a pre-vote has the longer
// log, and need not wait for its turn.
func (e *crashElection) sending(m *pb.Message) {
	if m.GetType() != pb.MsgPreVoteResp || !e.running() {
		return
	}
	if m.GetReject() {
		e.wait = 0
	} else {
		e.yielded = true
	}
}
