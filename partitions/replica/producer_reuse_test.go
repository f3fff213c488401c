package replica_test

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

func reused(n id.Timestamp) option {
	return func(p *partitions.Produce) { p.Reused, p.AnySequence, p.Transaction.Add = n, true, false }
}

// native stands for a client that counts sequences by topic ID.
func native(p *partitions.Produce) { p.AnySequence = false }

func TestProducersReturnFromAnotherTopic(t *testing.T) {
	g := newTxnGroup(t, 3, replica.Limits{})
	for producer := range id.Producer(4) {
		g.expectAt(id.Offset(producer), g.send(7+producer, 1, 20, idempotent, reused(0)))
	}
	g.expect(partitions.ErrOutOfOrderSequence, g.send(7, 1, 50, idempotent, reused(0)))
	first, gap := g.send(7, 1, 50, idempotent, reused(1)), g.send(7, 1, 52, idempotent, reused(1))
	g.expectAt(4, first)
	g.expect(partitions.ErrOutOfOrderSequence, gap)

	for range 2 { // from the log, and then from checkpoints
		g.restart()
		g.expectAt(4, g.send(7, 1, 50, idempotent, reused(1)))
		g.expect(partitions.ErrOutOfOrderSequence, g.send(7, 1, 52, idempotent, reused(1)))
		g.expect(partitions.ErrOutOfOrderSequence, g.send(8, 1, 20, idempotent, reused(1))) // a retry, or new?
		g.expectAt(1, g.send(8, 1, 20, idempotent, native))
		for _, r := range g.order {
			g.members[r].replica.SaveCheckpoint()
			g.collect(r)
		}
		g.tick(1)
	}
	g.expect(partitions.ErrFencedProducer, g.send(8, 0, 0, idempotent, reused(1)))
	g.expectAt(5, g.send(8, 1, 0, idempotent, reused(1)))
	g.expectAt(6, g.send(9, 2, 20, idempotent, reused(1)))
	g.expectAt(7, g.send(10, 1, 21, idempotent, reused(1)))
	g.expectAt(8, g.send(7, 1, 90, idempotent, reused(2)))
}

func TestTransactionalProducerReturnsFromAnotherTopic(t *testing.T) {
	g := newTxnGroup(t, 3, replica.Limits{})
	g.open(7, 0, 10)
	g.expectAt(1, g.send(7, 0, 30, reused(1)))
	g.expect(nil, g.mark(7, 0, 10, true))
	first, second := g.send(7, 0, 0, reused(2)), g.send(7, 0, 1, reused(2))
	g.grant(11, nil)
	g.expectAt(3, first)
	g.expectAt(4, second)
}
