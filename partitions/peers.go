package partitions

import (
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"troupe/partitions/id"
)

// SnapshotTicks is how long a leader waits for a follower to install a snapshot before it sends another one. Without a limit, a lost snapshot would
// stop the follower for ever.
const SnapshotTicks = 100

// strangersMost bounds how many strangers are remembered.
const strangersMost = 16

// peers is what a replica knows of the partition's other replicas.
type peers struct {
	// strangers are replicas outside of the applied configuration, with the node that they wrote from. They are founders of a configuration that this
	// replica has not heard of, or replicas that were removed.
	strangers []Placed
	// snapshots were sent and are not installed yet, in the order of sending.
	snapshots []sentSnapshot
	silent    int // ticks since a leader was last heard
	ticks     int // since the replica was opened
	// heard has for each replica the tick at which it was last heard. Those that are silent for longer than ElectionTicks are dropped after a while.
	// Raft's own record does not serve, because it begins anew with every election timeout.
	heard map[id.Replica]int
	// lastHeartbeat is the value of ticks before the tick that last sent heartbeats.
	lastHeartbeat int
	// probing is set while raft handles a message for which triggersProbe is true.
	probing bool
}

// tick counts a tick, and now and then drops silent replicas.
func (p *peers) tick() {
	p.ticks++
	if p.ticks%ElectionTicks == 0 {
		maps.DeleteFunc(p.heard, func(r id.Replica, _ int) bool { return !p.active(r) })
	}
}

// active tells whether a replica was heard within the last ElectionTicks.
func (p *peers) active(r id.Replica) bool { return p.heardWithin(r, ElectionTicks) }

type sentSnapshot struct {
	to    id.Replica
	ticks int // since it was sent
}

// Step handles a message from a replica on an authenticated node. It ignores messages for another replica, and those from another node than the one
// on which the sender is known to live.
func (r *Replica) Step(from id.Node, m Message) {
	if r.failure != nil {
		return
	}
	home := r.home(m.From)
	if m.To != r.options.Replica || m.From == m.To || home != 0 && home != from {
		r.counts.Strays++
		return
	}
	if err := checkCommit(m, r.term, r.log.last); err != nil {
		r.fail(err)
		return
	}
	if home == 0 {
		r.meet(Placed{Replica: m.From, Node: from})
	}
	if home != 0 { // there can be any number of unknown replicas, so they are not counted
		if r.peers.heard == nil {
			r.peers.heard = map[id.Replica]int{}
		}
		r.peers.heard[m.From] = r.peers.ticks
	}
	if k := m.Kind(); (k == KindAppend || k == KindHeartbeat || k == KindSnapshot) && m.Term() >= r.term {
		r.peers.silent = 0
	}
	if r.compactor.holdsSnapshot(from, m) {
		return
	}
	r.peers.probing = triggersProbe(m)
	// The only possible error concerns answers of peers that have left.
	if err := r.step(func() error { return r.node.Step(r.voteAfterRemoval(m).raft) }); err != nil && err != raft.ErrStepPeerNotFound {
		panic(&InvariantError{"Raft must accept messages from peers", err, m.Kind()})
	}
	r.peers.probing = false
}

