package actors

import (
	"sync/atomic"
	"time"

	"troupe/actors/internal/beats"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// sleeps reports whether this broker lets idle partitions sleep.
func (s *shared) sleeps() bool { return !s.limits.NoSleep }

// sleepState is what a partition publishes so that the broker can wake it.
type sleepState struct {
	wakeAt atomic.Int64  // monotonic time of the next tick that it needs while it is not ticking; 0 for none
	offers atomic.Bool   // it leads, and its followers may be asleep
	leader atomic.Uint64 // the broker of the leader that it follows, or 0
	// electing is set from when the linkWatch wakes it until it has a leader that it hears.
	electing atomic.Bool
	notices  unreadNotices
}

// contactsChanged makes a partition look at the links to its other brokers.
type contactsChanged struct{ unlogged }

// sleepRunner connects a replica's sleep (partitions/replica/sleep.go) to the beats of its broker, and publishes
// when the replica needs a tick.
type sleepRunner struct {
	featureBase
	host sleepHost

	// These are as of the last turn.
	open    bool
	leader  id.Node
	applied id.Index

	// A sleeping leader gets no ticks for watchFollowers, so it takes samples when its absent followers change.
	absent   uint64
	samples  int // still to take
	sampleAt time.Duration
}

// sleepHost is what a sleepRunner needs from its partition.
type sleepHost interface {
	active() *replicaInstance
	running() bool
	others() []id.Node
	sampleFollowers()
}

// unknownAbsent is a value of sleepRunner.absent that makes the next sleep take samples.
const unknownAbsent = ^uint64(0)

func (r *sleepRunner) Reset() { *r = sleepRunner{featureBase: r.featureBase, host: r.host} }

// Start wakes a leader that sleeps without this replica.
func (r *sleepRunner) Start() { r.notifyAll() }

// Stop wakes the replicas that rely on this one.
func (r *sleepRunner) Stop() {
	if r.open || r.sleep.offers.Load() {
		r.notifyAll()
	}
	r.open = false
	r.sleep.offers.Store(false)
	r.sleep.leader.Store(0)
	r.sleep.wakeAt.Store(0)
	r.sleep.electing.Store(false)
}

// notifyAll sends the partition's other brokers a zero notice.
func (r *sleepRunner) notifyAll() {
	if r.seams.Peers == nil || r.partition.Topic < catalog.FirstUserTopic {
		return
	}
	for _, n := range r.host.others() {
		r.post(replica.SleepNotice{Node: n})
	}
}

func (r *sleepRunner) post(n replica.SleepNotice) {
	r.peers.to(n.Node).beats.Post(beats.Notice{Partition: r.partition, Term: n.Term, Round: n.Round})
}

func (r *sleepRunner) Handle(message any) {
	if _, ok := message.(contactsChanged); ok && r.host.running() {
		r.host.active().replica.Sleep().CheckContacts(r.seams.Clock.Now().Elapsed)
	}
}

// beginTurn brings a sleeping replica up to date before it gets messages or requests.
func (r *sleepRunner) beginTurn() {
	if r.open {
		r.Handle(contactsChanged{})
	}
}

// EndTurn publishes the replica's part in the sleep. One that has just begun gets another tick, because
// the linkWatch may have passed it over meanwhile.
func (r *sleepRunner) EndTurn() (needsTicks bool) {
	replica := r.host.active().replica
	s, raft := replica.Sleep().Status(), replica.RaftStatus()
	if raft.Applied != r.applied {
		r.applied = raft.Applied
		r.schedule.noteChange()
	}
	leader := raft.LeaderNode
	if leader == r.node {
		leader = 0
	}
	begun := s.Open && (!r.open || leader != r.leader)
	if begun || s.Open != r.open || leader != r.leader {
		r.open, r.leader = s.Open, leader
		r.sleep.offers.Store(s.Open && raft.Ready)
		r.sleep.leader.Store(uint64(leader))
	}
	if begun {
		for _, n := range r.host.others() {
			r.peers.to(n).beats.Start()
		}
	}
	if r.sleep.electing.Load() && raft.Leader != 0 && raft.Silent <= 2*partitions.HeartbeatTicks {
		r.sleep.electing.Store(false)
	}
	r.watchAbsent(s, raft.Ready)
	return begun
}

// watchAbsent keeps address.lags true while a leader sleeps.
func (r *sleepRunner) watchAbsent(s replica.SleepStatus, leads bool) {
	if !s.Asleep || !leads {
		if lags := r.lags.Load(); r.samples > 0 || lags != nil && len(*lags) > 0 {
			r.absent, r.samples = unknownAbsent, 0
		}
		return
	}
	now := r.seams.Clock.Now().Elapsed
	if s.Absent != r.absent {
		r.absent, r.samples, r.sampleAt = s.Absent, 2, now
	}
	if r.samples > 0 && now >= r.sampleAt {
		r.samples, r.sampleAt = r.samples-1, now+laggingEvery*tickTime
		r.host.sampleFollowers()
	}
}

// wakeAt returns when the replica needs its next tick, or 0 if it needs every one.
func (r *sleepRunner) wakeAt() time.Duration {
	self := r.host.active().replica
	if self.Idle() {
		return replica.NoDeadline
	}
	at := self.WakeAt()
	if r.samples > 0 {
		at = min(at, r.sampleAt)
	}
	return at
}
