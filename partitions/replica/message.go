package replica

import (
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Message is a message between two replicas of a partition. It is immutable. Its entries share
// memory with the buffer that it was parsed from or, if it came from an Outbox, with the log's
// tail.
type Message struct {
	From, To id.Replica
	// Node is the node of To, or 0 if the sender does not know it. It is not encoded.
	Node id.Node

	raft        *pb.Message
	mergedBytes int // of entry data, once other appends were merged into this one
	lease       partitions.Lease
	buffer      partitions.Buffer // see In
	hint        commitHint
	point       logPoint  // see logCheck
	ahead       id.Offset // see aheadFor
	start       id.Offset // see startFor
	sleep       sleepMark
	class       appendClass
}

// Kind is the type of a message.
type Kind uint8

// The kinds of messages. Their values are sent on the wire, so never change one.
const (
	KindAppend         Kind = 1  // entries, or a probe for where the follower's log matches the leader's
	KindAppendReply    Kind = 2  //
	KindHeartbeat      Kind = 3  //
	KindHeartbeatReply Kind = 4  //
	KindPreVote        Kind = 5  // asks whether the recipient would vote for the sender
	KindPreVoteReply   Kind = 6  //
	KindVote           Kind = 7  //
	KindVoteReply      Kind = 8  //
	KindSnapshot       Kind = 9  // a checkpoint: the leader no longer has the entries that the follower needs
	KindTransferNow    Kind = 10 // campaign at once: the leader is transferring leadership
	kindAfterLast           = 11
)

var kindNames = [...]string{
	"none", "append", "append reply", "heartbeat", "heartbeat reply", "pre-vote", "pre-vote reply", "vote", "vote reply", "snapshot",
	"transfer now",
}

// String returns the kind's name.
func (k Kind) String() string {
	if int(k) < len(kindNames) {
		return kindNames[k]
	}
	return fmt.Sprintf("kind %d", uint8(k))
}

var kindToRaft = [kindAfterLast]pb.MessageType{
	KindAppend: pb.MsgApp, KindAppendReply: pb.MsgAppResp, KindHeartbeat: pb.MsgHeartbeat, KindHeartbeatReply: pb.MsgHeartbeatResp,
	KindPreVote: pb.MsgPreVote, KindPreVoteReply: pb.MsgPreVoteResp, KindVote: pb.MsgVote, KindVoteReply: pb.MsgVoteResp,
	KindSnapshot: pb.MsgSnap, KindTransferNow: pb.MsgTimeoutNow,
}

// Kind returns the message's kind.
func (m Message) Kind() Kind {
	for k := KindAppend; k < kindAfterLast; k++ {
		if kindToRaft[k] == m.raft.GetType() {
			return k
		}
	}
	return 0
}

// Term returns the sender's term.
func (m Message) Term() id.Term { return id.Term(m.raft.GetTerm()) }

// Repeats reports whether both messages are appends of the same entries, by one leader to one follower.
func (m Message) Repeats(earlier Message) bool {
	return m.Kind() == KindAppend && earlier.Kind() == KindAppend && m.To == earlier.To && m.Term() == earlier.Term() &&
		m.raft.GetIndex() == earlier.raft.GetIndex() && len(m.raft.Entries) == len(earlier.raft.Entries)
}

// CatchUp reports whether a message from an Outbox is an append of old entries, which should not
// delay other traffic. That is not encoded.
func (m Message) CatchUp() bool { return m.class == appendCatchUp }

// Awaited reports whether a message from an Outbox is an append to a replica for which writes wait.
func (m Message) Awaited() bool { return m.class == appendAwaited }

// FirstEntry returns the index of the message's first entry, or 0 if it has none.
func (m Message) FirstEntry() id.Index {
	if len(m.raft.GetEntries()) == 0 {
		return 0
	}
	return id.Index(m.raft.GetIndex()) + 1
}

// Urgent reports whether the message must be sent without waiting to be batched with others. Only
// heartbeats and their responses can wait, unless they confirm a ReadIndex.
func (m Message) Urgent() bool {
	k := m.Kind()
	return k != KindHeartbeat && k != KindHeartbeatReply || len(m.raft.GetContext()) > 0
}

// String describes the message for a trace.
func (m Message) String() string {
	s := fmt.Sprintf("%v from %d to %d, term %d", m.Kind(), m.From, m.To, m.Term())
	switch m.Kind() {
	case KindAppend:
		s += fmt.Sprintf(", %d entries after index %d, commit %d", len(m.raft.Entries), m.raft.GetIndex(), m.raft.GetCommit())
	case KindAppendReply:
		s += fmt.Sprintf(", index %d", m.raft.GetIndex())
	case KindSnapshot:
		s += fmt.Sprintf(", of entry %d", m.raft.GetSnapshot().GetMetadata().GetIndex())
	}
	if m.raft.GetReject() {
		s += ", rejected"
	}
	if m.sleep.round != 0 {
		s += fmt.Sprintf(", sleep round %d", m.sleep.round)
	}
	return s
}
