package replica

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions/id"
)

// For each proposal, raft sends every follower an append, then an empty append with the new commit
// index, and gets a response to both. This file reduces that to one append and one response for all
// proposals of an Outbox. Raft tolerates the loss of any message, and a merged message has the
// effect of its parts delivered in order, so safety does not depend on any of it.

// maxAppendBytes bounds the entry data of one append, unless it has only one entry.
const maxAppendBytes = 1 << 20

// onlyAdvancesCommit reports whether m is an empty append that need not be sent, because the commit
// index can wait for the next append or heartbeat.
//
// It cannot wait if a follower acts on what is committed: a configuration change, the commands of a
// StateMachine, or records that consumers read there.
func (r *Replica) onlyAdvancesCommit(m *pb.Message) bool {
	return len(m.Entries) == 0 && !r.peers.probing && r.stateMachine == nil && m.GetCommit() > uint64(r.log.changed) &&
		!r.followerReads.holders.hasReaders(id.Replica(m.GetTo()))
}

// triggersProbe reports whether Raft may respond to m with an empty append, to find the end of the
// follower's log. That is how it recovers from lost messages.
func triggersProbe(m Message) bool {
	return m.raft.GetType() == pb.MsgHeartbeatResp || m.raft.GetReject()
}

// merge merges m into the last message for the same replica in the outbox, and reports whether it could.
func (r *Replica) merge(m *pb.Message) bool {
	for i := len(r.outbox.Messages) - 1; i >= 0; i-- {
		if last := &r.outbox.Messages[i]; last.raft.GetTo() == m.GetTo() {
			return last.absorb(m)
		}
	}
	return false
}

// absorb extends an append by the one that continues it, or replaces an acknowledgement by a later one.
func (m *Message) absorb(next *pb.Message) bool {
	first := m.raft
	if first.GetType() != next.GetType() || first.GetTerm() != next.GetTerm() || first.GetReject() || next.GetReject() {
		return false
	}
	switch next.GetType() {
	case pb.MsgAppResp:
		if next.GetIndex() > first.GetIndex() {
			m.raft = next
		}
		return true
	case pb.MsgApp:
		if first.GetIndex()+uint64(len(first.Entries)) != next.GetIndex() {
			return false
		}
		entries, size := first.Entries, m.mergedBytes
		if size == 0 {
			entries, size = slices.Clip(entries), dataBytes(entries) // the array is raft's
		}
		size += dataBytes(next.Entries)
		if size > maxAppendBytes {
			return false
		}
		first.Entries, first.Commit, m.mergedBytes = append(entries, next.Entries...), next.Commit, size
		return true
	}
	return false
}

func dataBytes(entries []*pb.Entry) (n int) {
	for _, e := range entries {
		n += len(e.Data)
	}
	return n
}
