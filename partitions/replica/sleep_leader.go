package replica

import (
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"troupe/partitions"
	"troupe/partitions/id"
)

// An absent follower whose broker beats gets a heartbeat after firstProbeDelay, and then at intervals
// that grow by probeBackoff. Normally it asks for one sooner, with a notice or a pre-vote.
const (
	firstProbeDelay = 2 * time.Second
	probeBackoff    = 4
)

// sleepOffer is a leader's offer to sleep.
//
// Invariants:
//   - While it is open, the replica has acknowledged no entry above index.
//   - If asleep is set, it is open, a majority has agreed over links that beat, and every other
//     follower is inactive.
type sleepOffer struct {
	open, asleep bool
	term         id.Term
	index        id.Index
	followers    []sleepingFollower
	absent       uint64 // see SleepStatus
	auditAt      time.Duration

	rounds     uint64        // the last sleepMark.round
	quietSince time.Duration // the first tick at which the log ended at index; 0 before it
}

// sleepingFollower is the state of an offer to one follower.
type sleepingFollower struct {
	partitions.Placed
	round uint64
	// agreed is the incarnation of the broker in which it has agreed to that round, or 0.
	agreed  uint64
	leased  bool    // it has agreed with a read lease, which a silence makes the leader forget
	contact Contact // at the last check

	probeAt    time.Duration // 0 unless it is absent, and its broker beats
	probeDelay time.Duration
}

func (f *sleepingFollower) silent() bool { return f.contact.Silent > partitions.ElectionTicks }
func (f *sleepingFollower) sleeps() bool { return f.agreed != 0 && !f.silent() }

// considerOffer opens an offer once the log has been unchanged for long enough.
func (s *Sleeper) considerOffer() {
	o := &s.offer
	if o.open || !s.ready {
		return
	}
	if o.index != s.log.last || o.quietSince == 0 {
		o.index, o.quietSince = s.log.last, s.now
	}
	if s.now-o.quietSince < sleepAfter || len(s.applied.nodes) < 2 || !s.allowed() || !s.host.quietLeader() {
		return
	}
	o.rounds++
	o.open, o.term, o.auditAt, o.followers = true, s.term, s.nextAudit(), o.followers[:0]
	for _, p := range s.applied.nodes {
		if p.Replica != s.options.Replica {
			o.followers = append(o.followers, sleepingFollower{Placed: p, round: o.rounds, contact: s.contact(p.Node)})
		}
	}
}

// nextAudit spreads the audits of partitions that fall asleep together over a minute.
func (s *Sleeper) nextAudit() time.Duration {
	const spread = uint64(time.Minute / tickTime)
	return s.now + auditEvery - time.Duration(uint64(s.options.Replica)*7919%spread)*tickTime
}

func (s *Sleeper) findFollower(r id.Replica) *sleepingFollower {
	for i := range s.offer.followers {
		if f := &s.offer.followers[i]; f.Replica == r {
			return f
		}
	}
	return nil
}

func (s *Sleeper) offerValid() bool {
	return s.term == s.offer.term && s.log.last == s.offer.index && s.host.quietLeader()
}

// offerTo returns the mark for a heartbeat.
func (s *Sleeper) offerTo(to id.Replica) sleepMark {
	f := s.findFollower(to)
	if f == nil || !s.offer.open || !s.offerValid() {
		return sleepMark{}
	}
	return sleepMark{incarnation: s.contact(s.options.Node).Incarnation, round: f.round, index: s.offer.index}
}

// heardFollower takes an agreement from a message. A pre-vote shows that its sender is awake.
func (s *Sleeper) heardFollower(m Message) {
	f := s.findFollower(m.From)
	switch {
	case f == nil:
	case m.Kind() == KindPreVote:
		s.askAgain(f)
	case m.Kind() == KindHeartbeatReply && m.Term() == s.offer.term && m.sleep.round == f.round:
		if f.contact = s.contact(f.Node); m.sleep.incarnation == f.contact.Incarnation {
			f.agreed, f.leased = m.sleep.incarnation, m.raft.GetIndex() != 0
		}
	}
}

// followerNotified handles a notice, if it comes from a follower to which an offer is open.
func (s *Sleeper) followerNotified(n SleepNotice) {
	for i := range s.offer.followers {
		f := &s.offer.followers[i]
		if !s.offer.open || f.Node != n.Node {
			continue
		}
		if n.Term == 0 && f.agreed != 0 {
			s.forget(f)
		}
		if n.Term == 0 || n.Term == s.offer.term && n.Round >= f.round {
			s.askAgain(f)
		}
	}
}

// askAgain voids a follower's agreement, including one that is in transit, and sends it a heartbeat.
func (s *Sleeper) askAgain(f *sleepingFollower) {
	s.offer.rounds++
	f.round, f.agreed, f.probeDelay = s.offer.rounds, 0, 0
	s.probe(f)
}

// forget makes a follower inactive.
func (s *Sleeper) forget(f *sleepingFollower) {
	f.agreed = 0
	delete(s.peers.lastSeen, f.Replica)
	s.reads.holders.remove(f.Replica)
}

