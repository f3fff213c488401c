package replica

import (
	"math"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
)

// An idle partition sleeps: the beats between its brokers stand in for its heartbeats and their
// replies. Only Raft's ticks are withheld. Votes, commits and ReadIndex keep their real messages, so
// a mistake here costs time, but no record. Nothing is stored, and internal partitions never sleep.
//
//	leader                                              follower
//	offers to sleep, in its heartbeats      ────────►   takes the link's silence for its Raft clock
//	stops its clock once all have agreed    ◄────────   agrees in its reply, if it has applied everything
//	ends the offer when its log grows       ─notice─►   counts its own ticks again
//	asks that follower again                ◄─notice─   withdraws, if it follows another or loses its lease
//
// Messages can be lost, but the owner delivers every SleepNotice in order, or else reports the link
// as silent. When a replica opens or ends, the owner sends a zero notice for it. A replica does
// nothing about a change of a Contact until the owner calls CheckContacts.
//
// sleep_leader.go and sleep_follower.go have the two sides.

const (
	// sleepAfter is how long a leader's log must stay unchanged before it offers to sleep.
	sleepAfter = 2 * partitions.HeartbeatTicks * tickTime
	// auditEvery is the longest time between two heartbeats of a sleeping leader. They bound the
	// cost of a lost notice.
	auditEvery = 5 * time.Minute

	tickTime = partitions.TickMillis * time.Millisecond
)

// NoDeadline is the result of WakeAt for a replica that waits for nothing.
const NoDeadline time.Duration = math.MaxInt64

// Contact is what a broker knows of another one from their link.
type Contact struct {
	// Incarnation is that of the broker's last beat, or 0 before the first.
	Incarnation uint64
	// Silent counts the ticks since that beat.
	Silent int
	// Confirmed is a monotonic time of this broker. The replica has got every SleepNotice that the
	// other broker had before it. It is 0 if no such time is known.
	Confirmed time.Duration
	// Crashed is set while the broker's process seems to have ended. It is only a hint.
	Crashed bool
}

// SleepNotice takes back a replica's offer or agreement to sleep, up to a round of a term. With a
// zero Term it takes back all of them, and says that the replica may be gone.
type SleepNotice struct {
	Node  id.Node // the recipient in an Outbox, and otherwise the sender
	Term  id.Term
	Round uint64
}

// sleepMark is a leader's offer in a heartbeat, or a follower's agreement in the reply. The zero
// value is neither.
type sleepMark struct {
	incarnation uint64   // of the sender's broker
	round       uint64   // the leader's number for the offer to this follower; it rises within a term
	index       id.Index // the leader's last entry
}

// Sleeper is a replica's part in the protocol. At most one of offer and promise is open.
type Sleeper struct {
	*replicaState
	host   sleepHost
	node   *raftNode
	peers  *peers
	reads  *followerReads
	crash  *crashElection
	checks *checkProgress // read only

	now      time.Duration // of the last call that passed the time
	lastTick time.Duration // up to which ticks were delivered or skipped
	muted    bool          // Raft's heartbeats and replies are dropped

	offer   sleepOffer
	promise sleepPromise
}

// sleepHost is what a Sleeper needs its replica to do.
type sleepHost interface {
	step(f func() error) error
	send(m *pb.Message)
	nodeOf(id.Replica) id.Node
	following() id.Replica
	tickRaft()
	skipTicks(n int)
	leaderCrashed()
	quietLeader() bool
	awaitsFollowers() bool
}

// Sleep returns the replica's part in the sleep of its partition.
func (r *Replica) Sleep() *Sleeper { return &r.sleep }

func (s *replicaState) contact(n id.Node) Contact {
	if s.options.Contact == nil {
		return Contact{}
	}
	return s.options.Contact(n)
}

func (s *Sleeper) allowed() bool {
	return s.stateMachine == nil && s.options.MaySleep != nil && s.options.MaySleep()
}

// holdsClock reports whether Raft's clock stands still.
func (s *Sleeper) holdsClock() bool { return s.offer.asleep || s.promise.open && !s.promise.overdue }

// check brings the replica up to date with the time and its contacts.
func (s *Sleeper) check(now time.Duration) {
	s.now = now
	if skipped := (now-s.lastTick)/tickTime - 1; skipped > 0 && s.holdsClock() {
		s.lastTick += skipped * tickTime
		s.host.skipTicks(int(min(skipped, math.MaxInt32)))
	}
	if s.offer.open {
		s.checkOffer()
	}
	if s.promise.open {
		s.checkPromise()
	}
}

// tick is called before the rest of a replica's tick.
func (s *Sleeper) tick(now time.Duration) {
	s.check(now)
	s.lastTick = now
	s.considerOffer()
}

