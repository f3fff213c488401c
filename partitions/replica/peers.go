package replica

import (
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"troupe/partitions"
	"troupe/partitions/id"
)

// maxNonMembers bounds peers.nonMembers.
const maxNonMembers = 16

// peers is what a replica knows of the partition's other replicas.
type peers struct {
	// nonMembers are replicas outside the applied configuration, with their nodes. They belong to a
	// configuration that this replica has not applied yet, or were removed.
	nonMembers []partitions.Placed
	// snapshots were sent and are not installed yet, in the order of sending.
	snapshots   []sentSnapshot
	silentTicks int // ticks since the last message from a leader
	ticks       int // since the replica was opened
	// lastSeen has the tick of each replica's last message. Replicas that are silent for more than
	// maxStallTicks are eventually dropped. Raft's own record is not usable, because it is reset at
	// every election timeout.
	lastSeen map[id.Replica]int
	// lastHeartbeat is the value of ticks before the tick that last sent heartbeats.
	lastHeartbeat int
	// handoverUntil is the tick before which a leadership transfer does not time out.
	handoverUntil int
	// probing is set while raft handles a message for which triggersProbe is true.
	probing bool
}

// tick counts a tick, and periodically drops silent replicas.
func (p *peers) tick() {
	p.ticks++
	if p.ticks%partitions.ElectionTicks == 0 {
		maps.DeleteFunc(p.lastSeen, func(r id.Replica, _ int) bool { return !p.seenWithin(r, maxStallTicks) })
	}
}

// active reports whether a replica has sent a message within the last ElectionTicks.
func (p *peers) active(r id.Replica) bool { return p.seenWithin(r, partitions.ElectionTicks) }

type sentSnapshot struct {
	to    id.Replica
	ticks int // since it was sent
}

// Step handles a message from a replica on an authenticated node. It ignores a message for another
// replica, or from a node other than the sender's known one.
func (r *Replica) Step(from id.Node, m Message) {
	if r.failure != nil {
		return
	}
	knownNode := r.nodeOf(m.From)
	if m.To != r.options.Replica || m.From == m.To || knownNode != 0 && knownNode != from {
		r.counts.Strays++
		return
	}
	routine := r.routine(m)
	if !routine {
		if r.drainPending(); r.failure != nil {
			return
		}
	}
	if err := checkCommit(m, r.term, r.log.last); err != nil {
		r.fail(err)
		return
	}
	if knownNode == 0 {
		r.addNonMember(partitions.Placed{Replica: m.From, Node: from})
	}
	if knownNode != 0 && r.provesContact(m) { // there can be any number of unknown replicas, so they are not counted
		if r.peers.lastSeen == nil {
			r.peers.lastSeen = map[id.Replica]int{}
		}
		r.peers.lastSeen[m.From] = r.peers.ticks
	}
	if k := m.Kind(); (k == KindAppend || k == KindHeartbeat || k == KindSnapshot) && m.Term() >= r.term {
		r.peers.silentTicks = 0
	}
	r.sleep.receiving(from, m)
	if r.holdsForPoint(from, m) {
		return
	}
	m, admitted := r.logCheck.admit(m)
	if !admitted || r.compactor.holdsSnapshot(from, m) || r.trimmer.trimsBefore(m) {
		return
	}
	if routine {
		r.deliver(m.raft)
		r.buffers.arrive(m)
		r.undrained = true
		return
	}
	if skip := r.termSkip.before(m, r.leader); skip != nil {
		// Raft rejects it only if this replica is no member yet.
		if _ = r.step(func() error { return r.node.Step(skip) }); r.failure != nil {
			return
		}
	}
	if !r.restored.admits(m) || !r.crash.admits(m) || !r.choice.admits(m) || r.endsBefore(m.ahead) {
		return
	}
	if r.followHint(m); r.failure != nil {
		return
	}
	if r.learnPromotion(m); r.failure != nil {
		return
	}
	r.followerReads.receiving(m)
	r.peers.probing = triggersProbe(m)
	// The only possible error is for a response from a peer that was removed.
	if err := r.step(func() error { return r.node.Step(r.voteAfterRemoval(m).raft) }); err != nil && err != raft.ErrStepPeerNotFound {
		panic(&partitions.InvariantError{Invariant: "Raft must accept messages from peers", Got: err, Want: m.Kind()})
	}
	r.peers.probing = false
	r.crash.campaignIfDue()
}

