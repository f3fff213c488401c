package actors

import (
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/queues"
)

// tendTicks is the interval of tendQueues.
const tendTicks = int(time.Second / tickTime)

// tendQueues makes a partition with queues look for deleted queues and changed settings, even
// while its replica is idle.
type tendQueues struct{ unlogged }

// queueConfig is the queues.Lookup of this broker's replicas.
func (s *shared) queueConfig(queue queues.ID) (config *queues.Config, deleted bool) {
	return s.router.Catalog().QueueConfig(queue)
}

// knowsQueue reports whether this broker's catalog has assigned the ID.
func (s *shared) knowsQueue(queue queues.ID) bool {
	config, deleted := s.queueConfig(queue)
	return config != nil || deleted
}

// askQueue passes a waiting request to the replica. A queue is usually first used right after it was
// opened through another broker, so a leader that does not know it waits for its catalog to catch up.
func (p *partition) askQueue(q *queueRequest, now partitions.Moment) {
	if p.knowsQueue(q.req.Queue) || !p.life.replica.RaftStatus().Ready {
		q.hand(p.life.replica, now)
		return
	}
	q.awaitsCatalog = true
	resume, n := p.resumer(), q.number()
	p.router.Refresh(func(err error) { resume(func() { p.catalogRefreshed(n, err) }) })
}

// catalogRefreshed continues a request that has waited for the catalog.
func (p *partition) catalogRefreshed(n partitions.Request, err error) {
	q, waits := p.waiting[n].(*queueRequest)
	if !waits {
		return
	}
	q.awaitsCatalog = false
	if p.knowsQueue(q.req.Queue) {
		q.hand(p.life.replica, p.seams.Clock.Now())
		return
	}
	if err == nil {
		err = queues.ErrUnknown
	}
	p.finish(n).refuse(fmt.Errorf("%s: queue ID %d: %w", p.title(p.partition), q.req.Queue, err))
}

// endQueueWait makes a request complete without waiting for records.
func (p *partition) endQueueWait(q *queueRequest) {
	switch {
	case !q.awaitsCatalog:
		p.life.replica.EndQueueWait(q.number())
	case p.leaving():
		q.awaitsCatalog = false
		p.finish(q.number()).refuse(p.leaveReason())
	default:
		q.req.Until = 0
	}
}

// serveQueues lets the queues' leader act on everything that has happened in this turn.
func (p *partition) serveQueues() {
	if p.life.replica.QueuesDue() {
		p.life.replica.ServeQueues(p.seams.Clock.Now())
	}
}

// settleQueues serves the queues again if taking the outbox has committed records for them. The
// replica asks for a tick if that is not enough.
func (p *partition) settleQueues() {
	if p.running() && p.life.replica.QueuesDue() {
		p.carryOutReplica()
	}
}

func (p *partition) tendQueues() {
	if p.phase == phaseServing {
		now := p.seams.Clock.Now()
		p.life.replica.TendQueues(now)
		p.tendDeadLetters(now.Elapsed)
	}
}

// closeQueues is called when a life ends.
func (p *partition) closeQueues() {
	p.letters = letterWriters{}
	p.letterStall.Store(nil)
	p.hasQueues.Store(false)
}

// publishQueues tells the ticker whether the partition needs tendQueues.
func (p *partition) publishQueues() {
	if has := p.life.replica.HasQueues() || len(p.letters.byQueue) > 0; has != p.hasQueues.Load() {
		p.hasQueues.Store(has)
	}
}

// carryOutQueues starts the jobs that the queues have put into an outbox.
func (p *partition) carryOutQueues(out *partitions.Outbox) {
	for _, read := range out.QueueReads {
		p.readForQueue(read)
	}
	for _, job := range out.DeadLetters {
		p.writeDeadLetters(job)
	}
}

// readForQueue runs a queue's read on the pool.
func (p *partition) readForQueue(read *partitions.QueueRead) {
	s := p.shared
	p.runJob(WorkRead, "queue read", func(j job) error {
		began := s.elapsed()
		err := read.Run(j.log, s.inflate.lend)
		s.meter.Read(s.elapsed() - began)
		return err
	}, func(err error) {
		if !p.rebuildAborted(err) && p.running() {
			p.life.replica.QueueReadDone(read, p.answerDamage(err))
		}
	})
}
