package actors

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/queues"
)

// A partition holds the requests for a queue until its catalog has that queue. Package queueing does the
// rest of the queues' I/O.

// queueConfig is the queues.Lookup of this broker's replicas.
func (s *shared) queueConfig(queue queues.ID) (config *queues.Config, deleted bool) {
	return s.router.Catalog().QueueConfig(queue)
}

// knowsQueue reports whether this broker's catalog has assigned the ID.
func (s *shared) knowsQueue(queue queues.ID) bool {
	config, deleted := s.queueConfig(queue)
	return config != nil || deleted
}

// submitQueueRequest passes a waiting request to the replica. A queue is usually first used right after it was
// opened through another broker, so a leader that does not know it waits for its catalog to catch up.
func (p *partition) submitQueueRequest(q *queueRequest, now partitions.Moment) {
	if p.knowsQueue(q.req.Queue) || !p.current.replica.RaftStatus().Ready {
		q.passTo(p.current.replica, now)
		return
	}
	q.awaitsCatalog = true
	resume, n := p.resumer(), q.number()
	p.router.Refresh(func(err error) { resume(func() { p.catalogRefreshed(n, err) }) })
}

// catalogRefreshed continues a request that has waited for the catalog.
func (p *partition) catalogRefreshed(n partitions.Request, err error) {
	q, waits := p.pending(n).(*queueRequest)
	if !waits {
		return
	}
	q.awaitsCatalog = false
	if p.knowsQueue(q.req.Queue) {
		q.passTo(p.current.replica, p.seams.Clock.Now())
		return
	}
	if err == nil {
		err = queues.ErrUnknown
	}
	p.finish(n).reject(fmt.Errorf("%s: queue ID %d: %w", p.title(p.address.partition), q.req.Queue, err))
}

// endQueueWait makes a request complete without waiting for records.
func (p *partition) endQueueWait(q *queueRequest) {
	switch {
	case !q.awaitsCatalog:
		p.current.replica.Queues().EndWait(q.number())
	case p.leaving():
		q.awaitsCatalog = false
		p.finish(q.number()).reject(p.leaveReason())
	default:
		q.req.Until = 0
	}
}
