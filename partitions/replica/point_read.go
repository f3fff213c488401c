package replica

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Logs are compared at the end of the shorter one (see logCheck), so a broker that returns makes its peers
// read an old entry of every partition. With Options.BackgroundReads, the message that needs it waits for a
// PointRead. To Raft and logCheck, that is a delay or a loss in the network.

// maxPointReads bounds the PointReads of a replica. Further messages that need one are dropped.
const maxPointReads = 8

// PointRead reads the applied entries that describe the log at one index.
type PointRead struct {
	Priority ReadPriority

	peer        id.Replica
	index       id.Index
	from, first id.Index // it reads backwards, at most to first
	entries     []partitions.Entry

	// Run does not use the rest.
	held   Message // the peer's last message that needs the point, if any
	node   id.Node // the sender of held
	resend bool    // an append to the peer was dropped
}

// Run reads the log. It may run on any goroutine. After an error, the replica repeats the read itself.
func (p *PointRead) Run(log partitions.Log) {
	for i := p.from; i >= p.first && len(p.entries) < maxFingerprintReads; i-- {
		read, err := log.Entries(i, i+1, 1)
		if err != nil {
			return
		}
		if p.entries = append(p.entries, read[0]); startsFingerprint(read[0]) {
			return
		}
	}
}

// pointReads are the PointReads of a replica.
type pointReads struct {
	running []*PointRead
	done    *PointRead // set during PointReadDone
	// known has the last results at applied indexes. A vote needs the same point as its pre-vote, and an
	// election would never end if each waited for a slow read.
	known []logPoint
}

// point returns the result of an earlier read.
func (p *pointReads) point(i id.Index) (_ logPoint, ok bool) {
	for _, point := range p.known {
		if point.index == i {
			return point, true
		}
	}
	return logPoint{}, false
}

// entry returns an entry that was just read.
func (p *pointReads) entry(i id.Index) (_ partitions.Entry, ok bool) {
	if p.done == nil || i > p.done.from || p.done.from-i >= id.Index(len(p.done.entries)) {
		return partitions.Entry{}, false
	}
	return p.done.entries[p.done.from-i], true
}

// firstRead returns the first entry that pointAt would read from disk, or 0.
func (l logPoints) firstRead(index id.Index) id.Index {
	for i := index; l.log.first <= i && i <= l.log.last && index-i < maxFingerprintReads; i-- {
		switch {
		case i <= l.applied.index && l.applied.history.Covers(i):
			return 0
		case i < l.log.tail.first:
			return i
		case startsFingerprint(fromRaft(l.log.tail.items[i-l.log.tail.first].raft)):
			return 0
		}
	}
	return 0
}

// pointRead returns the read that the point at an index must wait for, or nil. Unapplied entries need none:
// they are in the tail, or were read when the log was opened.
func (r *Replica) pointRead(peer id.Replica, index id.Index) *PointRead {
	reads := &r.log.points
	if !r.options.BackgroundReads || index == 0 || reads.done != nil && reads.done.index == index {
		return nil
	}
	from := r.logCheck.firstRead(index)
	if _, known := reads.point(index); known || from == 0 || from > r.applied.index {
		return nil
	}
	priority := r.readPriority(peer)
	for _, p := range reads.running {
		if p.peer == peer && p.index == index && p.Priority >= priority {
			return p
		}
	}
	p := &PointRead{Priority: priority, peer: peer, index: index, from: from, first: r.log.first}
	if len(reads.running) < maxPointReads {
		reads.running, r.outbox.PointReads = append(reads.running, p), append(r.outbox.PointReads, p)
	}
	return p
}

// holdsForPoint reports whether a follower's question or a vote must wait for a PointRead.
func (r *Replica) holdsForPoint(from id.Node, m Message) bool {
	kind := m.raft.GetType()
	question := kind == pb.MsgHeartbeatResp && r.role == partitions.RoleLeader
	vote := (kind == pb.MsgPreVoteResp || kind == pb.MsgVoteResp) && r.leader == 0
	if !question && !vote {
		return false
	}
	p := r.pointRead(m.From, m.point.index)
	if p != nil {
		p.held, p.node = m, from
	}
	return p != nil
}

// dropsForPoint reports whether m is an append whose point needs a PointRead. It is a probe, which Raft repeats.
func (r *Replica) dropsForPoint(m *pb.Message) bool {
	if m.GetType() != pb.MsgApp {
		return false
	}
	p := r.pointRead(id.Replica(m.GetTo()), r.logCheck.pointIndex(m))
	if p != nil {
		p.resend = true
	}
	return p != nil
}

// PointReadDone continues what has waited for a read.
func (r *Replica) PointReadDone(p *PointRead) {
	r.drainPending()
	reads := &r.log.points
	reads.running = slices.DeleteFunc(reads.running, func(q *PointRead) bool { return q == p })
	reads.done = p
	if len(p.entries) > 0 && p.index <= r.applied.index {
		if point, err := r.logCheck.pointAt(p.index); err == nil && point.index != 0 {
			reads.known = append(reads.known[max(len(reads.known)+1-maxPointReads, 0):], point)
		}
	}
	if p.held.raft != nil {
		r.Step(p.node, p.held)
	}
	if p.resend {
		r.promptAppend(p.peer)
	}
	reads.done = nil
}