// provesContact reports whether m counts for peers.lastSeen. For a leader, or a candidate that has
// requested votes, pre-vote messages do not show that their sender hears it, and extend no Raft timeout.
func (r *Replica) provesContact(m Message) bool {
	if kind := m.raft.GetType(); kind != pb.MsgPreVote && kind != pb.MsgPreVoteResp {
		return true
	}
	state := r.node.BasicStatus().RaftState
	return state != raft.StateLeader && state != raft.StateCandidate
}

// routine reports whether m is an append or acknowledgement of the established leadership. It changes
// no role or term, so Raft's output can wait for the Outbox, and all such messages of a turn share
// one Ready.
func (r *Replica) routine(m Message) bool {
	if m.Term() != r.term || m.raft.GetReject() {
		return false
	}
	if r.ready {
		return m.raft.GetType() == pb.MsgAppResp
	}
	return m.raft.GetType() == pb.MsgApp && r.role == partitions.RoleFollower && r.leader == m.From
}

// Unreachable reports that a message for a peer was definitely not sent. A pending snapshot for
// that peer counts as lost.
func (r *Replica) Unreachable(peer id.Replica) {
	if r.failure != nil || r.role != partitions.RoleLeader {
		return
	}
	r.step(func() error { r.node.ReportUnreachable(uint64(peer)); return nil })
	r.peers.snapshots = slices.DeleteFunc(r.peers.snapshots, func(s sentSnapshot) bool {
		if s.to == peer {
			r.step(func() error { r.node.ReportSnapshot(uint64(peer), raft.SnapshotFailure); return nil })
		}
		return s.to == peer
	})
}

// nodeOf returns a replica's node, or 0 if it is unknown.
func (r *Replica) nodeOf(replica id.Replica) id.Node {
	for _, places := range [...][]partitions.Placed{r.applied.nodes, r.reconfiguration.want.Replicas, r.peers.nonMembers} {
		for _, p := range places {
			if p.Replica == replica {
				return p.Node
			}
		}
	}
	return 0
}

// addNonMember records a non-member's node, so that responses can reach it. A replica never changes
// its node.
func (r *Replica) addNonMember(p partitions.Placed) {
	if len(r.peers.nonMembers) == maxNonMembers {
		r.peers.nonMembers = slices.Delete(r.peers.nonMembers, 0, 1)
	}
	r.peers.nonMembers = append(r.peers.nonMembers, p)
}

// keepFormerMembers records the nodes of removed members, which may still need responses.
func (r *Replica) keepFormerMembers(before []partitions.Placed) {
	r.peers.nonMembers = slices.DeleteFunc(r.peers.nonMembers, func(p partitions.Placed) bool { return wanted(r.applied.nodes, p.Replica) })
	for _, p := range before {
		if r.nodeOf(p.Replica) == 0 {
			r.addNonMember(p)
		}
	}
}

// send adds a Raft message for a peer to the outbox.
func (r *Replica) send(m *pb.Message) {
	if m.GetTo() == raft.None { // the response to commitWithoutLeader's heartbeat
		return
	}
	if r.sleep.withholds(m) {
		return
	}
	r.crash.sending(m)
	if m.GetType() == pb.MsgApp && r.onlyAdvancesCommit(m) || r.choice.withholds(m) || r.merge(m) || r.dropsForPoint(m) {
		return
	}
	if m.GetType() == pb.MsgHeartbeat && len(m.Context) == 0 {
		r.peers.lastHeartbeat = r.peers.ticks
	}
	r.followerReads.sending(m)
	to := id.Replica(m.GetTo())
	if m.GetType() == pb.MsgTimeoutNow {
		r.awaitSuccessor(to)
	}
	if m.GetType() == pb.MsgSnap {
		m = r.fillSnapshot(m)
		r.peers.snapshots = append(r.peers.snapshots, sentSnapshot{to: to})
		r.counts.SnapshotsSent++
	}
	out := Message{From: r.options.Replica, To: to, Node: r.nodeOf(to), raft: m, class: r.classify(m)}
	if out.Kind() == 0 {
		panic(&partitions.InvariantError{Invariant: "Raft must send only message types that peers support", Got: m.GetType(), Want: nil})
	}
	out.hint, out.point = r.hintFor(out), r.logCheck.pointFor(m)
	out.ahead, out.start, out.sleep = r.aheadFor(m), r.startFor(out), r.sleep.mark(m)
	r.outbox.Messages = append(r.outbox.Messages, out)
}

