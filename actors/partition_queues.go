package actors

import (
	"fmt"
	"time"

	"troupe/actors/internal/env"
	"troupe/actors/internal/tiering"
	"troupe/partitions"
	"troupe/partitions/queues"
	"troupe/partitions/replica"
)

// tendTicks is the interval of tendQueues.
const tendTicks = int(time.Second / tickTime)

// tendQueues makes a partition with queues look for deleted queues and changed settings, even
// while its replica is idle.
type tendQueues struct{ unlogged }

// queueRunner does the I/O for the queues of a replica: it reads their records, writes their dead
// letters (partition_dead_letters.go), and holds requests until the catalog has their queue.
type queueRunner struct {
	featureBase
	host      queueHost
	tier      *tiering.Runner
	letters   letterWriters
	scheduled scheduleRunner
	cached    int64 // its part of shared.queueCaches
}

// queueHost is what queues need from their partition.
type queueHost interface {
	featureHost
	requestHost
	serving() bool
	carryOutReplica()
	rebuildAborted(err error) bool
	clientReadError(err error) error
}

// queueConfig is the queues.Lookup of this broker's replicas.
func (s *shared) queueConfig(queue queues.ID) (config *queues.Config, deleted bool) {
	return s.router.Catalog().QueueConfig(queue)
}

// knowsQueue reports whether this broker's catalog has assigned the ID.
func (s *shared) knowsQueue(queue queues.ID) bool {
	config, deleted := s.queueConfig(queue)
	return config != nil || deleted
}

// submit passes a waiting request to the replica. A queue is usually first used right after it was
// opened through another broker, so a leader that does not know it waits for its catalog to catch up.
func (r *queueRunner) submit(q *queueRequest, now partitions.Moment) {
	if r.knowsQueue(q.req.Queue) || !r.host.active().replica.RaftStatus().Ready {
		q.passTo(r.host.active().replica, now)
		return
	}
	q.awaitsCatalog = true
	resume, n := r.host.resumer(), q.number()
	r.router.Refresh(func(err error) { resume(func() { r.catalogRefreshed(n, err) }) })
}

// catalogRefreshed continues a request that has waited for the catalog.
func (r *queueRunner) catalogRefreshed(n partitions.Request, err error) {
	q, waits := r.host.pending(n).(*queueRequest)
	if !waits {
		return
	}
	q.awaitsCatalog = false
	if r.knowsQueue(q.req.Queue) {
		q.passTo(r.host.active().replica, r.seams.Clock.Now())
		return
	}
	if err == nil {
		err = queues.ErrUnknown
	}
	r.host.finish(n).reject(fmt.Errorf("%s: queue ID %d: %w", r.title(r.partition), q.req.Queue, err))
}

// endWait makes a request complete without waiting for records.
func (r *queueRunner) endWait(q *queueRequest) {
	switch {
	case !q.awaitsCatalog:
		r.host.active().replica.Queues().EndWait(q.number())
	case r.host.leaving():
		q.awaitsCatalog = false
		r.host.finish(q.number()).reject(r.host.leaveReason())
	default:
		q.req.Until = 0
	}
}

// serve lets the queues' leader act on everything that has happened in this turn.
func (r *queueRunner) serve() {
	if r.host.active().replica.Queues().Due() {
		r.host.active().replica.Queues().Serve(r.seams.Clock.Now())
	}
}

// step serves the queues again if taking the outbox has committed records for them. The
// replica asks for a tick if that is not enough.
func (r *queueRunner) step() {
	if r.host.running() && r.host.active().replica.Queues().Due() {
		r.host.carryOutReplica()
	}
}

func (r *queueRunner) handle(message any) {
	if _, ok := message.(tendQueues); ok {
		r.tend()
	}
}

func (r *queueRunner) tend() {
	if r.host.serving() {
		now := r.seams.Clock.Now()
		r.host.active().replica.Queues().Tend(now)
		r.tendDeadLetters(now.Elapsed)
	}
}

func (r *queueRunner) stop() {
	r.letters = letterWriters{}
	r.letterStall.Store(nil)
	r.hasQueues.Store(false)
	r.scheduled.stop()
	r.countCache(0)
}

// endTurn publishes whether the partition needs tendQueues.
func (r *queueRunner) endTurn() (needsTicks bool) {
	if has := r.host.active().replica.Queues().InUse() || len(r.letters.byQueue) > 0; has != r.hasQueues.Load() {
		r.hasQueues.Store(has)
	}
	r.scheduled.endTurn(r.host.active().replica)
	if r.hasQueues.Load() || r.cached > 0 {
		r.boundCache(r.host.active().replica)
	}
	return false
}

// boundCache drops what this turn has read and served, if the broker's queues cache far too much. tailCaches would do
// that at the next tick, but by then every partition may have read a megabyte for each of its queues.
func (r *queueRunner) boundCache(replica *replica.Replica) {
	before := r.cached
	if total := r.countCache(replica.CachedBytes()); r.cached > before && total > r.limits.CacheBytes*3/2 {
		replica.DropCache()
		r.countCache(replica.CachedBytes())
	}
}

// countCache sets the partition's part of shared.queueCaches, and returns the total.
func (r *queueRunner) countCache(bytes int) int64 {
	change := int64(bytes) - r.cached
	r.cached += change
	return r.queueCaches.Add(change)
}

// carryOut starts the jobs that the queues have put into an outbox.
func (r *queueRunner) carryOut(out *replica.Outbox) {
	for _, read := range out.QueueReads {
		r.read(read)
	}
	for _, job := range out.DeadLetters {
		r.writeDeadLetters(job)
	}
}

// read runs a queue's read on the pool.
func (r *queueRunner) read(read *replica.QueueRead) {
	s := r.shared
	r.tier.Read(&tiering.Read{Kind: env.WorkRead, Name: "queue read", Wait: tiering.QueueWait, Work: func(log partitions.Log) error {
		began := s.elapsed()
		err := read.Run(log, s.inflate.lend)
		s.meter.Read(s.elapsed() - began)
		return err
	}, Done: func(err error) {
		if !r.host.rebuildAborted(err) && r.host.running() {
			r.host.active().replica.Queues().ReadDone(read, r.host.clientReadError(err))
		}
	}})
}