// Unreachable says that a message for a peer was certainly not sent. A snapshot on its way to that peer counts as lost.
func (r *Replica) Unreachable(peer id.Replica) {
	if r.failure != nil || r.role != RoleLeader {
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

// home returns the node on which a replica lives; 0 if unknown.
func (r *Replica) home(replica id.Replica) id.Node {
	for _, places := range [...][]Placed{r.applied.nodes, r.reconfiguration.want.Replicas, r.peers.strangers} {
		for _, p := range places {
			if p.Replica == replica {
				return p.Node
			}
		}
	}
	return 0
}

// meet remembers the node of a stranger, so that it can be answered. A replica never changes its node.
func (r *Replica) meet(p Placed) {
	if len(r.peers.strangers) == strangersMost {
		r.peers.strangers = slices.Delete(r.peers.strangers, 0, 1)
	}
	r.peers.strangers = append(r.peers.strangers, p)
}

// part remembers the nodes of former members, which may still need an answer.
func (r *Replica) part(before []Placed) {
	r.peers.strangers = slices.DeleteFunc(r.peers.strangers, func(p Placed) bool { return wanted(r.applied.nodes, p.Replica) })
	for _, p := range before {
		if r.home(p.Replica) == 0 {
			r.meet(p)
		}
	}
}

// post puts a message of raft's for a peer into the outbox.
func (r *Replica) post(m *pb.Message) {
	if m.GetType() == pb.MsgApp && r.onlyAdvancesCommit(m) || r.merge(m) {
		return
	}
	if m.GetType() == pb.MsgHeartbeat && len(m.Context) == 0 {
		r.peers.lastHeartbeat = r.peers.ticks
	}
	to := id.Replica(m.GetTo())
	if m.GetType() == pb.MsgSnap {
		m = r.addressed(m)
		r.peers.snapshots = append(r.peers.snapshots, sentSnapshot{to: to})
		r.counts.SnapshotsSent++
	}
	out := Message{From: r.options.Replica, To: to, Node: r.home(to), raft: m}
	if out.Kind() == 0 {
		panic(&InvariantError{"Raft must send only message types that peers support", m.GetType(), nil})
	}
	r.outbox.Messages = append(r.outbox.Messages, out)
}

// addressed fills in a snapshot's bytes. They are the base, with the recipient added as a learner if it is no member yet: raft ignores a snapshot
// that does not name its recipient. The entries behind the base tell how it became one.
func (r *Replica) addressed(m *pb.Message) *pb.Message {
	c, to := *r.trimming.base, id.Replica(m.GetTo())
	if !c.Configuration.holds(to) {
		c.Configuration.Learners = sorted(append(slices.Clone(c.Configuration.Learners), to))
		c.Nodes = placedSorted(append(slices.Clone(c.Nodes), Placed{Replica: to, Node: r.home(to)}))
	}
	return &pb.Message{
		Type: m.Type, From: m.From, To: m.To, Term: m.Term, Snapshot: c.toRaft(c.AppendTo(nil)),
	}
}

// watchSnapshots gives up snapshots that take too long. Raft then sends them again.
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
		if s.ticks >= SnapshotTicks {
			lost = append(lost, s.to)
		}
	}
	for _, peer := range lost {
		r.Unreachable(peer)
	}
}

// install takes over a snapshot's state, and returns it for the disk. If it cannot be read, the replica ends, and install returns nil.
func (r *Replica) install(s *pb.Snapshot) *Checkpoint {
	c, err := ParseCheckpoint(s.GetData())
	if err == nil && r.fold != nil && c.Fold != nil {
		err = r.fold.Restore(c.Fold)
	}
	if err != nil {
		r.fail(fmt.Errorf("snapshot of entry %d: %w", s.GetMetadata().GetIndex(), err))
		return nil
	}
	c.Aborted, r.aborted = AbortedRanges{}, AbortedRanges{} // the log that continues from c has none of their batches
	before := r.applied.nodes
	r.applied.restore(c)
	r.reconfiguration.sealed = c.Assignment == 0
	r.part(before)
	r.log.reset(c)
	r.trimming = trimming{base: c, start: c.LogStart, pending: r.trimming.pending}
	r.checkpoint.saved, r.checkpoint.start, r.checkpoint.bytes = c.Index, c.LogStart, 0
	r.compactor.snapshotInstalled()
	r.counts.SnapshotsInstalled++
	return c
}

// notLeader returns the error of a replica that does not lead. It names the leader, if known.
func (r *Replica) notLeader() error {
	return &NotLeaderError{Leader: r.home(r.leader), Term: r.term}
}

func sorted(replicas []id.Replica) []id.Replica {
	slices.Sort(replicas)
	return replicas
}

func placedSorted(places []Placed) []Placed {
	slices.SortFunc(places, func(a, b Placed) int { return compare(a.Replica, b.Replica) })
	return places
}
