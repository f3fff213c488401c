package replica

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/tier"
)

// queueEntryCost is what a queue entry counts toward Limits.CheckpointBytes in addition to its
// payload. The entries are small, and their number determines how long a replay takes.
const queueEntryCost = 512

// QueueAnswer is the response to a request about a queue.
type QueueAnswer struct {
	Request partitions.Request
	queues.Answer
}

// QueueRead is a background read for a queue. The owner calls Run, and then Queues.ReadDone.
type QueueRead struct {
	read     *queues.Read
	aborted  partitions.AbortedRanges // empty unless the read is for read_committed
	rejected error
}

// Run reads batches for a queue. lend calls its argument with a decompressor. Errors are those of
// Read.Run, or ErrNotReady.
func (q *QueueRead) Run(log partitions.Log, lend func(func(*batch.Decompressor))) error {
	if q.rejected != nil {
		return q.rejected
	}
	err := q.read.Run(func(from id.Offset, maxBytes int) ([][]byte, error) {
		batches, err := log.ReadBatches(from, q.read.Until, maxBytes)
		if err != nil {
			return nil, err
		}
		return q.aborted.Filter(log.Aborted(), batches)
	}, lend)
	if _, missed := errors.AsType[*tier.Miss](err); (missed || errors.Is(err, partitions.ErrOffsetOutOfRange)) && q.read.Partial() {
		return nil // a read can be repeated only from its start, and the next one asks for the rest
	}
	if errors.Is(err, queues.ErrUndecodable) {
		return fmt.Errorf("%w: %v", partitions.ErrDamaged, err)
	}
	return err
}

// Queues is a replica's part of queues: see package queues. It connects a leading replica to its
// queues.Leader, which it creates on first use in a term.
type Queues struct {
	*replicaState
	host      queueHost
	reads     *Reads
	compactor *Compactor                // read only
	aborted   *partitions.AbortedRanges // read only

	leader *queues.Leader // nil until it is needed
	// expiring is the last log start that inherited retention has proposed in this term. All later updates
	// follow it in the log.
	expiring id.Offset
}

// queueHost is what Queues needs its replica to do.
type queueHost interface {
	serving() error
	entryTime(now partitions.Moment) id.Timestamp
	Believe(now partitions.Moment) partitions.Moment
	doubtsTime(now partitions.Moment) bool
	clockStatus() ClockStatus
	proposeQueueEntry(at id.Timestamp, payload []byte) error
}

// Queues returns the replica's part of queues.
func (r *Replica) Queues() *Queues { return &r.queues }

// State returns the applied state of the queues. The caller must not modify or keep it.
func (s *Queues) State() queues.Table { return s.applied.queues }

// queueLog implements queues.Host, whose methods are not for the replica's owner.
type queueLog struct{ *Queues }

// Propose implements queues.Host.
func (s queueLog) Propose(payload []byte, at id.Timestamp) error {
	return s.host.proposeQueueEntry(at, payload)
}

// Cached implements queues.Host.
func (s queueLog) Cached(from, until id.Offset, maxBytes int, readCommitted bool) ([][]byte, bool) {
	f := partitions.Fetch{Offset: from, MaxBytes: maxBytes, Isolation: partitions.ReadUncommitted}
	if readCommitted {
		f.Isolation = partitions.ReadCommitted
	}
	if s.reads.unsettled(from) != nil {
		return nil, false
	}
	return s.reads.keptBatches(f, until)
}

func (s *Queues) bounds() queues.Bounds {
	t := &s.applied.transactions
	return queues.Bounds{
		LogStart: max(s.applied.logStart, s.expiring), Stable: s.applied.stable(), HighWatermark: s.applied.next,
		Compacted:     max(s.compactor.manifest.Through, s.applied.tier.End),
		Transactional: t.used, OpenTransactions: len(t.open) > 0, CommittedEnd: t.readable,
	}
}

