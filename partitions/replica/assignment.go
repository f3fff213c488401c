package replica

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Assignment lists the replicas that the catalog wants a partition to have. The partition's leader
// converges on it, one configuration change at a time.
type Assignment struct {
	// Version is the catalog offset of the record that wrote the assignment, so later ones are
	// higher. It is a fence: a leader never acts on a version below the one that the partition's
	// log has followed.
	Version  id.Offset
	Replicas []partitions.Placed // the first is the preferred leader; their number is odd unless the cluster is too small
	// Moving reports that the catalog waits for Reached, and may then delete other replicas. The log
	// does not store it.
	Moving bool
}

// preferAfterTicks is how long a new leader waits before it transfers leadership to the
// preferred leader, and between attempts. A change of the preferred leader ends the wait.
const preferAfterTicks = 100

// reconfiguration moves a leader's configuration toward the assignment.
//
// Invariant: proposed is the index of the only unapplied change, or 0.
type reconfiguration struct {
	*replicaState
	host    reconfigurationHost
	node    *raftNode
	leading *leading

	// These are only read.
	choice    *leaderChoice
	compactor *Compactor
	leader    *id.Replica
	peers     *peers
	restored  *restoredElection
	trimming  *trimming

	want          Assignment
	proposed      id.Index
	sealed        bool // the last applied change is a seal, or the configuration never changed
	transferDelay int  // ticks until leadership may be transferred
	lastCopy      lastCopy
}

// reconfigurationHost is what a reconfiguration needs its replica to do.
type reconfigurationHost interface {
	step(f func() error) error
	drain()
	nextIndex() id.Index
	votesAlone() bool
	keepFormerMembers(before []partitions.Placed)

	caughtUp() []id.Replica
	finishing(follower id.Replica) bool
	successor(voters []id.Replica) id.Replica
	startTransfer(to id.Replica) bool
	transferLeadership(voters []id.Replica)
}

// Assign sets the catalog's assignment. It ignores one that is older than the current one.
func (r *Replica) Assign(a Assignment) { r.reconfiguration.assign(a) }

func (s *reconfiguration) assign(a Assignment) {
	if a.Version < s.want.Version || s.failure != nil {
		return
	}
	if a.Version != s.want.Version {
		s.lastCopy.verified = false
	}
	before := s.want.Replicas
	s.want = Assignment{Version: a.Version, Replicas: slices.Clone(a.Replicas), Moving: a.Moving}
	if len(before) > 0 && len(a.Replicas) > 0 && before[0].Replica != a.Replicas[0].Replica {
		s.transferDelay = 0
	}
	s.host.keepFormerMembers(before)
	s.stepReconfiguration()
}

// Transfer starts to transfer leadership to a voter that has caught up, if possible the preferred
// leader. Call it before a graceful stop, repeatedly until the replica no longer leads. It does
// nothing if no voter has caught up.
func (r *Replica) Transfer() {
	if r.role == partitions.RoleLeader && r.failure == nil {
		r.transferLeadership(r.applied.configuration.Voters)
	}
}

// Reached returns the assignment's version, and reports whether this replica is a leader that has
// fully reached it: the committed configuration matches the assignment and is sealed.
//
// A seal is a configuration change that changes no member. It is needed because a voter acts on a
// change only once it knows that the change is committed, which it learns after storing it. If the
// old voters were deleted by then and all brokers restarted, the new voters would still wait for
// their votes. A log that holds a seal proves that the earlier changes are committed (see
// committed). So once a majority of the new voters stores it, they no longer need the old ones,
// even if they lose their commit index.
func (r *Replica) Reached() (version id.Offset, ok bool) {
	s := &r.reconfiguration
	return s.want.Version, r.ready && r.failure == nil && len(s.want.Replicas) > 0 && s.settled() && s.isSealed()
}

// isSealed reports whether the configuration needs no further seal.
//
// A cancelled move needs one even if this log shows no change: this leader may be deposed, and its
// successor may have begun the move. The seal commits the assignment's version, which proves that
// no leader has done so, and keeps later ones from doing it.
func (s *reconfiguration) isSealed() bool {
	return s.sealed && (!s.want.Moving || s.want.Version <= s.applied.assignment)
}

// seal proposes a seal unless the configuration has one.
func (s *reconfiguration) seal() {
	if !s.isSealed() {
		s.reconfigure(pb.ConfChangeTransitionAuto, change(pb.ConfChangeUpdateNode, s.options.Replica))
	}
}

// settled reports whether the applied configuration matches the assignment.
func (s *reconfiguration) settled() bool {
	c, want := &s.applied.configuration, s.want.Replicas
	if len(want) == 0 {
		return true // no assignment is known
	}
	if len(c.Voters) != len(want) || len(c.Outgoing)+len(c.Learners)+len(c.LearnersNext) > 0 {
		return false
	}
	for _, w := range want {
		if !slices.Contains(c.Voters, w.Replica) {
			return false
		}
	}
	return true
}

// stepReconfiguration takes the next step toward the assignment, if that is possible now.
func (s *reconfiguration) stepReconfiguration() {
	if s.transferDelay > 0 {
		s.transferDelay--
	}
	s.campaignIfNew()
	// Raft replaces a change that it cannot accept yet with an empty entry, without an error, so
	// that change must be retried.
	if s.proposed <= s.applied.index {
		s.proposed = 0
	}
	if !s.ready || s.failure != nil || s.proposed != 0 || len(s.want.Replicas) == 0 || s.want.Version < s.applied.assignment {
		return
	}
	if s.choice.worsened() {
		s.transferDelay = 0
	}
	switch {
	case s.log.baseMissing && s.stateMachine == nil && s.transferDelay == 0:
		s.log.baseMissing, s.transferDelay = false, preferAfterTicks
		s.transferToNext()
	case s.transferDelay == 0 && s.lastVoter() != s.options.Replica && s.host.startTransfer(s.choice.replacement()):
		s.transferDelay = preferAfterTicks
	case s.awaitsLastCopy():
	case len(s.applied.configuration.Outgoing) > 0:
		s.leaveJoint()
	case s.settled():
		s.seal()
		s.transferToPreferred()
	default:
		s.proposeNextChange()
	}
}

