package actors

import (
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// This file has the requests that a partition sends for transactions. The router answers each one,
// on any goroutine, and the answer is passed on only in the life of the partition that asked.

// enlist asks a transaction's coordinator whether the transaction may write to this partition.
func (p *partition) enlist(e partitions.Enlist, enlisted func(partitions.EnlistAnswer, partitions.Moment)) {
	req := &transactions.Enlist{
		ID: e.ID, Writer: transactions.Writer{Producer: e.Producer, Epoch: e.Epoch},
		Partitions: []id.Partition{p.partition}, Add: e.Add,
	}
	resume := p.resumer()
	p.router.Transact(req, func(a transactions.Answer) {
		resp := partitions.EnlistAnswer{Request: e.Request, Err: a.Refused(), Number: a.(*transactions.Enlisted).Number}
		if errors.Is(resp.Err, transactions.ErrInvalidID) { // a retry would fail too
			resp.Err = fmt.Errorf("%w: %w", partitions.ErrProducerMismatch, resp.Err)
		}
		resume(func() { enlisted(resp, p.moment()) })
	})
}

// enlistBatches carries out a replica's enlists.
func (p *partition) enlistBatches(all []partitions.Enlist) {
	for _, e := range all {
		// The replica gets the clock's own time, because it stamps the batches that it has held.
		p.enlist(e, func(a partitions.EnlistAnswer, _ partitions.Moment) { p.life.replica.Enlisted(a, p.seams.Clock.Now()) })
	}
}

// sendMarker sends a marker of this partition's transaction coordinator.
func (p *partition) sendMarker(to id.Partition, m partitions.Marker, marked func(partitions.MarkerAnswer, partitions.Moment)) {
	resume := p.resumer()
	p.router.Mark(to, m, func(a partitions.MarkerAnswer) { resume(func() { marked(a, p.moment()) }) })
}

// resumer returns a function that may be called on any goroutine. It runs do in the partition's
// actor, unless the current replica has ended by then.
func (p *partition) resumer() func(do func()) {
	s, self, instance := p.shared, p.self, p.instance
	return func(do func()) {
		s.send(self, resume{instance: instance, do: func() {
			if p.running() {
				do()
			}
		}})
	}
}
