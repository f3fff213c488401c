package replica

import (
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
)

// sleepPromise is an offer that a follower has taken. Until the leader's broker sends a notice or
// restarts, each of its beats counts as a heartbeat.
//
// Invariants:
//   - While it is open, the replica follows leader in term.
//   - If leased is set, the replica has applied everything that the leader had acknowledged at the
//     link's Contact.Confirmed, because the leader's notice precedes its next acknowledgement.
type sleepPromise struct {
	open bool
	sleepMark
	leader  partitions.Placed
	term    id.Term
	expires time.Duration // after two missed audits

	agreed bool // it has told the leader so
	leased bool // it held a read lease then
	// confirmed is the last Contact.Confirmed. The owner calls CheckContacts when it is ReadLease/2 old.
	confirmed time.Duration
	// overdue is set while the link has been silent for an election timeout, and Raft gets every tick.
	overdue bool

	// ended is the last notice of a leader. A late offer that it covers is ignored.
	ended SleepNotice
}

// heardLeader takes the offer in a heartbeat.
func (s *Sleeper) heardLeader(from id.Node, m Message) {
	p := &s.promise
	if m.Term() != s.term || m.From != s.host.following() {
		return
	}
	contact := s.contact(from)
	if contact.Silent > overdueTicks { // beats are lost, so the link's silence says nothing about the leader
		s.endPromise()
		return
	}
	late := p.ended.Term == s.term && m.sleep.round <= p.ended.Round || p.open && m.sleep.round < p.round
	if m.sleep.round == 0 || m.Kind() != KindHeartbeat || late || m.sleep.incarnation != contact.Incarnation ||
		!s.allowed() {
		return
	}
	if !p.open || m.sleep != p.sleepMark {
		*p = sleepPromise{open: true, sleepMark: m.sleep, leader: partitions.Placed{Replica: m.From, Node: from}, term: s.term, ended: p.ended}
	}
	p.expires = s.now + 2*auditEvery + time.Minute
}

// agree returns the mark for a heartbeat reply.
func (s *Sleeper) agree() sleepMark {
	p, leased := &s.promise, s.reads.wanted()
	if !p.open || p.term != s.term || s.applied.index != p.index || !s.checks.complete || leased && !s.reads.current() {
		return sleepMark{}
	}
	p.agreed, p.leased = true, leased
	return sleepMark{incarnation: s.contact(s.options.Node).Incarnation, round: p.round, index: p.index}
}

// leaderNotified handles a notice, if it comes from the leader whose offer the replica has taken.
func (s *Sleeper) leaderNotified(n SleepNotice) {
	p := &s.promise
	if n.Term == s.term && n.Node == s.host.nodeOf(s.host.following()) {
		p.ended = n
	}
	switch {
	case !p.open || n.Node != p.leader.Node:
	case n.Term == 0:
		s.endPromise()
	case n.Term > p.term || n.Term == p.term && n.Round >= p.round:
		p.agreed = false // the leader knows
		s.endPromise()
	}
}

// checkPromise sets Raft's clock to the silence of the link to the leader.
func (s *Sleeper) checkPromise() {
	p := &s.promise
	if s.settlePromise(); !p.open {
		return
	}
	contact := s.contact(p.leader.Node)
	if contact.Incarnation != p.incarnation {
		s.endPromise()
		s.host.leaderCrashed()
		return
	}
	if s.now >= p.expires {
		s.endPromise()
		return
	}
	if contact.Silent < s.peers.silentTicks {
		s.hearLeader()
	}
	s.extendLease(contact.Confirmed)
	// Beyond the shortest timeout, ticks come one by one. If this call is late, the followers would
	// otherwise all campaign at once.
	p.overdue = contact.Silent > partitions.ElectionTicks
	for contact.Silent > overdueTicks && s.peers.silentTicks < min(contact.Silent, partitions.ElectionTicks) &&
		s.host.following() != 0 {
		s.host.tickRaft()
	}
	s.settlePromise()
}

// hearLeader restarts Raft's election timer, as a heartbeat would.
func (s *Sleeper) hearLeader() {
	m := &messageFields{
		kind: pb.MsgHeartbeat, from: uint64(s.promise.leader.Replica), to: uint64(s.options.Replica), term: uint64(s.term),
	}
	s.muted = true
	_ = s.host.step(func() error { return s.node.Step(m.link()) }) // only responses can fail
	s.muted, s.peers.silentTicks = false, 0
}

// extendLease renews the read lease from the link. If the lease ends or is newly wanted, the leader has
// to know, because it sends consumers here.
func (s *Sleeper) extendLease(confirmed time.Duration) {
	p, wanted := &s.promise, s.reads.wanted()
	if p.leased && wanted {
		p.confirmed = max(p.confirmed, confirmed)
		s.reads.lease.extend(confirmed)
	}
	s.reads.advance(s.now)
	if p.agreed && (p.leased != wanted || p.leased && !s.reads.lease.held) {
		s.withdraw()
	}
}

// settlePromise ends a promise whose leader the replica no longer follows.
func (s *Sleeper) settlePromise() {
	if p := &s.promise; p.term != s.term || p.leader.Replica != s.host.following() {
		s.endPromise()
	}
}

func (s *Sleeper) withdraw() {
	p := &s.promise
	if p.agreed {
		s.outbox.Notices = append(s.outbox.Notices, SleepNotice{Node: p.leader.Node, Term: p.term, Round: p.round})
	}
	p.agreed, p.leased = false, false
}

func (s *Sleeper) endPromise() {
	s.withdraw()
	s.promise = sleepPromise{ended: s.promise.ended}
}

// promiseDeadline returns when a sleeping follower has to check its promise without being told.
func (s *Sleeper) promiseDeadline() time.Duration {
	p, lease := &s.promise, &s.reads.lease
	switch {
	case !p.open:
		return NoDeadline
	case s.peers.silentTicks > 0:
		return 0
	case lease.held && (!p.leased || s.now-p.confirmed >= ReadLease/2):
		return lease.since + ReadLease
	}
	return p.expires
}