// probe sends one follower the heartbeat that Raft would send it.
func (s *Sleeper) probe(f *sleepingFollower) {
	f.probeAt = 0
	if !s.offerValid() {
		return
	}
	m := &messageFields{
		kind: pb.MsgHeartbeat, from: uint64(s.options.Replica), to: uint64(f.Replica), term: uint64(s.term),
		commit: min(s.progress(f.Replica).Match, uint64(s.applied.index)),
	}
	s.host.send(m.link())
}

func (s *Sleeper) progress(r id.Replica) (found tracker.Progress) {
	s.node.WithProgress(func(peer uint64, _ raft.ProgressType, p tracker.Progress) {
		if id.Replica(peer) == r {
			found = p
		}
	})
	return found
}

// checkOffer takes the followers' state from their links, and sends the heartbeats that are due.
func (s *Sleeper) checkOffer() {
	o := &s.offer
	audit, beating := s.now >= o.auditAt, 1
	if audit {
		o.auditAt = s.nextAudit()
	}
	for i := range o.followers {
		f := &o.followers[i]
		wasSilent := f.silent()
		f.contact = s.contact(f.Node)
		if f.agreed != 0 && f.agreed != f.contact.Incarnation {
			s.forget(f)
		}
		if !f.silent() {
			beating++
		}
		switch {
		case audit || wasSilent && !f.silent() && (f.agreed == 0 || f.leased):
			s.askAgain(f)
		case f.probeAt != 0 && s.now >= f.probeAt:
			s.probe(f)
		}
	}
	if !o.asleep {
		s.settleOffer()
		return
	}
	if !s.isMajority(beating) {
		s.deliverMissedTicks()
	}
	for i := range o.followers {
		s.adoptSilence(&o.followers[i])
	}
	s.settleOffer()
}

// deliverMissedTicks advances Raft's clock by the silence that has ended the sleep, so that a leader
// without a majority steps down as soon as if it had been awake. The allowance for slow links applies to
// these ticks too: see skipsTick.
func (s *Sleeper) deliverMissedTicks() {
	s.muted = true
	for i := 0; i < partitions.ElectionTicks && s.ready; i++ {
		s.host.tickRaft()
	}
	s.muted = false
}

// adoptSilence counts the last beat of a sleeping follower's broker as its last message.
func (s *Sleeper) adoptSilence(f *sleepingFollower) {
	if f.agreed == 0 || s.peers.lastSeen == nil {
		return
	}
	s.peers.lastSeen[f.Replica] = s.peers.ticks - f.contact.Silent
	if h := s.reads.holders.find(f.Replica); h != nil {
		h.tick = s.peers.ticks - f.contact.Silent
	}
	if f.silent() {
		s.reads.holders.remove(f.Replica)
	}
}

func (s *Sleeper) isMajority(replicas int) bool { return 2*replicas > len(s.offer.followers)+1 }

// settleOffer ends an outdated offer, and otherwise decides whether the leader sleeps.
func (s *Sleeper) settleOffer() {
	o := &s.offer
	if !s.offerValid() {
		s.endOffer()
		return
	}
	agreed, waits := 1, false
	o.absent = 0
	for i := range o.followers {
		switch f := &o.followers[i]; {
		case f.sleeps():
			agreed, f.probeAt = agreed+1, 0
		case s.peers.active(f.Replica):
			waits, f.probeAt = true, 0
		default:
			o.absent |= 1 << (i % 64)
			s.scheduleProbe(f)
		}
	}
	o.asleep = !waits && s.isMajority(agreed) && s.sleepersMatch() && !s.host.awaitsFollowers()
}

// sleepersMatch reports whether Raft knows that the sleeping followers have the whole log. After a lost
// message it probes them, and would not transfer its leadership to one.
func (s *Sleeper) sleepersMatch() bool {
	all := true
	s.node.WithProgress(func(peer uint64, _ raft.ProgressType, p tracker.Progress) {
		if f := s.findFollower(id.Replica(peer)); f != nil && f.sleeps() {
			all = all && id.Index(p.Match) == s.offer.index && p.State == tracker.StateReplicate
		}
	})
	return all
}

func (s *Sleeper) scheduleProbe(f *sleepingFollower) {
	if f.silent() {
		f.probeAt = 0
	} else if f.probeAt == 0 {
		f.probeDelay = min(max(f.probeDelay*probeBackoff, firstProbeDelay), auditEvery)
		f.probeAt = s.now + f.probeDelay
	}
}

func (s *Sleeper) endOffer() {
	o := &s.offer
	for i := range o.followers {
		s.outbox.Notices = append(s.outbox.Notices, SleepNotice{Node: o.followers[i].Node, Term: o.term, Round: o.rounds})
	}
	o.open, o.asleep, o.absent, o.quietSince = false, false, 0, 0
}

// offerDeadline returns when a sleeping leader has to send its next heartbeat.
func (s *Sleeper) offerDeadline() time.Duration {
	if !s.offer.open {
		return NoDeadline
	}
	at := s.offer.auditAt
	for i := range s.offer.followers {
		if probeAt := s.offer.followers[i].probeAt; probeAt != 0 {
			at = min(at, probeAt)
		}
	}
	return at
}
