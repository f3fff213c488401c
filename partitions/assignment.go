package partitions

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions/id"
)

// Assignment lists the replicas that the catalog wants a partition to have. The partition's leader
// converges on it, one configuration change at a time.
type Assignment struct {
	// Version is the catalog offset of the record that wrote the assignment, so later ones are
	// higher. It is a fence: a leader never acts on a version below the one that the partition's
	// log has followed.
	Version  id.Offset
	Replicas []Placed // the first is the preferred leader; their number is odd unless the cluster is too small
	// Moving reports that the catalog waits for Reached, and may then delete other replicas. The log
	// does not store it.
	Moving bool
}

// preferAfterTicks is how long a new leader waits before it transfers leadership to the
// preferred leader, and between attempts. A change of the preferred leader ends the wait.
const preferAfterTicks = 100

// reconfiguration tracks a leader's progress toward the assignment.
//
// Invariant: proposed is the index of the only unapplied change, or 0.
type reconfiguration struct {
	want          Assignment
	proposed      id.Index
	sealed        bool // the last applied change is a seal, or the configuration never changed
	transferDelay int  // ticks until leadership may be transferred
	lastCopy      lastCopy
}

// Assign sets the catalog's assignment. It ignores one that is older than the current one.
func (r *Replica) Assign(a Assignment) {
	if a.Version < r.reconfiguration.want.Version || r.failure != nil {
		return
	}
	if a.Version != r.reconfiguration.want.Version {
		r.reconfiguration.lastCopy.verified = false
	}
	before := r.reconfiguration.want.Replicas
	r.reconfiguration.want = Assignment{Version: a.Version, Replicas: slices.Clone(a.Replicas), Moving: a.Moving}
	if len(before) > 0 && len(a.Replicas) > 0 && before[0].Replica != a.Replicas[0].Replica {
		r.reconfiguration.transferDelay = 0
	}
	r.keepFormerMembers(before)
	r.stepReconfiguration()
}

