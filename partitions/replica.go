package partitions

import (
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"

	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// Options make a Replica.
type Options struct {
	Partition id.Partition
	Replica   id.Replica // the log must have been made for it
	Node      id.Node    // where it lives
	Log       Log
	Fold      func() StateMachine // makes the partition's state machine, which has applied nothing; nil for ordinary partitions
	Settings  Settings
	Limits    Limits       // zero fields take their defaults
	CatchUp   CatchUpQuota // nil: followers that are behind are sent what they lack as fast as they take it
	// Full tells whether the disk of another broker is full, or was not long ago: its replicas are not to lead. nil: none is.
	Full func(id.Node) bool
	// Congested reports whether the link to another broker is busy with bulk data. nil: none is.
	Congested func(id.Node) bool
	// Prove has every election written before it counts: the log failed lately, and a leader that cannot write would refuse nobody.
	Prove bool
	// Scratch provides the buffers in which proposals are encoded. nil: each one is allocated.
	Scratch Scratch
	// Queues returns the settings of queues. nil: none is known.
	Queues queues.Lookup
	// ExtendCheckpoints reports whether the cluster has reached feature level 10. nil: it has not.
	ExtendCheckpoints func() bool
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
	// TrimDelayTicks is how long a leader keeps compacted entries for a lagging follower; default 10 minutes.
	TrimDelayTicks int
	// ComparisonHoldSeconds is how long comparisons can postpone compaction without a break; default 1 hour.
	ComparisonHoldSeconds int
}

// DefaultLimits are what zero fields of Limits stand for.
var DefaultLimits = Limits{
	TailBytes:        1 << 20,
	UncommittedBytes: 64 << 20,
	ParkedFetches:    10_000,
	OpenTransactions: 5_000,
	Producers:        10_000,
	CheckpointBytes:  64 << 20,
	AbortedRanges:    4096,
	TrimDelayTicks:   10 * 60 * 1000 / TickMillis,

	ComparisonHoldSeconds: 3600,
}

// Replica is one copy of a partition: raft's state machine for one group, the offsets, the producers and the waiting
// requests above it. It decides and does nothing: what it wants done it leaves in its Outbox, to be taken after every call.
// It belongs to one owner at a time and is not safe for concurrent use.
type Replica struct {
	replicaState

	clock  entryClock
	node   *raft.RawNode
	role   Role
	leader id.Replica

	writes  writes  // handed out, not yet durable
	leading leading // what only a ready leader has; zero otherwise
	parked  []Fetch // in order of arrival; every Offset lies at or above its readEnd
	starts  []start // log starts proposed and not applied
	full    error   // why batches are refused while the disk is below its reserve; nil otherwise
	latest  []latest

	aborted         AbortedRanges
	checkpoint      checkpointing
	epochs          epochStarts
	trimming        trimming
	retaining       retaining
	peers           peers
	reconfiguration reconfiguration
	catchUp         catchUpReads
	counts          Counts

	compactor    compactor
	queues       queueServer
	transactions transactionWriter
}

// replicaState is the part of a Replica that its features share. A feature adds to the outbox and
// only reads the other fields. For anything else it calls its host interface.
type replicaState struct {
	options Options
	limits  Limits
	fold    StateMachine // nil for ordinary partitions
	log     *raftLog     // Raft's view of the log; its tail also serves fetches
	term    id.Term
	ready   bool    // the replica leads and has applied the empty entry of its own term
	failure error   // set once, when the replica cannot continue; reported in Outbox.Failed
	applied applied // the state as of the last applied entry
	outbox  Outbox
}

// New builds a replica on an opened log and replays what its newest checkpoint does not cover. A replica that votes alone
// campaigns at once. The first Outbox holds what all of that wants done. It returns an error that unwraps to ErrDamaged
// when the log cannot be trusted, or ErrMisplaced when it was made for another replica.
func New(o Options, now Moment) (*Replica, error) {
	found := o.Log.Recovered()
	if found.Damage != nil {
		return nil, fmt.Errorf("replica %d of %v: %s: %w", o.Replica, o.Partition, found.Damage.Reason, ErrDamaged)
	}
	if found.Replica != o.Replica {
		return nil, fmt.Errorf("replica %d of %v: the log belongs to replica %d: %w",
			o.Replica, o.Partition, found.Replica, ErrMisplaced)
	}
	commit, changed, err := committed(o.Log, found)
	if err != nil {
		return nil, fmt.Errorf("replica %d of %v: cannot read the entries after entry %d: %w", o.Replica,
			o.Partition, found.HardState.Commit, err)
	}
	found.HardState.Commit = commit
	r := &Replica{
		replicaState: replicaState{options: o, limits: o.Limits.orDefaults(), term: found.HardState.Term},
		clock:        newEntryClock(now), role: RoleFollower, catchUp: catchUpReads{quota: o.CatchUp},
	}
	r.compactor = compactor{
		replicaState: &r.replicaState, host: r, trimming: &r.trimming, peers: &r.peers,
		store: StoreOf(o.Log), manifest: ManifestOf(o.Log),
	}
	r.queues = queueServer{replicaState: &r.replicaState, host: r, compactor: &r.compactor, aborted: &r.aborted}
	r.transactions = transactionWriter{replicaState: &r.replicaState, host: r}
	if o.Fold != nil {
		r.fold = o.Fold()
	}
	r.writes.state, r.writes.told = found.HardState, found.HardState.Commit
	if err := r.restore(found); err != nil {
		return nil, err
	}
	r.log = newRaftLog(o.Log, found, r.limits.TailBytes)
	r.log.changed = changed
	r.role = r.standing()
	node, err := raft.NewRawNode(r.raftConfig(found))
	if err != nil {
		return nil, fmt.Errorf("replica %d of %v: %w", o.Replica, o.Partition, err)
	}
	r.node = node
	r.drain()
	if c := r.applied.configuration; r.failure == nil && len(c.Voters) == 1 && c.votes(o.Replica) && len(c.Outgoing) == 0 {
		r.step(node.Campaign) // nobody else can
	}
	if r.failure != nil {
		return nil, fmt.Errorf("replica %d of %v: replay: %w", o.Replica, o.Partition, r.failure)
	}
	r.applied.findLargeGaps(o.Log)
	if r.compactor.manifest.Through > 0 {
		r.SaveCheckpoint() // the trim needs one
	}
	r.considerTrim() // a stop may have interrupted the last one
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
	return l
}

// restore takes the applied state from the newest checkpoint.
func (r *Replica) restore(found Recovered) error {
	r.applied = newApplied(r.limits.Producers)
	if found.Base != nil {
		r.trimming = trimming{base: found.Base, start: found.Base.LogStart}
	}
	c := found.Newest
	if c == nil {
		return nil // registered and empty: everything comes with its first snapshot
	}
	r.applied.restore(c)
	r.aborted = c.Aborted.clipped()
	if found.Base != nil {
		r.aborted.trim(found.Base)
	}
	r.reconfiguration.sealed = c.Assignment == 0
	r.checkpoint.saved, r.checkpoint.start = c.Index, c.LogStart
	if r.fold != nil && c.Fold != nil {
		if err := r.fold.Restore(c.Fold); err != nil {
			if !errors.Is(err, ErrNewer) {
				err = fmt.Errorf("%w: %w", err, ErrDamaged)
			}
			return fmt.Errorf("replica %d of %v: cannot restore the state from the checkpoint at entry %d: %w",
				r.options.Replica, r.options.Partition, c.Index, err)
		}
	}
	return nil
}

func (r *Replica) raftConfig(found Recovered) *raft.Config {
	return &raft.Config{
		ID:                        uint64(r.options.Replica),
		ElectionTick:              ElectionTicks,
		HeartbeatTick:             HeartbeatTicks,
		Storage:                   r.raftStorage(found),
		Applied:                   uint64(r.applied.index),
		AsyncStorageWrites:        true,
		MaxSizePerMsg:             maxAppendBytes,
		MaxCommittedSizePerReady:  4 << 20,
		MaxUncommittedEntriesSize: uint64(r.limits.UncommittedBytes),
		MaxInflightMsgs:           64,
		MaxInflightBytes:          16 << 20,
		CheckQuorum:               true,
		PreVote:                   true,
		ReadOnlyOption:            raft.ReadOnlySafe,
		Logger:                    raftLogger{},
		DisableProposalForwarding: true, // the leader stamps offsets: nobody else may propose
		StepDownOnRemoval:         true,
	}
}

func (r *Replica) raftStorage(found Recovered) *raftStorage {
	return &raftStorage{
		log: r.log, state: found.HardState, newest: found.Newest, base: func() *Checkpoint { return r.trimming.base },
		applied: func() id.Index { return r.applied.index }, catchUp: &r.catchUp,
	}
}

func (r *Replica) votesAlone() bool {
	c := r.applied.configuration
	return len(c.Voters) == 1 && c.Voters[0] == r.options.Replica && len(c.Outgoing) == 0 && len(c.Learners) == 0
}

// standing is the role of one who neither leads nor campaigns.
func (r *Replica) standing() Role {
	if r.applied.configuration.votes(r.options.Replica) {
		return RoleFollower
	}
	return RoleLearner
}

// Tick tells that time has passed; call it every TickMillis unless the replica is Idle. It ends waits whose time is over, by the
// monotonic clock, and counts for everything else that lasts: elections, heartbeats, snapshots under way.
func (r *Replica) Tick(now time.Duration) {
	if r.failure != nil {
		return
	}
	// A campaign that began anew before its first vote is durable would ask a busy disk for another one, and so on without end.
	if !r.electing() && !r.skipsTick() {
		r.step(func() error { r.node.Tick(); return nil })
	}
	r.peers.tick()
	r.catchUp.tick(r.applied.index, r.log.last)
	r.peers.silent++
	if r.role == RoleLeader {
		r.peers.silent = 0
	}
	r.endWaits(now)
	r.transactions.tick(now)
	r.queues.tick(now)
	r.watchSnapshots()
	if r.trimming.compacted.tick() {
		r.considerTrim()
	}
	r.stepReconfiguration()
	r.flushCommit()
}

// Idle tells that ticks would change nothing: the only replica of its partition leads it, nobody waits, everything known is
// handed to the disk, and no other replica is wanted.
func (r *Replica) Idle() bool {
	return r.failure != nil || r.ready && r.votesAlone() && len(r.parked) == 0 && !r.writes.deferred && r.settled() && r.reconfiguration.sealed &&
		!r.transactions.waiting() && r.queues.wakeAt() == queues.Never
}

// StateMachine is the partition's state machine as of the last applied entry; nil for ordinary partitions. It is the replica's own: whoever looks at
// it changes nothing.
func (r *Replica) StateMachine() StateMachine { return r.fold }

// Configure replaces the topic's settings; batches proposed from now on follow them.
func (r *Replica) Configure(s Settings) {
	if s.Retention != r.options.Settings.Retention {
		r.retaining.reset()
	}
	if s.Compaction != r.options.Settings.Compaction {
		r.compactor.replan()
	}
	r.options.Settings = s
}

// CachedBytes is how much memory DropCache lets go of.
func (r *Replica) CachedBytes() int { return r.log.tail.cached + r.queues.cachedBytes() }

// DropCache lets go of the memory that only makes the next requests quicker. Fetches of what was written until now are answered from the log.
func (r *Replica) DropCache() {
	r.log.tail.dropApplied()
	r.queues.dropCache()
}

// Rest drops the cache, because nobody has written for a while. The log has closed the segment that was written to: what was deleted in there can
// leave now.
func (r *Replica) Rest() {
	r.DropCache()
	r.log.tail.recent = r.log.tail.first
	r.trimming.start, r.trimming.saved = 0, 0
	r.checkpointQueueEntries()
	r.considerTrim()
}

// Close ends the replica: what is proposed and unanswered gets ErrOutcomeUnknown, everything else that waits
// ErrNotReady. Take the last Outbox afterwards.
func (r *Replica) Close() {
	if r.failure == nil {
		r.fail(ErrClosed)
		r.outbox.Failed = nil
	}
	r.role = RoleStopped
}

// Outbox takes what the replica wants done since the last call. The caller owns it.
func (r *Replica) Outbox() Outbox {
	if r.leading.undrained {
		r.leading.undrained = false
		r.drain()
	}
	r.queues.collect()
	o := r.outbox
	r.outbox = Outbox{}
	return o
}

// step runs one call into raft and everything that follows from it.
func (r *Replica) step(f func() error) error {
	if err := f(); err != nil {
		return err
	}
	r.drain()
	return nil
}

// fail ends the replica for a reason of the world's: whoever waits is told, and the owner finds it in the Outbox.
func (r *Replica) fail(err error) {
	r.failure = err
	r.outbox.Failed = err
	r.resign(fmt.Errorf("replica closed: %w", ErrNotReady))
	r.role, r.leader = RoleStopped, 0
	if errors.Is(err, ErrDamaged) {
		r.role = RoleQuarantined
	}
}
