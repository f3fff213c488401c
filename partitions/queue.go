package partitions

import (
	"errors"
	"fmt"
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// This file connects a leading replica to its queues.Leader, which it creates on first use in a term.

// queueEntryCost is what a queue entry counts toward Limits.CheckpointBytes beside its payload. The
// entries are small, and their number determines how long a replay takes.
const queueEntryCost = 512

// QueueAnswer is the response to a request about a queue.
type QueueAnswer struct {
	Request Request
	queues.Answer
}

// QueueRead is work beside the replica: Run, and then Replica.QueueReadDone.
type QueueRead struct {
	read    *queues.Read
	aborted AbortedRanges // empty unless the read is for read_committed
	refused error
}

// Run reads batches for a queue. lend calls its argument with a decompressor. Errors are those of
// Read.Run, or ErrNotReady.
func (q *QueueRead) Run(log Log, lend func(func(*batch.Decompressor))) error {
	if q.refused != nil {
		return q.refused
	}
	err := q.read.Run(func(from id.Offset, maxBytes int) ([][]byte, error) {
		batches, err := log.ReadBatches(from, q.read.Until, maxBytes)
		if err != nil {
			return nil, err
		}
		return q.aborted.filter(AbortedStoreOf(log), batches)
	}, lend)
	if errors.Is(err, queues.ErrUndecodable) {
		return fmt.Errorf("%w: %v", ErrDamaged, err)
	}
	return err
}

// queueHost implements queues.Host.
type queueHost struct{ r *Replica }

func (h queueHost) Propose(payload []byte, at id.Timestamp) error {
	r := h.r
	if err := r.node.Propose(carry(nil, EntryQueue, at, payload)); err != nil {
		return r.dropped(err)
	}
	r.leading.lastQueued, r.leading.clock, r.leading.undrained = r.nextIndex(), at, true
	return nil
}

func (h queueHost) Cached(from, until id.Offset, maxBytes int, readCommitted bool) ([][]byte, bool) {
	f := Fetch{Offset: from, MaxBytes: maxBytes, Isolation: ReadUncommitted}
	if readCommitted {
		f.Isolation = ReadCommitted
	}
	if h.r.unsettled(from) != nil {
		return nil, false
	}
	return h.r.cachedBatches(f, until)
}

func (r *Replica) queueBounds() queues.Bounds {
	t := &r.applied.transactions
	return queues.Bounds{
		LogStart: r.applied.logStart, Stable: r.applied.stable(), HighWatermark: r.applied.next,
		Compacted:     r.compactor.manifest.Through,
		Transactional: t.used, OpenTransactions: len(t.open) > 0, CommittedEnd: t.readable,
	}
}

// queueLeader returns the queues of a ready leader, and their view of it.
func (r *Replica) queueLeader(now Moment) (*queues.Leader, queues.View) {
	view := queues.View{Bounds: r.queueBounds(), Time: max(r.leading.clock, r.clock.read(now)), Now: now.Elapsed}
	view.Gaps = &r.applied.gaps
	if r.leading.queues == nil {
		r.leading.queues = queues.NewLeader(queueHost{r}, r.lookupQueue, r.term, r.applied.queues, view)
	}
	return r.leading.queues, view
}

func (r *Replica) lookupQueue(q queues.ID) (config *queues.Config, deleted bool) {
	if r.options.Queues == nil {
		return nil, false
	}
	return r.options.Queues(q)
}

// Queue takes a request about a queue. The response comes through an Outbox. It works on a full disk,
// so that queues can drain. Errors in the response are those of package queues, ErrNotLeader,
// ErrNotReady, ErrThrottled, ErrOutcomeUnknown, and those of a read.
func (r *Replica) Queue(n Request, q queues.Request, now Moment) {
	config, deleted := r.lookupQueue(q.Queue)
	crowded := q.Until > now.Elapsed && r.leading.queues != nil && r.leading.queues.Waiting(q.Queue) >= queues.MaxWaiters
	if crowded {
		q.Until = 0 // its acknowledgements are still applied
	}
	err := r.serving()
	switch {
	case err != nil:
	case deleted || config != nil && config.Topic != r.options.Partition.Topic:
		err = queues.ErrUnknown
	case config == nil:
		err = fmt.Errorf("the leader's catalog does not list queue %d yet: %w", q.Queue, ErrNotReady)
	case crowded && len(q.Acks) == 0:
		err = fmt.Errorf("%d requests are already waiting for records from this queue: %w",
			queues.MaxWaiters, ErrThrottled)
	default:
		leader, view := r.queueLeader(now)
		leader.Handle(uint64(n), q, config, view)
		return
	}
	r.outbox.Queued = append(r.outbox.Queued, QueueAnswer{n, queues.Answer{Err: err, Term: r.term}})
}

// EndQueueWait completes a request that waits for records without any. It ignores other requests.
func (r *Replica) EndQueueWait(n Request) {
	if l := r.leading.queues; l != nil {
		l.EndWait(uint64(n))
	}
}

// HasQueues reports whether the partition has the state of any queue.
func (r *Replica) HasQueues() bool { return len(r.applied.queues.States) > 0 }

// QueuesDue reports whether ServeQueues must be called before the next Outbox.
func (r *Replica) QueuesDue() bool {
	if l := r.leading.queues; l != nil {
		return l.Due(r.queueBounds())
	}
	return r.ready && r.HasQueues()
}

// ServeQueues delivers records, and ends the locks, delays and waits whose time is over.
func (r *Replica) ServeQueues(now Moment) {
	if r.serving() == nil {
		leader, view := r.queueLeader(now)
		leader.Serve(view)
	}
}

// TendQueues applies changes of the catalog to the queues, and frees unused memory. Call it about once
// a second while HasQueues, even if the replica is Idle.
func (r *Replica) TendQueues(now Moment) {
	if r.HasQueues() {
		r.ServeQueues(now)
	}
}

// QueueReadDone takes the outcome of a QueueRead. An error is passed on to the waiting requests.
func (r *Replica) QueueReadDone(q *QueueRead, err error) {
	if l := r.leading.queues; l != nil {
		l.ReadDone(q.read, err, r.applied.logStart)
	}
}

// DeadLettersDone reports that the letters of a job's records below an offset are written. If others
// are not, problem says why, and they are retried later.
func (r *Replica) DeadLettersDone(job *queues.DeadLetters, through id.Offset, problem string) {
	if l := r.leading.queues; l != nil {
		l.DeadLettersDone(job, through, problem)
	}
}

// QueueStatuses describes the queues of a leader. It returns nil for other replicas.
func (r *Replica) QueueStatuses() []queues.Status {
	if l := r.leading.queues; l != nil {
		return l.Statuses()
	}
	return nil
}

// QueueState returns the applied state of the queues. The caller must not modify or keep it.
func (r *Replica) QueueState() queues.Table { return r.applied.queues }

// queueWakeAt returns when the queues next need a tick, or queues.Never.
func (r *Replica) queueWakeAt() time.Duration {
	switch {
	case r.QueuesDue():
		return 0
	case r.leading.queues == nil:
		return queues.Never
	}
	return r.leading.queues.WakeAt()
}

func (r *Replica) queueCachedBytes() int {
	if l := r.leading.queues; l != nil {
		return l.CachedBytes()
	}
	return 0
}

func (a *applied) stepQueue(e Entry) error {
	if err := a.queues.Apply(e.Payload); err != nil {
		return fmt.Errorf("entry %d: %v: %w", e.Index, err, ErrDamaged)
	}
	return nil
}

// applyQueue follows stepQueue. A leader is ready only after all entries of earlier terms, so an
// entry that its queues.Leader sees applied is one of its own.
func (r *Replica) applyQueue(e Entry) {
	r.checkpoint.bytes += len(e.Payload) + queueEntryCost
	if l := r.leading.queues; l != nil {
		l.Committed()
	}
}

// collectQueues moves the output of the queues to the outbox.
func (r *Replica) collectQueues() {
	if r.leading.queues == nil {
		return
	}
	out := r.leading.queues.Output()
	for _, reply := range out.Replies {
		r.outbox.Queued = append(r.outbox.Queued, QueueAnswer{Request(reply.Request), reply.Answer})
	}
	for _, read := range out.Reads {
		job := &QueueRead{read: read, refused: r.unsettled(read.From())}
		if read.ReadCommitted {
			job.aborted = r.aborted
		}
		r.outbox.QueueReads = append(r.outbox.QueueReads, job)
	}
	r.outbox.DeadLetters = append(r.outbox.DeadLetters, out.DeadLetters...)
}

func (r *Replica) abandonQueues(err error) {
	if l := r.leading.queues; l != nil {
		l.Resign(err, fmt.Errorf("this replica is no longer the leader of term %d: %w", r.term, ErrOutcomeUnknown))
		r.collectQueues()
	}
}

// The checkpoint section of queues is an encoded queues.Table.
func encodeQueues(c *Checkpoint, dst []byte) []byte { return append(dst, c.Queues...) }

func decodeQueues(c *Checkpoint, d *decoder) {
	c.Queues = append([]byte(nil), d.take(len(d.rest))...)
	_, err := queues.ParseTable(c.Queues)
	d.short = d.short || err != nil || len(c.Queues) == 0
}

// restoreQueues returns the table of a checkpoint, which was validated when it was decoded.
func restoreQueues(c *Checkpoint) queues.Table {
	table, err := queues.ParseTable(c.Queues)
	if err != nil {
		panic(&InvariantError{"a checkpoint must hold a valid state of queues", err, nil})
	}
	return table
}
