package replica

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"troupe/partitions"
)

// raftNode is Raft's node with a queue of proposals. Proposals that no other call separates enter
// Raft in one step, and so share one append to each follower and one acknowledgement.
//
// It accepts a proposal only if Raft will. Every call that depends on Raft's log, or could change
// that decision, flushes the queue first. So Raft behaves as if it had got each proposal at once.
type raftNode struct {
	raw    *raft.RawNode
	queued *queuedProposals // nil until the first proposal, and after release
	// accepting is set while Raft is known to lead in term, without a leadership transfer.
	accepting bool
	term      uint64
	// uncommitted is the data that was proposed in term and is not applied. It exceeds
	// maxUncommitted only for a single proposal.
	uncommitted, maxUncommitted int
}

// queuedProposals is the next MsgProp. Raft clones its entries, so they are reused.
type queuedProposals struct {
	message pb.Message
	kind    pb.MessageType
}

// maxQueuedProposals bounds the entries of one MsgProp, and so the memory that the queue keeps.
const maxQueuedProposals = 64

// Propose queues entries, either all or none. It takes ownership of their data, and returns
// raft.ErrProposalDropped if they are rejected.
func (n *raftNode) Propose(entries ...[]byte) error {
	size := 0
	for _, data := range entries {
		size += len(data)
	}
	if !n.accepts() || n.uncommitted > 0 && n.uncommitted+size > n.maxUncommitted {
		return raft.ErrProposalDropped
	}
	if n.queued == nil {
		n.queued = &queuedProposals{kind: pb.MsgProp}
		n.queued.message.Type = &n.queued.kind
	}
	// Raft sends one append for a MsgProp, so a larger one would leave entries unsent.
	m := &n.queued.message
	if len(m.Entries)+len(entries) > maxQueuedProposals || dataBytes(m.Entries)+size > maxAppendBytes-maxQueuedProposals*maxEntryOverhead {
		n.flush()
	}
	for _, data := range entries {
		at := len(m.Entries)
		if at < cap(m.Entries) && m.Entries[:at+1][at] != nil {
			m.Entries = m.Entries[:at+1]
		} else {
			m.Entries = append(m.Entries, &pb.Entry{Type: &sharesData})
		}
		m.Entries[at].Data = data
	}
	n.uncommitted += size
	return nil
}

// maxEntryOverhead bounds what Raft counts for an entry in addition to its data.
const maxEntryOverhead = 32

// accepts reports whether Raft accepts proposals. A leader that is removed steps down, so every
// leader is a member.
func (n *raftNode) accepts() bool {
	if !n.accepting {
		s := n.raw.BasicStatus()
		n.accepting = s.RaftState == raft.StateLeader && s.LeadTransferee == raft.None
		if term := s.HardState.GetTerm(); term != n.term {
			n.term, n.uncommitted = term, 0
		}
	}
	return n.accepting
}

// flush passes the queued proposals to Raft.
func (n *raftNode) flush() {
	if n.queued == nil || len(n.queued.message.Entries) == 0 {
		return
	}
	m := &n.queued.message
	if err := n.raw.Step(m); err != nil {
		panic(&partitions.InvariantError{Invariant: "Raft must accept the queued proposals", Got: err, Want: nil})
	}
	for _, e := range m.Entries {
		e.Data = nil
	}
	m.Entries = m.Entries[:0]
}

// release frees the queue's memory.
func (n *raftNode) release() {
	n.flush()
	n.queued = nil
}

// changing returns Raft's node for a call that may end its leadership or start a transfer.
func (n *raftNode) changing() *raft.RawNode {
	n.flush()
	n.accepting = false
	return n.raw
}

// flushed returns Raft's node for any other call.
func (n *raftNode) flushed() *raft.RawNode {
	n.flush()
	return n.raw
}

// Step passes a message to Raft. Only one from a later term can depose a leader.
func (n *raftNode) Step(m *pb.Message) error {
	if m.GetType() == pb.MsgStorageApplyResp {
		n.uncommitted = max(0, n.uncommitted-dataBytes(m.Entries))
	}
	if m.GetTerm() > n.term {
		return n.changing().Step(m)
	}
	return n.flushed().Step(m)
}

// The remaining methods are those of raft.RawNode.

func (n *raftNode) Tick()                         { n.changing().Tick() }
func (n *raftNode) Campaign() error               { return n.changing().Campaign() }
func (n *raftNode) TransferLeader(to uint64)      { n.changing().TransferLeader(to) }
func (n *raftNode) ForgetLeader()                 { _ = n.changing().ForgetLeader() } // it cannot fail
func (n *raftNode) HasReady() bool                { return n.flushed().HasReady() }
func (n *raftNode) Ready() raft.Ready             { return n.flushed().Ready() }
func (n *raftNode) ReadIndex(context []byte)      { n.flushed().ReadIndex(context) }
func (n *raftNode) ReportUnreachable(peer uint64) { n.flushed().ReportUnreachable(peer) }
func (n *raftNode) BasicStatus() raft.BasicStatus { return n.raw.BasicStatus() }

func (n *raftNode) ApplyConfChange(c pb.ConfChangeI) *pb.ConfState {
	return n.changing().ApplyConfChange(c)
}

func (n *raftNode) ProposeConfChange(c pb.ConfChangeI) error {
	return n.flushed().ProposeConfChange(c)
}

func (n *raftNode) ReportSnapshot(peer uint64, status raft.SnapshotStatus) {
	n.flushed().ReportSnapshot(peer, status)
}

func (n *raftNode) WithProgress(visit func(uint64, raft.ProgressType, tracker.Progress)) {
	n.raw.WithProgress(visit)
}