// Transfer starts to transfer leadership to a voter that has caught up, if possible the preferred
// leader. Call it before a graceful stop, repeatedly until the replica no longer leads. It does
// nothing if no voter has caught up.
func (r *Replica) Transfer() {
	if r.role == RoleLeader && r.failure == nil {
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
	return s.want.Version, r.ready && r.failure == nil && len(s.want.Replicas) > 0 && r.settled() && r.sealed()
}

// sealed reports whether the configuration needs no further seal.
//
// A cancelled move needs one even if this log shows no change: this leader may be deposed, and its
// successor may have begun the move. The seal commits the assignment's version, which proves that
// no leader has done so, and keeps later ones from doing it.
func (r *Replica) sealed() bool {
	s := &r.reconfiguration
	return s.sealed && (!s.want.Moving || s.want.Version <= r.applied.assignment)
}

// seal proposes a seal unless the configuration has one.
func (r *Replica) seal() {
	if !r.sealed() {
		r.reconfigure(pb.ConfChangeTransitionAuto, change(pb.ConfChangeUpdateNode, r.options.Replica))
	}
}

// settled reports whether the applied configuration matches the assignment.
func (r *Replica) settled() bool {
	c, want := &r.applied.configuration, r.reconfiguration.want.Replicas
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
func (r *Replica) stepReconfiguration() {
	s := &r.reconfiguration
	if s.transferDelay > 0 {
		s.transferDelay--
	}
	r.campaignIfNew()
	// Raft replaces a change that it cannot accept yet with an empty entry, without an error, so
	// that change must be retried.
	if s.proposed <= r.applied.index {
		s.proposed = 0
	}
	if !r.ready || r.failure != nil || s.proposed != 0 || len(s.want.Replicas) == 0 || s.want.Version < r.applied.assignment {
		return
	}
	if r.choice.worsened() {
		s.transferDelay = 0
	}
	switch {
	case r.log.baseMissing && s.transferDelay == 0:
		r.log.baseMissing, s.transferDelay = false, preferAfterTicks
		r.transferToNext()
	case s.transferDelay == 0 && r.lastVoter() != r.options.Replica && r.startTransfer(r.choice.replacement()):
		s.transferDelay = preferAfterTicks
	case r.awaitsLastCopy():
	case len(r.applied.configuration.Outgoing) > 0:
		r.leaveJoint()
	case r.settled():
		r.seal()
		r.transferToPreferred()
	default:
		r.proposeNextChange()
	}
}

// campaignIfNew makes the intended leader of a new partition campaign at once, so that topic
// creation does not wait for an election timeout. The other replicas may not exist yet, so it
// retries for a while.
func (r *Replica) campaignIfNew() {
	neverLed := r.term == initialTerm && r.log.last == initialIndex && r.leader == 0 && !r.restored.holdsSoleVoter()
	if neverLed && r.peers.ticks < ElectionTicks && r.choice.founder() == r.options.Replica {
		r.step(r.node.Campaign)
	}
}

// proposeNextChange proposes one configuration change. Learners are added and removed one at a
// time. Once all new replicas have caught up, one joint change promotes them and removes the
// unassigned voters.
func (r *Replica) proposeNextChange() {
	c, want := &r.applied.configuration, r.reconfiguration.want.Replicas
	for _, l := range c.Learners {
		if !wanted(want, l) {
			r.reconfigure(pb.ConfChangeTransitionAuto, change(pb.ConfChangeRemoveNode, l))
			return
		}
	}
	for _, w := range want {
		if !c.holds(w.Replica) {
			r.reconfigure(pb.ConfChangeTransitionAuto, change(pb.ConfChangeAddLearnerNode, w.Replica))
			return
		}
	}
	var changes []*pb.ConfChangeSingle
	caughtUp, able := r.caughtUp(), 0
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
	r.reconfigure(pb.ConfChangeTransitionJointExplicit, changes...)
}

// leaveJoint completes a joint change. A leader that is being removed transfers leadership instead,
// and its successor completes the change.
func (r *Replica) leaveJoint() {
	c := &r.applied.configuration
	if slices.Contains(c.Voters, r.options.Replica) {
		r.reconfigure(pb.ConfChangeTransitionAuto)
		return
	}
	r.transferLeadership(c.Voters)
}

// transferToPreferred transfers leadership to the preferred leader, if that is able to lead.
//
// Raft aborts a transfer after an election timeout, and a slow or overloaded replica can need longer
// for the rest of the log. So the transfer is renewed while that replica keeps its pace.
func (r *Replica) transferToPreferred() {
	s := &r.reconfiguration
	first := s.want.Replicas[0].Replica
	draining := r.leading.transferAt == r.log.last && r.finishing(first)
	if first == r.options.Replica || s.transferDelay > 0 && !draining || !r.choice.accepts(first) ||
		r.compactor.followerBehindSettled(first) {
		return
	}
	s.transferDelay = preferAfterTicks
	if r.startTransfer(r.successor([]id.Replica{first})) && r.ready {
		r.leading.transferAt = r.log.last
	}
}

// transferToNext transfers leadership to the next caught-up voter, round-robin. The next one may
// also lack the base checkpoint, so this eventually reaches one that has it.
func (r *Replica) transferToNext() {
	candidates := slices.DeleteFunc(r.caughtUp(), func(m id.Replica) bool { return !slices.Contains(r.applied.configuration.Voters, m) })
	if i, _ := slices.BinarySearch(candidates, r.options.Replica+1); len(candidates) > 0 {
		if next := candidates[i%len(candidates)]; next != r.options.Replica {
			r.startTransfer(next)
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
func (r *Replica) reconfigure(how pb.ConfChangeTransition, changes ...*pb.ConfChangeSingle) {
	proposal := &pb.ConfChangeV2{Transition: how.Enum(), Changes: changes, Context: r.reconfiguration.want.appendTo(nil)}
	if r.node.ProposeConfChange(proposal) != nil {
		return // a transfer is in progress; the next tick retries
	}
	if r.votesAlone() {
		r.leading.commits = commitHistory{} // it gets no ticks while it is Idle
	}
	r.reconfiguration.proposed = r.nextIndex()
	r.drain()
}

func change(what pb.ConfChangeType, replica id.Replica) *pb.ConfChangeSingle {
	return &pb.ConfChangeSingle{Type: what.Enum(), NodeId: new(uint64(replica))}
}

func wanted(want []Placed, replica id.Replica) bool {
	return slices.ContainsFunc(want, func(p Placed) bool { return p.Replica == replica })
}
