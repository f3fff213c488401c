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

// QueueRead is a background read for a queue. The owner calls Run, and then Replica.QueueReadDone.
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

// queueServer connects a leading replica to its queues.Leader, which it creates on first use in a
// term. It implements queues.Host.
type queueServer struct {
	*replicaState
	host      queueHost
	compactor *compactor                // read only
	aborted   *partitions.AbortedRanges // read only

	leader *queues.Leader // nil until it is needed
	// expiring is the last log start that inherited retention has proposed in this term. All later updates
	// follow it in the log.
	expiring id.Offset
}

// queueHost is what a queueServer needs its replica to do.
type queueHost interface {
	serving() error
	unsettled(from id.Offset) error
	entryTime(now partitions.Moment) id.Timestamp
	Believe(now partitions.Moment) partitions.Moment
	doubtsTime(now partitions.Moment) bool
	clockStatus() ClockStatus
	proposeQueueEntry(at id.Timestamp, payload []byte) error
	keptBatches(f partitions.Fetch, until id.Offset) (batches [][]byte, ok bool)
}

// Propose implements queues.Host.
func (s *queueServer) Propose(payload []byte, at id.Timestamp) error {
	return s.host.proposeQueueEntry(at, payload)
}

// Cached implements queues.Host.
func (s *queueServer) Cached(from, until id.Offset, maxBytes int, readCommitted bool) ([][]byte, bool) {
	f := partitions.Fetch{Offset: from, MaxBytes: maxBytes, Isolation: partitions.ReadUncommitted}
	if readCommitted {
		f.Isolation = partitions.ReadCommitted
	}
	if s.host.unsettled(from) != nil {
		return nil, false
	}
	return s.host.keptBatches(f, until)
}

func (s *queueServer) bounds() queues.Bounds {
	t := &s.applied.transactions
	return queues.Bounds{
		LogStart: max(s.applied.logStart, s.expiring), Stable: s.applied.stable(), HighWatermark: s.applied.next,
		Compacted:     max(s.compactor.manifest.Through, s.applied.tier.End),
		Transactional: t.used, OpenTransactions: len(t.open) > 0, CommittedEnd: t.readable,
	}
}

// ensureLeader returns a ready leader's queues.Leader, which it creates if necessary, and the
// current view of the partition.
func (s *queueServer) ensureLeader(now partitions.Moment) (*queues.Leader, queues.View) {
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
		s.leader = queues.NewLeader(s, s.lookup, s.term, s.applied.queues, view)
	}
	return s.leader, view
}

func (s *queueServer) lookup(q queues.ID) (config *queues.Config, deleted bool) {
	if s.options.Queues == nil {
		return nil, false
	}
	return s.options.Queues(q)
}

// handle passes a request to the queues.Leader, or rejects it.
func (s *queueServer) handle(n partitions.Request, q queues.Request, now partitions.Moment) {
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

func (s *queueServer) endWait(n partitions.Request) {
	if s.leader != nil {
		s.leader.EndWait(uint64(n))
	}
}

// inUse reports whether the partition has the state of any queue.
func (s *queueServer) inUse() bool { return len(s.applied.queues.States) > 0 }

func (s *queueServer) due() bool {
	if s.leader != nil {
		return s.leader.Due(s.bounds())
	}
	return s.ready && s.inUse()
}

func (s *queueServer) serve(now partitions.Moment) {
	if s.host.serving() == nil {
		leader, view := s.ensureLeader(now)
		leader.Serve(view)
	}
}

func (s *queueServer) tend(now partitions.Moment) {
	if s.inUse() {
		s.serve(now)
	}
}

func (s *queueServer) readDone(q *QueueRead, err error) {
	if s.leader != nil {
		s.leader.ReadDone(q.read, err, s.applied.logStart)
	}
}

func (s *queueServer) deadLettersDone(job *queues.DeadLetters, through id.Offset, problem string) {
	if s.leader != nil {
		s.leader.DeadLettersDone(job, through, problem)
	}
}

func (s *queueServer) statuses() []queues.Status {
	if s.leader != nil {
		return s.leader.Statuses()
	}
	return nil
}

// describe returns Status.Queues.
func (s *queueServer) describe() []queues.Status {
	if all := s.statuses(); all != nil {
		return all
	}
	var all []queues.Status
	for _, q := range s.applied.queues.States {
		all = append(all, queues.Status{Queue: q.Queue, Totals: q.Totals})
	}
	return all
}

func (s *queueServer) tick(now time.Duration) {
	if s.leader != nil {
		s.leader.Tick(now)
	}
}

func (s *queueServer) dropCache() {
	if s.leader != nil {
		s.leader.DropCache()
	}
}

// wakeAt returns when the queues next need a tick, or queues.Never.
func (s *queueServer) wakeAt() time.Duration {
	switch {
	case s.due():
		return 0
	case s.leader == nil:
		return queues.Never
	}
	return s.leader.WakeAt()
}

func (s *queueServer) schedule() (releaseAt time.Duration, cached bool) {
	if s.leader != nil {
		return s.leader.Schedule()
	}
	return queues.Never, false
}

func (s *queueServer) cachedBytes() int {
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
func (s *queueServer) entryApplied() {
	if s.leader != nil {
		s.leader.Committed()
	}
}

// collect moves the output of the queues to the outbox.
func (s *queueServer) collect() {
	if s.leader == nil {
		return
	}
	out := s.leader.Output()
	for _, reply := range out.Replies {
		s.outbox.Queued = append(s.outbox.Queued, QueueAnswer{partitions.Request(reply.Request), reply.Answer})
	}
	for _, read := range out.Reads {
		job := &QueueRead{read: read, rejected: s.host.unsettled(read.From())}
		if read.ReadCommitted {
			job.aborted = *s.aborted
		}
		s.outbox.QueueReads = append(s.outbox.QueueReads, job)
	}
	s.outbox.DeadLetters = append(s.outbox.DeadLetters, out.DeadLetters...)
}

// resign fails the pending requests when the replica stops leading.
func (s *queueServer) resign(err error) {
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