// ensureLeader returns a ready leader's queues.Leader, which it creates if necessary, and the
// current view of the partition.
func (s *Queues) ensureLeader(now partitions.Moment) (*queues.Leader, queues.View) {
	view := queues.View{Bounds: s.bounds(), Time: s.host.entryTime(now), Now: now.Elapsed}
	view.Gaps, view.Redated = &s.applied.gaps, s.applied.redating.Time
	view.Ahead, view.Doubted = view.Time-s.host.Believe(now).Time, s.host.doubtsTime(now)
	clock := s.host.clockStatus()
	view.Unconfirmed = !clock.Agreed && clock.Confirmed == partitions.Moment{}
	view.Jumped, view.Tiered = view.Time-view.Ahead < now.Time, s.applied.tier.End
	view.Mirror, view.Rewritten = s.options.Settings.Writers == partitions.MirrorOnly, s.compactor.manifest.Through
	if s.options.ScheduleCacheBytes != nil {
		view.CacheBytes = max(s.options.ScheduleCacheBytes(), 1)
	}
	if slices.ContainsFunc(s.applied.queues.States, func(q *queues.State) bool { return len(q.Zones) > 0 }) {
		view.LogBytes = s.options.Log.Size().Bytes + s.applied.tier.Bytes
	}
	if s.leader == nil {
		s.leader = queues.NewLeader(queueLog{s}, s.lookup, s.term, s.applied.queues, view)
	}
	return s.leader, view
}

func (s *Queues) lookup(q queues.ID) (config *queues.Config, deleted bool) {
	if s.options.Queues == nil {
		return nil, false
	}
	return s.options.Queues(q)
}

// Handle takes a request about a queue. The response comes through an Outbox. It works on a full disk,
// so that queues can drain. Errors in the response are those of package queues, ErrNotLeader,
// ErrNotReady, ErrThrottled, ErrOutcomeUnknown, and those of a read.
func (s *Queues) Handle(n partitions.Request, q queues.Request, now partitions.Moment) {
	config, deleted := s.lookup(q.Queue)
	crowded := q.Until > now.Elapsed && s.leader != nil && s.leader.Waiting(q.Queue) >= queues.MaxWaiters
	if crowded {
		q.Until = 0 // its acknowledgements are still applied
	}
	err := s.host.serving()
	switch {
	case err != nil:
	case deleted || config != nil && config.Topic != s.options.Partition.Topic:
		err = queues.ErrUnknown
	case config == nil:
		err = fmt.Errorf("the leader's catalog does not list queue %d yet: %w", q.Queue, partitions.ErrNotReady)
	case crowded && len(q.Acks) == 0:
		err = fmt.Errorf("%d requests are already waiting for records from this queue: %w",
			queues.MaxWaiters, partitions.ErrThrottled)
	default:
		leader, view := s.ensureLeader(now)
		leader.Handle(uint64(n), q, config, view)
		return
	}
	s.outbox.Queued = append(s.outbox.Queued, QueueAnswer{n, queues.Answer{Err: err, Term: s.term}})
}

// EndWait ends a request's wait for records, with an empty response. It ignores other
// requests.
func (s *Queues) EndWait(n partitions.Request) {
	if s.leader != nil {
		s.leader.EndWait(uint64(n))
	}
}

// InUse reports whether the partition has the state of any queue.
func (s *Queues) InUse() bool { return len(s.applied.queues.States) > 0 }

// Due reports whether Serve must be called before the next Outbox.
func (s *Queues) Due() bool {
	if s.leader != nil {
		return s.leader.Due(s.bounds())
	}
	return s.ready && s.InUse()
}

// Serve delivers records, and ends the locks, delays and waits whose time is over.
func (s *Queues) Serve(now partitions.Moment) {
	if s.host.serving() == nil {
		leader, view := s.ensureLeader(now)
		leader.Serve(view)
	}
}

// Tend applies changes of the catalog to the queues, and frees unused memory. Call it about once
// a second while InUse, even if the replica is Idle.
func (s *Queues) Tend(now partitions.Moment) {
	if s.InUse() {
		s.Serve(now)
	}
}

