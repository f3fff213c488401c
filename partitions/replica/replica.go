package replica

import (
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"

	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// Options configure a Replica.
type Options struct {
	Partition id.Partition
	Replica   id.Replica // the log must have been created for it
	Node      id.Node    // the node that hosts it
	Log       partitions.Log
	Fold      func() partitions.StateMachine // creates an empty state machine for an internal partition; nil for ordinary partitions
	Settings  partitions.Settings
	Limits    Limits       // zero fields take their defaults
	CatchUp   CatchUpQuota // nil: lagging followers catch up without a rate limit
	// Full reports whether another broker's disk is full, or was recently, so that its replicas
	// should not lead. nil: none is.
	Full func(id.Node) bool
	// FullNow reports whether another broker's disk is full. nil: batches may use the followers' reserves.
	FullNow func(id.Node) bool
	// Congested reports whether the link to another broker is busy with bulk data. nil: none is.
	Congested func(id.Node) bool
	// Prove makes every election wait for a successful write. It is set after the log has failed,
	// so that a replica that cannot write does not become the leader.
	Prove bool
	// Buffers returns a Buffer of at least size bytes for a batch, or nil if it should be allocated.
	// nil: all are.
	Buffers func(size int) partitions.Buffer
	// SerialWrites says that the owner starts no write while another is pending. A sole replica
	// then collects its proposals until Persisted.
	SerialWrites bool
	// Queues returns the settings of queues. nil: none is known.
	Queues queues.Lookup
	// Holders returns the queues for which inherited retention keeps records. nil: there is none.
	Holders func() []partitions.Holder
	// Refusal returns why batches of clients are rejected, which must unwrap to ErrDiskFull, or nil. It may be nil.
	Refusal func() error
	// DatesRecords reports whether the cluster has reached feature level 31. nil: it has not.
	DatesRecords func() bool
	// ExtendCheckpoints reports whether the cluster has reached feature level 10. nil: it has not.
	ExtendCheckpoints func() bool
	// FollowerReads reports whether the replica should serve fetches while it follows. nil: it should not.
	FollowerReads func() bool
	// Demoted returns why a broker, which may be this one, should not lead, apart from its disk. nil: all
	// may lead.
	Demoted func(id.Node) partitions.DemotionCause
	// MayCheckpoint reports whether a checkpoint that is not urgent may be saved now. If not, the replica
	// asks again at each tick, for a few seconds. nil: it may.
	MayCheckpoint func() bool
	// Clock returns how the broker's clock compares with the others. nil: it is as the last call of Retain
	// or Compactor.Tick said, and is not confirmed.
	Clock func() ClockStatus
	// ScheduleCacheBytes returns queues.View.CacheBytes. nil: the queues use their own limit.
	ScheduleCacheBytes func() int
	// RoundTrip returns the recent round-trip time to another broker, or 0 if it is unknown or the link is
	// down. nil: it is unknown.
	RoundTrip func(id.Node) time.Duration
	// WriteTime returns how long another broker's writes take to become durable, or 0 if that is
	// unknown. nil: it is unknown.
	WriteTime func(id.Node) time.Duration
	// Integrity reports whether the cluster is known to have reached feature level 20. It decides
	// only what the replica sends and writes, because a peer may know the level first. nil: it has not.
	Integrity func() bool
	// ExtendMessages is like Integrity, for feature level 27.
	ExtendMessages func() bool
	// Restored is set if all brokers were restored from snapshots, which makes the first election
	// unanimous. It reports whether a broker, which may be this one, is ready for that election.
	Restored func(id.Node) bool
	// Readmitted is set if the log may be an older copy, and Restored is not. See termSkip.
	Readmitted bool
	// AfterTermSkip, if set, returns a batch that a leader appends before any other, once a readmitted
	// replica has taken part in an election. It may return nil.
	AfterTermSkip func() []byte
	// BackgroundReads says that the owner reads applied entries for other replicas, so that no call waits for
	// that: see Backlog and Outbox.PointReads. CatchUp then limits only ReserveCatchUp.
	BackgroundReads bool
	// Contact returns what is known of a broker from its link, or the incarnation of this one. nil: nothing is.
	Contact func(id.Node) Contact
	// MaySleep reports whether an idle partition may sleep: see sleep.go. That needs Contact.
	// nil: it may not.
	MaySleep func() bool
}

// Limits bound what a replica holds in memory.
type Limits struct {
	TailBytes        int // applied entries kept in memory for fetches; default 1 MiB
	UncommittedBytes int // proposed and not yet applied; above it ErrThrottled; default 64 MiB
	ParkedFetches    int // above it ErrThrottled; default 10,000
	Producers        int // idempotent producers remembered; the least recently used is forgotten; default 10,000
	OpenTransactions int // above it ErrTooManyTransactions; default 5,000
	CheckpointBytes  int // of applied payload between two checkpoints; default 64 MiB

	// AbortedRanges is how many aborted ranges move from memory to a file at once; default 4,096.
	AbortedRanges int
	// Compaction sets the sizes of compaction passes and their output.
	Compaction compaction.Limits
	// TrimDelayTicks is how long a leader keeps compacted entries for a lagging follower, and how
	// long a trim waits for a kept state; default 10 minutes.
	TrimDelayTicks int
	// ComparisonHoldSeconds is how long comparisons can postpone compaction without a break; default 1 hour.
	ComparisonHoldSeconds int
	// TierSegmentBytes is the max size of a tiered segment, approximately; default 64 MiB.
	TierSegmentBytes int
	// MinSegmentMillis is the shortest span after which segment.ms closes a segment of the log;
	// default 15 s.
	MinSegmentMillis int
}

// DefaultLimits has the values for zero fields of Limits.
var DefaultLimits = Limits{
	TailBytes:        1 << 20,
	UncommittedBytes: 64 << 20,
	ParkedFetches:    10_000,
	OpenTransactions: 5_000,
	Producers:        10_000,
	CheckpointBytes:  64 << 20,
	AbortedRanges:    4096,
	TrimDelayTicks:   10 * 60 * 1000 / partitions.TickMillis,

	ComparisonHoldSeconds: 3600,
	TierSegmentBytes:      64 << 20,
	MinSegmentMillis:      15_000,
}

// Replica is one copy of a partition: a Raft group member, with the partition's offsets, producers
// and pending requests. It does no writes itself, and reads only its Log. It leaves work in its
// Outbox, which the owner must take after every call. It is not safe for concurrent use.
type Replica struct {
	replicaState

	clock  entryClock
	node   raftNode
	role   partitions.Role
	leader id.Replica

	// undrained is set if Raft has input whose output drain has not processed yet.
	undrained bool

	writes  writes  // submitted, not yet durable
	leading leading // zero unless the replica is a ready leader
	full    error   // why batches are rejected while the disk is below its reserve; nil otherwise

	aborted         partitions.AbortedRanges
	buffers         entryBuffers
	checkpoint      checkpointing
	trimmer         trimmer
	retainer        retainer
	peers           peers
	reconfiguration reconfiguration
	catchUp         catchUpReads

	reads        Reads
	compactor    Compactor
	queues       Queues
	transactions transactionWriter
	tiering      Tiering
	summarizer   summarizer

	followerReads followerReads
	choice        leaderChoice
	logCheck      logCheck
	restored      restoredElection
	termSkip      termSkip
	sleep         Sleeper
	crash         crashElection
}

// replicaState is the part of a Replica that its features share. A feature adds to the outbox and
// the counts, and only reads the other fields. For anything else it calls its host interface.
type replicaState struct {
	options      Options
	limits       Limits
	stateMachine partitions.StateMachine // nil for ordinary partitions
	log          *raftLog                // Raft's view of the log; its tail also serves fetches
	term         id.Term
	ready        bool    // the replica leads and has applied the empty entry of its own term
	failure      error   // set once, when the replica cannot continue; reported in Outbox.Failed
	applied      applied // the state as of the last applied entry
	outbox       Outbox
	counts       partitions.Counts
}

// integrity reports whether the replica may use the formats of feature level 20.
func (r *replicaState) integrity() bool { return r.options.Integrity != nil && r.options.Integrity() }

// New creates a replica on an open log, and replays the entries after its newest checkpoint. A sole
// voter campaigns at once. The first Outbox holds the resulting work. The error unwraps to
// ErrDamaged if the log cannot be trusted, or to ErrMisplaced if it belongs to another replica.
func New(o Options, now partitions.Moment) (*Replica, error) {
	found := o.Log.Recovered()
	if found.Damage != nil {
		return nil, fmt.Errorf("replica %d of %v: %s: %w", o.Replica, o.Partition, found.Damage.Reason, partitions.ErrDamaged)
	}
	if found.Replica != o.Replica {
		return nil, fmt.Errorf("replica %d of %v: the log belongs to replica %d: %w",
			o.Replica, o.Partition, found.Replica, partitions.ErrMisplaced)
	}
	commit, changed, err := committed(o.Log, found)
	if err != nil {
		return nil, fmt.Errorf("replica %d of %v: cannot read the entries after entry %d: %w", o.Replica,
			o.Partition, found.HardState.Commit, err)
	}
	found.HardState.Commit = commit
	r := &Replica{
		replicaState: replicaState{options: o, limits: o.Limits.orDefaults(), term: found.HardState.Term},
		clock:        newEntryClock(now), role: partitions.RoleFollower, catchUp: catchUpReads{quota: o.CatchUp},
	}
	r.connect(now)
	if o.Fold != nil {
		r.stateMachine = o.Fold()
	}
	r.writes.state, r.writes.writtenCommit = found.HardState, found.HardState.Commit
	if err := r.restore(found); err != nil {
		return nil, err
	}
	r.log = newRaftLog(o.Log, found, r.limits.TailBytes)
	r.log.changed, r.buffers = changed, newEntryBuffers(o)
	r.role = r.passiveRole()
	lastTerm, _ := r.logCheck.termAt(r.log.last)
	r.termSkip = termSkip{replicaState: &r.replicaState, pending: o.Readmitted, from: lastTerm}
	node, err := raft.NewRawNode(r.raftConfig(found))
	if err != nil {
		return nil, fmt.Errorf("replica %d of %v: %w", o.Replica, o.Partition, err)
	}
	r.node = raftNode{raw: node, maxUncommitted: r.limits.UncommittedBytes}
	r.drain()
	if c := r.applied.configuration; r.failure == nil && len(c.Voters) == 1 && c.Votes(o.Replica) && len(c.Outgoing) == 0 &&
		!r.restored.pending {
		r.step(r.node.Campaign) // it is the only voter
	}
	if r.failure != nil {
		return nil, fmt.Errorf("replica %d of %v: replay: %w", o.Replica, o.Partition, r.failure)
	}
	r.applied.findLargeGaps(o.Log)
	if len(r.applied.nodes) > 1 { // so that no election waits for this read, unless it fails now
		r.applied.history.Fingerprint, r.applied.history.Since, _ = r.logCheck.fingerprintAt(r.applied.index)
	}
	r.trimmer.resumeTrim()
	return r, nil
}

func (l Limits) orDefaults() Limits {
	fill := func(v *int, otherwise int) {
		if *v == 0 {
			*v = otherwise
		}
	}
	fill(&l.AbortedRanges, DefaultLimits.AbortedRanges)
	fill(&l.TailBytes, DefaultLimits.TailBytes)
	fill(&l.UncommittedBytes, DefaultLimits.UncommittedBytes)
	fill(&l.OpenTransactions, DefaultLimits.OpenTransactions)
	fill(&l.ParkedFetches, DefaultLimits.ParkedFetches)
	fill(&l.Producers, DefaultLimits.Producers)
	fill(&l.CheckpointBytes, DefaultLimits.CheckpointBytes)
	fill(&l.ComparisonHoldSeconds, DefaultLimits.ComparisonHoldSeconds)
	fill(&l.TrimDelayTicks, DefaultLimits.TrimDelayTicks)
	fill(&l.TierSegmentBytes, DefaultLimits.TierSegmentBytes)
	fill(&l.MinSegmentMillis, DefaultLimits.MinSegmentMillis)
	return l
}

// restore loads the applied state from the newest checkpoint.
func (r *Replica) restore(found partitions.Recovered) error {
	r.applied = newApplied(r.limits.Producers)
	if found.Base != nil {
		r.trimmer.rebase(found.Base)
	}
	c := found.Newest
	if c == nil {
		return nil // the log is empty, and waits for its first snapshot
	}
	r.applied.restore(c)
	r.applied.tier, r.tiering.durable = found.TierState(), found.TierState()
	r.aborted = c.Aborted.Clipped()
	if found.Base != nil {
		r.aborted.Trim(found.Base)
	}
	r.reconfiguration.sealed = c.Assignment == 0
	r.checkpoint.saved, r.checkpoint.start = c.Index, c.LogStart
	if r.stateMachine != nil && c.Fold != nil {
		if err := r.stateMachine.Restore(c.Fold); err != nil {
			if !errors.Is(err, partitions.ErrNewer) {
				err = fmt.Errorf("%w: %w", err, partitions.ErrDamaged)
			}
			return fmt.Errorf("replica %d of %v: cannot restore the state from the checkpoint at entry %d: %w",
				r.options.Replica, r.options.Partition, c.Index, err)
		}
	}
	return nil
}

func (r *Replica) raftConfig(found partitions.Recovered) *raft.Config {
	return &raft.Config{
		ID:                        uint64(r.options.Replica),
		ElectionTick:              partitions.ElectionTicks,
		HeartbeatTick:             partitions.HeartbeatTicks,
		Storage:                   r.raftStorage(found),
		Applied:                   uint64(r.applied.index),
		AsyncStorageWrites:        true,
		MaxSizePerMsg:             maxAppendBytes,
		MaxCommittedSizePerReady:  4 << 20,
		MaxUncommittedEntriesSize: 0, // raftNode enforces the limit
		MaxInflightMsgs:           64,
		MaxInflightBytes:          16 << 20,
		CheckQuorum:               true,
		PreVote:                   true,
		ReadOnlyOption:            raft.ReadOnlySafe,
		Logger:                    raftLogger{},
		DisableProposalForwarding: true, // only the leader may propose, because it assigns the offsets
		StepDownOnRemoval:         true,
	}
}

func (r *Replica) raftStorage(found partitions.Recovered) *raftStorage {
	return &raftStorage{
		log: r.log, state: found.HardState, newest: found.Newest, base: r.trimmer.snapshotBase,
		applied: func() id.Index { return r.applied.index }, catchUp: &r.catchUp, background: r.options.BackgroundReads,
	}
}

func (r *Replica) votesAlone() bool {
	c := r.applied.configuration
	return len(c.Voters) == 1 && c.Voters[0] == r.options.Replica && len(c.Outgoing) == 0 && len(c.Learners) == 0
}

// passiveRole returns the replica's role when it neither leads nor campaigns.
func (r *Replica) passiveRole() partitions.Role {
	if r.applied.configuration.Votes(r.options.Replica) {
		return partitions.RoleFollower
	}
	return partitions.RoleLearner
}

// Tick advances the replica's timers. Call it every TickMillis, unless the replica is Idle or WakeAt
// names a later time. Request deadlines are compared with the monotonic time now; elections, heartbeats
// and snapshot timeouts count ticks.
func (r *Replica) Tick(now time.Duration) {
	if r.failure != nil {
		return
	}
	if r.sleep.tick(now); r.sleep.holdsClock() {
		r.peers.tick()
	} else {
		r.tickRaft()
	}
	r.crash.tick()
	if r.ready {
		r.leading.commits.tick(r.applied.index)
		r.retainer.restoreLostStart()
		r.prepareSpareBase()
	} else {
		r.skipToSegmentsEnd()
	}
	r.restored.tick(r.leader)
	r.catchUp.tick(r.applied.index, r.log.last)
	r.followerReads.tick(now)
	r.reads.endWaits(now)
	r.transactions.tick(now)
	r.queues.tick(now)
	r.watchSnapshots()
	if r.checkpoint.turn.tick(r.options.MayCheckpoint) {
		r.SaveCheckpoint()
	}
	r.trimmer.tickTrim()
	r.reconfiguration.stepReconfiguration()
	r.flushCommit()
}

// tickRaft advances the clock of elections and heartbeats.
func (r *Replica) tickRaft() {
	// Restarting a campaign before its votes are durable would queue another write on a busy disk,
	// and could repeat forever.
	awaitsVotes := r.writes.awaitsVotes(r.role, r.leader)
	if !awaitsVotes && !r.skipsTick() && !r.restored.holdsSoleVoter() {
		r.step(func() error { r.node.Tick(); return nil })
	}
	r.peers.tick()
	r.peers.silentTicks++
	if r.role == partitions.RoleLeader {
		r.peers.silentTicks = 0
	}
	if r.choice.campaignDue() || !awaitsVotes && r.choice.campaignsEarly() {
		r.step(r.node.Campaign)
	}
}

// Idle reports whether ticks would change nothing: the replica is its partition's only member and
// leads it, no request, checkpoint or trim is waiting, no write is deferred, and the assignment is reached.
func (r *Replica) Idle() bool {
	return r.failure != nil || r.ready && r.votesAlone() && len(r.reads.parked) == 0 && !r.writes.deferred && r.reconfiguration.settled() && r.reconfiguration.isSealed() &&
		!r.transactions.waiting() && r.queues.wakeAt() == queues.Never && !r.checkpoint.turn.waiting && !r.trimmer.trimDelayed() &&
		!r.retainer.lostStart()
}

// StateMachine returns the partition's state machine as of the last applied entry, or nil for an
// ordinary partition. The caller must not modify it.
func (r *Replica) StateMachine() partitions.StateMachine { return r.stateMachine }

// Configure replaces the topic's settings; batches proposed from now on follow them.
func (r *Replica) Configure(s partitions.Settings) {
	if s.Retention != r.options.Settings.Retention {
		r.retainer.reset()
	}
	if s.Compaction != r.options.Settings.Compaction {
		r.compactor.replan()
	}
	r.options.Settings = s
}

// CachedBytes returns how much memory DropCache would release.
func (r *Replica) CachedBytes() int { return r.log.tail.cached + r.queues.cachedBytes() }

// DropCache releases the replica's caches. Fetches of existing records are then served from the
// log.
func (r *Replica) DropCache() {
	r.log.tail.dropApplied()
	r.queues.dropCache()
}

// Rest drops the cache of a partition that has had no writes for a while. The log has closed its
// active segment, so the deleted records in that segment can now be trimmed.
func (r *Replica) Rest() {
	r.DropCache()
	r.node.release()
	r.log.tail.recent = r.log.tail.first
	r.trimmer.retry()
	r.trimmer.checkpointQueueEntries()
	r.trimmer.checkErasure()
	r.trimmer.considerTrim()
	r.trimmer.checkpointForTrim()
}

// Close stops the replica. Pending proposals fail with ErrOutcomeUnknown, and other pending
// requests with ErrNotReady. Take the last Outbox afterwards.
func (r *Replica) Close() {
	if r.failure == nil {
		r.fail(partitions.ErrClosed)
		r.outbox.Failed = nil
	}
	r.role = partitions.RoleStopped
}

// Outbox returns the work that has accumulated since the last call. The caller owns the result.
func (r *Replica) Outbox() Outbox {
	if !r.holdsProposals() {
		r.drainPending()
	}
	r.sleep.settle()
	r.queues.collect()
	r.leaseOutbox()
	o := r.outbox
	r.outbox = Outbox{}
	return o
}

// step makes one call into Raft, and processes its output.
func (r *Replica) step(f func() error) error {
	if err := f(); err != nil {
		return err
	}
	r.drain()
	return nil
}

// fail stops the replica because of an external error. It fails all pending requests, and reports
// err in the Outbox.
func (r *Replica) fail(err error) {
	r.failure = err
	r.outbox.Failed = err
	r.resign(fmt.Errorf("replica closed: %w", partitions.ErrNotReady))
	r.role, r.leader = partitions.RoleStopped, 0
	if errors.Is(err, partitions.ErrDamaged) {
		r.role = partitions.RoleQuarantined
	}
}
