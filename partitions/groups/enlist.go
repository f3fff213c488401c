package groups

import (
	"errors"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// enlisting holds the transactional commits that wait for their transaction's coordinator.
//
// Every commit enlists, and is proposed with the number in the response. No pend may follow its
// marker in the log, because nothing would end it:
//   - A marker that arrived before the enlist was sent follows the decision, so the response cannot
//     have its number.
//   - A marker that arrives while the enlist is in flight is recorded in commitQueue.ended.
//   - A marker that arrives later is proposed after the pend.
//   - A response to an enlist of an earlier term is ignored.
//
// Invariant: queues and sent have the same values, and each has one enlist in flight.
type enlisting struct {
	queues map[id.Producer]*commitQueue
	sent   map[partitions.Request]*commitQueue
	last   partitions.Request // the number of the last enlist; it never decreases
	outbox []partitions.Enlist
}

// commitQueue keeps one producer's commits in order.
type commitQueue struct {
	producer id.Producer
	// requests starts with the one whose enlist is in flight, even if it has a response.
	requests []*pendingRequest
	ended    partitions.TransactionNumber // the highest number of a marker since the queue was created
}

// maxQueuedCommits bounds a commitQueue; above it partitions.ErrThrottled. Clients send one at a time.
const maxQueuedCommits = 16

func (e *enlisting) clear() {
	*e = enlisting{queues: map[id.Producer]*commitQueue{}, sent: map[partitions.Request]*commitQueue{}, last: e.last}
}

// send enlists for the first request of a queue that has no response yet, or deletes the queue.
func (e *enlisting) send(queue *commitQueue, open map[partitions.Request]*pendingRequest) {
	queue.requests = slices.DeleteFunc(queue.requests, func(req *pendingRequest) bool { return open[req.number] != req })
	if len(queue.requests) == 0 {
		delete(e.queues, queue.producer)
		return
	}
	q := queue.requests[0].request.(*CommitInTransaction)
	e.last++
	e.sent[e.last] = queue
	e.outbox = append(e.outbox, partitions.Enlist{
		Request: e.last, Transactional: q.Transaction, Producer: q.Producer, Epoch: q.ProducerEpoch,
	})
}

func (c *Coordinator) commitInTransaction(req *pendingRequest, q *CommitInTransaction) {
	err := c.limits.checkGroupName(q.Group)
	if err == nil {
		err = c.limits.checkNames(q.Member, q.Instance)
	}
	queue := c.enlisting.queues[q.Producer]
	switch {
	case err != nil:
	case q.Transaction.ID == "":
		err = fmt.Errorf("the transactional id is empty: %w", ErrInvalidRequest)
	case queue != nil && len(queue.requests) >= maxQueuedCommits:
		err = fmt.Errorf("producer %d already has %d offset commits in progress: %w",
			q.Producer, maxQueuedCommits, partitions.ErrThrottled)
	}
	if err != nil {
		c.reject(req, err)
		return
	}
	req.giveUp = func() Answer {
		return q.Refuse(fmt.Errorf("the transaction coordinator has not responded: %w", partitions.ErrNotReady))
	}
	if queue != nil {
		queue.requests = append(queue.requests, req)
		return
	}
	queue = &commitQueue{producer: q.Producer, requests: []*pendingRequest{req}}
	c.enlisting.queues[q.Producer] = queue
	c.enlisting.send(queue, c.open)
}

// Enlisted passes in the response to an Enlist of the Outbox. The owner calls it once for each.
func (c *Coordinator) Enlisted(a partitions.EnlistAnswer, now partitions.Moment) {
	queue := c.enlisting.sent[a.Request]
	if queue == nil {
		return // of an earlier term
	}
	c.advanceClock(now)
	delete(c.enlisting.sent, a.Request)
	req := queue.requests[0]
	queue.requests = queue.requests[1:]
	q := req.request.(*CommitInTransaction)
	switch {
	case c.open[req.number] != req: // the client has stopped waiting
	case a.Err != nil:
		c.reject(req, enlistError(a.Err))
	case a.Number <= queue.ended:
		c.reject(req, errTransactionEnded(q.Transaction.ID, a.Number))
	default:
		c.proposePend(req, q, a.Number)
	}
	c.enlisting.send(queue, c.open)
}

// enlistError hides errors that a caller would attribute to the group's partition or to the offsets.
func enlistError(err error) error {
	for _, misleading := range []error{partitions.ErrNotLeader, partitions.ErrUnknownTopic, partitions.ErrOutcomeUnknown} {
		if errors.Is(err, misleading) {
			return fmt.Errorf("cannot reach the transaction coordinator (%v): %w", err, partitions.ErrNotReady)
		}
	}
	return err
}

func (c *Coordinator) proposePend(req *pendingRequest, q *CommitInTransaction, number partitions.TransactionNumber) {
	k := &pend{
		Commit: commit{Group: q.Group, Member: q.Member, Epoch: q.Epoch}, Instance: q.Instance,
		AnyPartition: c.commitsAnyPartition(q.Group, q.Member),
		ID:           q.Transaction.ID, Producer: q.Producer, Epoch: q.ProducerEpoch, Number: number,
	}
	var errs []error
	k.Commit.Offsets, errs = c.validOffsets(q.Offsets)
	if err := c.checkPendLimits(k); err != nil {
		c.reject(req, err)
		return
	}
	req.giveUp = nil
	c.propose(k, func(err error) {
		if err == nil {
			c.wakeReaders(k.Producer) // it may have aborted an orphan
		}
		c.respond(req, &Committed{Outcome{err}, errs})
	})
}

func (c *Coordinator) checkPendLimits(k *pend) error {
	p, g := &c.machine.pending, c.machine.Group(k.Commit.Group)
	bytes := 0
	for i := range k.Commit.Offsets {
		bytes += k.Commit.Offsets[i].size()
	}
	switch {
	case bytes > c.limits.GroupBytes:
		return fmt.Errorf("the offsets for group %q take up %d bytes, above the limit of %d bytes: %w",
			k.Commit.Group, bytes, c.limits.GroupBytes, ErrGroupFull)
	case p.transactions[k.Producer] == nil && len(p.transactions) >= c.limits.Transactions:
		return fmt.Errorf("the group coordinator has reached its limit of %d open transactions: %w",
			c.limits.Transactions, partitions.ErrThrottled)
	case p.bytes+bytes > c.limits.PendingBytes:
		return fmt.Errorf("the group coordinator has reached its limit of %d bytes of offsets in open transactions: %w",
			c.limits.PendingBytes, partitions.ErrThrottled)
	case g == nil:
		if err := c.checkGroupLimit(); err != nil {
			return err
		}
	}
	return c.checkCommitLimits(k.Commit.Group, g, k.Commit.Offsets)
}

// endTransaction proposes a marker even if nothing is open: a pend may be in flight, or this
// replica may no longer lead.
func (c *Coordinator) endTransaction(req *pendingRequest, q *EndTransaction) {
	m := &q.Marker
	if queue := c.enlisting.queues[m.Producer]; queue != nil {
		queue.ended = max(queue.ended, m.Number)
	}
	c.propose(&end{Producer: m.Producer, Number: m.Number, Commit: m.Commit}, func(err error) {
		if err == nil {
			c.wakeReaders(m.Producer)
		}
		c.respond(req, &Done{Outcome{err}})
	})
}