// campaignIfNew makes the intended leader of a new partition campaign at once, so that topic
// creation does not wait for an election timeout. The other replicas may not exist yet, so it
// retries for a while.
func (s *reconfiguration) campaignIfNew() {
	neverLed := s.term == initialTerm && s.log.last == initialIndex && *s.leader == 0 && !s.restored.holdsSoleVoter()
	if neverLed && s.peers.ticks < partitions.ElectionTicks && s.choice.founder() == s.options.Replica {
		s.host.step(s.node.Campaign)
	}
}

// proposeNextChange proposes one configuration change. Learners are added and removed one at a
// time. Once all new replicas have caught up, one joint change promotes them and removes the
// unassigned voters.
func (s *reconfiguration) proposeNextChange() {
	c, want := &s.applied.configuration, s.want.Replicas
	for _, l := range c.Learners {
		if !wanted(want, l) {
			s.reconfigure(pb.ConfChangeTransitionAuto, change(pb.ConfChangeRemoveNode, l))
			return
		}
	}
	for _, w := range want {
		if !c.Holds(w.Replica) {
			s.reconfigure(pb.ConfChangeTransitionAuto, change(pb.ConfChangeAddLearnerNode, w.Replica))
			return
		}
	}
	var changes []*pb.ConfChangeSingle
	caughtUp, able := s.host.caughtUp(), 0
	for _, w := range want {
		at, _ := slices.BinarySearch(caughtUp, w.Replica)
		ready := at < len(caughtUp) && caughtUp[at] == w.Replica
		if ready {
			able++
		}
		if !slices.Contains(c.Voters, w.Replica) {
			if !ready {
				return
			}
			changes = append(changes, change(pb.ConfChangeAddNode, w.Replica))
		}
	}
	if able <= len(want)/2 {
		return // the new configuration could not commit anything
	}
	for _, v := range c.Voters {
		if !wanted(want, v) {
			changes = append(changes, change(pb.ConfChangeRemoveNode, v))
		}
	}
	s.reconfigure(pb.ConfChangeTransitionJointExplicit, changes...)
}

// leaveJoint completes a joint change. A leader that is being removed transfers leadership instead,
// and its successor completes the change.
func (s *reconfiguration) leaveJoint() {
	c := &s.applied.configuration
	if slices.Contains(c.Voters, s.options.Replica) {
		s.reconfigure(pb.ConfChangeTransitionAuto)
		return
	}
	s.host.transferLeadership(c.Voters)
}

// transferToPreferred transfers leadership to the preferred leader, if that is able to lead.
//
// Raft aborts a transfer after an election timeout, and a slow or overloaded replica can need longer
// for the rest of the log. So the transfer is renewed while that replica keeps its pace.
func (s *reconfiguration) transferToPreferred() {
	first := s.want.Replicas[0].Replica
	draining := s.leading.transferAt == s.log.last && s.host.finishing(first)
	if first == s.options.Replica || s.transferDelay > 0 && !draining || !s.choice.accepts(first) ||
		s.compactor.followerBehindSettled(first) {
		return
	}
	s.transferDelay = preferAfterTicks
	if s.host.startTransfer(s.host.successor([]id.Replica{first})) && s.ready {
		s.leading.transferAt = s.log.last
	}
}

// transferToNext transfers leadership to the next caught-up voter, round-robin. The next one may
// also lack the base checkpoint, so this eventually reaches one that has it.
func (s *reconfiguration) transferToNext() {
	candidates := slices.DeleteFunc(s.host.caughtUp(), func(m id.Replica) bool { return !slices.Contains(s.applied.configuration.Voters, m) })
	if i, _ := slices.BinarySearch(candidates, s.options.Replica+1); len(candidates) > 0 {
		if next := candidates[i%len(candidates)]; next != s.options.Replica {
			s.host.startTransfer(next)
		}
	}
}

// transferLeadership starts a transfer to the best of the given voters, if any has caught up.
func (r *Replica) transferLeadership(voters []id.Replica) {
	r.startTransfer(r.successor(voters))
}

// startTransfer starts a transfer to a replica, and reports whether that is not 0.
func (r *Replica) startTransfer(to id.Replica) bool {
	if to != 0 {
		r.step(func() error { r.node.TransferLeader(uint64(to)); return nil })
	}
	return to != 0
}

// reconfigure proposes a change of the configuration.
func (s *reconfiguration) reconfigure(how pb.ConfChangeTransition, changes ...*pb.ConfChangeSingle) {
	proposal := &pb.ConfChangeV2{Transition: how.Enum(), Changes: changes, Context: s.want.appendTo(nil)}
	if s.node.ProposeConfChange(proposal) != nil {
		return // a transfer is in progress; the next tick retries
	}
	if s.host.votesAlone() {
		s.leading.commits = commitHistory{} // it gets no ticks while it is Idle
	}
	s.proposed = s.host.nextIndex()
	s.host.drain()
}

func change(what pb.ConfChangeType, replica id.Replica) *pb.ConfChangeSingle {
	return &pb.ConfChangeSingle{Type: what.Enum(), NodeId: new(uint64(replica))}
}

func wanted(want []partitions.Placed, replica id.Replica) bool {
	return slices.ContainsFunc(want, func(p partitions.Placed) bool { return p.Replica == replica })
}
