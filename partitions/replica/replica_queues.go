package replica

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// This file has the Replica's API for queues. The logic is in queueServer and package queues.

// Queue takes a request about a queue. The response comes through an Outbox. It works on a full disk,
// so that queues can drain. Errors in the response are those of package queues, ErrNotLeader,
// ErrNotReady, ErrThrottled, ErrOutcomeUnknown, and those of a read.
func (r *Replica) Queue(n partitions.Request, q queues.Request, now partitions.Moment) {
	r.queues.handle(n, q, now)
}

// EndQueueWait ends a request's wait for records, with an empty response. It ignores other
// requests.
func (r *Replica) EndQueueWait(n partitions.Request) { r.queues.endWait(n) }

// HasQueues reports whether the partition has the state of any queue.
func (r *Replica) HasQueues() bool { return r.queues.inUse() }

// QueuesDue reports whether ServeQueues must be called before the next Outbox.
func (r *Replica) QueuesDue() bool { return r.queues.due() }

// ServeQueues delivers records, and ends the locks, delays and waits whose time is over.
func (r *Replica) ServeQueues(now partitions.Moment) { r.queues.serve(now) }

// TendQueues applies changes of the catalog to the queues, and frees unused memory. Call it about once
// a second while HasQueues, even if the replica is Idle.
func (r *Replica) TendQueues(now partitions.Moment) { r.queues.tend(now) }

// QueueSchedule returns the monotonic time at which a scheduled record falls due for a waiting request, or
// NoDeadline. TendQueues at that time delivers it sooner than the next tick would. cached reports whether
// the queues use memory of Options.ScheduleCacheBytes.
func (r *Replica) QueueSchedule() (releaseAt time.Duration, cached bool) { return r.queues.schedule() }

// QueueReadDone takes the outcome of a QueueRead. An error is passed on to the waiting requests.
func (r *Replica) QueueReadDone(q *QueueRead, err error) { r.queues.readDone(q, err) }

// DeadLettersDone reports that the letters of a job's records below an offset are written. If others
// are not, problem says why, and they are retried later.
func (r *Replica) DeadLettersDone(job *queues.DeadLetters, through id.Offset, problem string) {
	r.queues.deadLettersDone(job, through, problem)
}

// QueueStatuses describes the queues of a leader. It returns nil for other replicas.
func (r *Replica) QueueStatuses() []queues.Status { return r.queues.statuses() }

// QueueState returns the applied state of the queues. The caller must not modify or keep it.
func (r *Replica) QueueState() queues.Table { return r.applied.queues }