// settle ends what the replica's last calls have outdated. It runs before each Outbox is taken, so
// a notice is out before the first acknowledgement that contradicts an offer.
func (s *Sleeper) settle() {
	if s.offer.open {
		s.settleOffer()
	}
	if s.promise.open {
		s.settlePromise()
	}
}

// mark returns the sleepMark for a message that Raft sends.
func (s *Sleeper) mark(m *pb.Message) sleepMark {
	switch {
	case !s.offer.open && !s.promise.open || len(m.GetContext()) > 0:
		return sleepMark{}
	case m.GetType() == pb.MsgHeartbeat:
		return s.offerTo(id.Replica(m.GetTo()))
	case m.GetType() == pb.MsgHeartbeatResp:
		return s.agree()
	}
	return sleepMark{}
}

// withholds reports whether a message from Raft is dropped, because a beat has replaced it.
func (s *Sleeper) withholds(m *pb.Message) bool {
	return s.muted && (m.GetType() == pb.MsgHeartbeat || m.GetType() == pb.MsgHeartbeatResp)
}

// receiving is called with each message from a peer, before Raft handles it.
func (s *Sleeper) receiving(from id.Node, m Message) {
	if s.offer.open {
		s.heardFollower(m)
	} else if s.promise.open || m.sleep.round != 0 {
		s.heardLeader(from, m)
	}
}

// CheckContacts makes the replica act on the current results of Options.Contact. Call it when they
// have changed, and before any other call in a turn while Status is Open.
func (s *Sleeper) CheckContacts(now time.Duration) {
	if s.failure == nil {
		s.check(now)
	}
	if s.failure == nil {
		s.crash.check()
	}
}

// Notified passes on a notice from the partition's replica on another broker.
func (s *Sleeper) Notified(n SleepNotice) {
	if s.failure == nil {
		s.followerNotified(n)
		s.leaderNotified(n)
	}
}

// SleepStatus is a replica's part in the sleep of its partition.
type SleepStatus struct {
	// Open is set while other replicas may rely on this one, or it on them, without messages.
	Open bool
	// Asleep is set while Raft's clock stands still.
	Asleep bool
	// Absent has a bit for each follower without which a leader sleeps.
	Absent uint64
}

// Status returns the state as of the last Outbox. It does not allocate.
func (s *Sleeper) Status() SleepStatus {
	return SleepStatus{Open: s.offer.open || s.promise.open, Asleep: s.holdsClock(), Absent: s.offer.absent}
}

// WakeAt returns the monotonic time at which the replica needs its next tick, or NoDeadline. It
// returns 0 if it needs every tick, as Tick describes. Call it after Outbox.
func (r *Replica) WakeAt() time.Duration {
	s := &r.sleep
	sole := r.ready && r.votesAlone() && !r.writes.deferred && r.quietLeader() && s.allowed()
	if !sole && !s.holdsClock() || r.countsTicks() {
		return 0
	}
	at := min(r.queues.wakeAt(), s.offerDeadline(), s.promiseDeadline())
	for i := range r.reads.parked {
		at = min(at, r.reads.parked[i].Until)
	}
	if r.writes.deferred {
		at = min(at, s.lastTick+time.Duration(commitDelayTicks-r.writes.deferredTicks)*tickTime)
	}
	if r.ready && !sole && r.mayTransfer() {
		at = min(at, s.lastTick+time.Duration(r.reconfiguration.transferDelay)*tickTime)
	}
	return max(at, 0)
}

// countsTicks reports whether the replica waits for something that only ticks advance.
func (r *Replica) countsTicks() bool {
	t := &r.trimmer
	return len(r.reads.parked) > maxQuietParked || r.transactions.waiting() || r.checkpoint.turn.waiting ||
		t.pace.busy || t.awaits != 0 || t.compacted.delayed || r.restored.pending ||
		r.writes.deferred && r.log.changed > r.writes.writtenCommit ||
		!r.reconfiguration.settled() || r.ready && (r.retainer.lostStart() || r.choice.own() != r.choice.noticed)
}

// skipTicks accounts for ticks that a sleeping replica did not get.
func (r *Replica) skipTicks(n int) {
	r.reconfiguration.transferDelay = max(0, r.reconfiguration.transferDelay-n)
	r.trimmer.compacted.elected -= n
	if r.writes.deferred {
		r.writes.deferredTicks += n
	}
}

// quietLeader reports whether the replica leads, has applied its whole log, and has no change of the
// configuration to make.
func (r *Replica) quietLeader() bool {
	return r.ready && r.AppliedAll() != 0 && r.reconfiguration.settled() && r.reconfiguration.isSealed()
}

// awaitsFollowers reports whether a leader needs Raft's clock for a ReadIndex, a snapshot or a transfer.
func (r *Replica) awaitsFollowers() bool {
	return len(r.reads.latest) > 0 || len(r.peers.snapshots) > 0 || r.node.BasicStatus().LeadTransferee != 0
}