// fillSnapshot fills in a snapshot message's data: the base checkpoint, with the recipient added as
// a learner if it is not a member there. Raft ignores a snapshot that does not list its recipient.
// The entries after the base replay how it joined.
func (r *Replica) fillSnapshot(m *pb.Message) *pb.Message {
	c, to := *r.trimmer.snapshotBase(), id.Replica(m.GetTo())
	if !c.Configuration.Holds(to) {
		c.Configuration.Learners = sorted(append(slices.Clone(c.Configuration.Learners), to))
		c.Nodes = placedSorted(append(slices.Clone(c.Nodes), partitions.Placed{Replica: to, Node: r.nodeOf(to)}))
	}
	return &pb.Message{
		Type: m.Type, From: m.From, To: m.To, Term: m.Term, Snapshot: raftSnapshot(&c, c.AppendTo(nil)),
	}
}

// watchSnapshots reports snapshots that time out as failed, so that Raft sends them again.
func (r *Replica) watchSnapshots() {
	if len(r.peers.snapshots) == 0 {
		return
	}
	installing := map[id.Replica]bool{}
	r.node.WithProgress(func(peer uint64, _ raft.ProgressType, p tracker.Progress) {
		installing[id.Replica(peer)] = p.State == tracker.StateSnapshot
	})
	var lost []id.Replica
	r.peers.snapshots = slices.DeleteFunc(r.peers.snapshots, func(s sentSnapshot) bool { return !installing[s.to] })
	for i := range r.peers.snapshots {
		s := &r.peers.snapshots[i]
		s.ticks++
		if s.ticks >= partitions.SnapshotTicks {
			lost = append(lost, s.to)
		}
	}
	for _, peer := range lost {
		r.Unreachable(peer)
	}
}

// install adopts a snapshot's state, and returns the checkpoint to write. If the snapshot cannot be
// decoded, it fails the replica and returns nil.
func (r *Replica) install(s *pb.Snapshot) *partitions.Checkpoint {
	c, err := partitions.ParseCheckpoint(s.GetData())
	if err == nil && r.stateMachine != nil && c.Fold != nil {
		err = r.stateMachine.Restore(c.Fold)
	}
	if err != nil {
		r.fail(fmt.Errorf("snapshot of entry %d: %w", s.GetMetadata().GetIndex(), err))
		return nil
	}
	c.Aborted, r.aborted = partitions.AbortedRanges{}, partitions.AbortedRanges{} // the log that continues from c has none of their batches
	c.Tier = c.Tier.Newer(r.applied.tier)                                         // a pending trim may rely on this replica's
	before := r.applied.nodes
	r.applied.restore(c)
	r.reconfiguration.sealed = c.Assignment == 0
	r.keepFormerMembers(before)
	r.buffers.abandon()
	r.log.reset(c)
	r.logCheck.progress.complete = true
	r.trimmer.rebase(c)
	r.checkpoint.saved, r.checkpoint.start, r.checkpoint.bytes = c.Index, c.LogStart, 0
	r.compactor.snapshotInstalled()
	r.followerReads.reset()
	r.counts.SnapshotsInstalled++
	return c
}

// notLeader returns the error of a replica that does not lead. It names the leader, if known.
func (r *Replica) notLeader() error {
	return &partitions.NotLeaderError{Leader: r.nodeOf(r.leader), Term: r.term}
}

func sorted(replicas []id.Replica) []id.Replica {
	slices.Sort(replicas)
	return replicas
}

func placedSorted(places []partitions.Placed) []partitions.Placed {
	slices.SortFunc(places, func(a, b partitions.Placed) int { return compare(a.Replica, b.Replica) })
	return places
}
