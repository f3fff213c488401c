package replica_test

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

func renamed(n id.Timestamp) option { return func(p *partitions.Produce) { p.Renamed = n } }

// expectAt checks that a batch is acknowledged at an offset.
func (g *txnGroup) expectAt(base id.Offset, q partitions.Request) {
	g.t.Helper()
	if g.expect(nil, q); g.responses[q].Base != base {
		g.t.Fatalf("the batch is at offset %d, want %d", g.responses[q].Base, base)
	}
}

func TestRenameRestartsSequences(t *testing.T) {
	g := newTxnGroup(t, 3, replica.Limits{})
	// The first rename is dated long before these writes, and they race with it.
	pending := g.send(7, 1, 0, idempotent)
	first := g.send(7, 1, 0, idempotent, renamed(1))
	early := g.send(7, 1, 0, idempotent, renamed(1))
	late := g.send(8, 0, 0, idempotent)
	g.expectAt(0, pending)
	for _, q := range []partitions.Request{first, early, late} {
		g.expect(partitions.ErrNotReady, q)
	}
	g.expect(partitions.ErrFencedProducer, g.send(7, 0, 0, idempotent, renamed(1)))
	g.expectAt(1, g.send(7, 1, 0, idempotent, renamed(1)))

	for range 2 { // from the log, and then from checkpoints
		g.restart()
		g.expectAt(1, g.send(7, 1, 0, idempotent, renamed(1)))
		g.expect(partitions.ErrNotReady, g.send(8, 0, 0, idempotent))
		for _, r := range g.order {
			g.members[r].replica.SaveCheckpoint()
			g.collect(r)
		}
		g.tick(1)
	}
	g.expect(partitions.ErrNotReady, g.send(7, 1, 0, idempotent, renamed(2)))
	g.expectAt(2, g.send(7, 1, 0, idempotent, renamed(2)))
}

func TestTransactionSpansARename(t *testing.T) {
	g := newTxnGroup(t, 3, replica.Limits{})
	g.open(7, 0, 10)
	g.expect(partitions.ErrNotReady, g.send(7, 0, 0, renamed(1)))
	g.expectAt(1, g.send(7, 0, 0, renamed(1)))

	g.send(7, 0, 0, renamed(2))
	g.expect(nil, g.mark(7, 0, 10, true))
	q := g.send(7, 0, 0, renamed(2))
	g.grant(11, nil)
	g.expectAt(3, q)
}

func TestAnIndexedTopicRefusesUncheckedKeys(t *testing.T) {
	g := newTxnGroup(t, 3, replica.Limits{})
	placed := func(p batch.Partitioner, count int32) option {
		return func(q *partitions.Produce) { q.Placement = batch.Placement{Partitioner: p, Partitions: count} }
	}
	g.expectAt(0, g.send(7, 0, 0, idempotent, placed(batch.Java, 2)))
	g.replica().Configure(partitions.Settings{MaxBatchBytes: 1000, Keys: batch.Placement{Partitioner: batch.Java, Partitions: 2}})
	for _, stale := range []option{placed(0, 0), placed(batch.Sarama, 2), placed(batch.Java, 1)} {
		g.expect(partitions.ErrNotReady, g.send(7, 0, 1, idempotent, stale))
	}
	g.expectAt(1, g.send(7, 0, 1, idempotent, placed(batch.Java, 2)))
}