// ReadDone takes the outcome of a QueueRead. An error is passed on to the waiting requests.
func (s *Queues) ReadDone(q *QueueRead, err error) {
	if s.leader != nil {
		s.leader.ReadDone(q.read, err, s.applied.logStart)
	}
}

// DeadLettersDone reports that the letters of a job's records below an offset are written. If others
// are not, problem says why, and they are retried later.
func (s *Queues) DeadLettersDone(job *queues.DeadLetters, through id.Offset, problem string) {
	if s.leader != nil {
		s.leader.DeadLettersDone(job, through, problem)
	}
}

// Statuses describes the queues of a leader. It returns nil for other replicas.
func (s *Queues) Statuses() []queues.Status {
	if s.leader != nil {
		return s.leader.Statuses()
	}
	return nil
}

// describe returns Status.Queues.
func (s *Queues) describe() []queues.Status {
	if all := s.Statuses(); all != nil {
		return all
	}
	var all []queues.Status
	for _, q := range s.applied.queues.States {
		all = append(all, queues.Status{Queue: q.Queue, Totals: q.Totals})
	}
	return all
}

func (s *Queues) tick(now time.Duration) {
	if s.leader != nil {
		s.leader.Tick(now)
	}
}

func (s *Queues) dropCache() {
	if s.leader != nil {
		s.leader.DropCache()
	}
}

// wakeAt returns when the queues next need a tick, or queues.Never.
func (s *Queues) wakeAt() time.Duration {
	switch {
	case s.Due():
		return 0
	case s.leader == nil:
		return queues.Never
	}
	return s.leader.WakeAt()
}

// Schedule returns the monotonic time at which a scheduled record falls due for a waiting request, or
// NoDeadline. Tend at that time delivers it sooner than the next tick would. cached reports whether
// the queues use memory of Options.ScheduleCacheBytes.
func (s *Queues) Schedule() (releaseAt time.Duration, cached bool) {
	if s.leader != nil {
		return s.leader.Schedule()
	}
	return queues.Never, false
}

func (s *Queues) cachedBytes() int {
	if s.leader != nil {
		return s.leader.CachedBytes()
	}
	return 0
}

func (a *applied) stepQueue(e partitions.Entry) error {
	if err := a.queues.Apply(e.Payload); err != nil {
		return fmt.Errorf("entry %d: %v: %w", e.Index, err, partitions.ErrDamaged)
	}
	return nil
}

// entryApplied follows stepQueue. A leader is ready only after all entries of earlier terms, so an
// entry that its queues.Leader sees applied is one of its own.
func (s *Queues) entryApplied() {
	if s.leader != nil {
		s.leader.Committed()
	}
}

// collect moves the output of the queues to the outbox.
func (s *Queues) collect() {
	if s.leader == nil {
		return
	}
	out := s.leader.Output()
	for _, reply := range out.Replies {
		s.outbox.Queued = append(s.outbox.Queued, QueueAnswer{partitions.Request(reply.Request), reply.Answer})
	}
	for _, read := range out.Reads {
		job := &QueueRead{read: read, rejected: s.reads.unsettled(read.From())}
		if read.ReadCommitted {
			job.aborted = *s.aborted
		}
		s.outbox.QueueReads = append(s.outbox.QueueReads, job)
	}
	s.outbox.DeadLetters = append(s.outbox.DeadLetters, out.DeadLetters...)
}

// resign fails the pending requests when the replica stops leading.
func (s *Queues) resign(err error) {
	if s.leader != nil {
		s.leader.Resign(err, fmt.Errorf("this replica is no longer the leader of term %d: %w", s.term, partitions.ErrOutcomeUnknown))
		s.collect()
		s.leader = nil
	}
}

// restoreQueues returns the table of a checkpoint, which was validated when it was decoded.
func restoreQueues(c *partitions.Checkpoint) queues.Table {
	table, err := queues.ParseTable(c.Queues)
	if err != nil {
		panic(&partitions.InvariantError{Invariant: "a checkpoint must hold a valid state of queues", Got: err, Want: nil})
	}
	return table
}
