package bugs

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"example.com/shop/fixture"
	"troupe/simulation/simtest"
)

func TestCopyInTransaction(t *testing.T) { testCopy(t, copyInTransaction) }

// testCopy requires exactly one invoice for each order.
func testCopy(t *testing.T, worker func(*simtest.Process)) {
	simtest.Run(t, fixture.Cluster, func(s *simtest.Sim) error {
		s.ExactlyOnce()
		s.Go("shop", fixture.Shop())
		fixture.Workers(s, worker)
		return fixture.Audit(s, "invoices")
	})
}

// copyAndCommit has the bug: after a crash or a rebalance between its two steps, the invoices are
// written again.
func copyAndCommit(p *simtest.Process) {
	c := fixture.Must(kgo.NewClient(fixture.MemberOptions(p, kgo.DisableAutoCommit())...))
	defer closeOnCrash(p, c.Close)()
	for ctx := p.Context(); ctx.Err() == nil; {
		orders := c.PollRecords(ctx, 10).Records()
		if c.ProduceSync(ctx, invoices(p, orders)...).FirstErr() != nil {
			return // the process restarts, and resumes at the last commit
		}
		time.Sleep(50 * time.Millisecond)
		if c.CommitRecords(ctx, orders...) != nil {
			return
		}
	}
}

// copyInTransaction commits the invoices and the offsets atomically.
func copyInTransaction(p *simtest.Process) {
	session := fixture.Must(kgo.NewGroupTransactSession(fixture.MemberOptions(p, kgo.TransactionalID(p.Name()),
		// With the default cooperative balancer, a member that is evicted during a rebalance keeps its
		// positions, although another member may commit later ones. An eager one fetches them again.
		kgo.Balancers(kgo.StickyBalancer()),
		kgo.TransactionTimeout(fixture.Session), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...))
	defer closeOnCrash(p, session.Close)()
	for ctx := p.Context(); ctx.Err() == nil; {
		orders := session.PollRecords(ctx, 10).Records()
		if session.Begin() != nil {
			return
		}
		sent := session.ProduceSync(ctx, invoices(p, orders)...).FirstErr() == nil
		time.Sleep(50 * time.Millisecond)
		if _, err := session.End(ctx, kgo.TransactionEndTry(sent)); err != nil {
			return
		}
	}
}

func invoices(p *simtest.Process, orders []*kgo.Record) (all []*kgo.Record) {
	for _, order := range orders {
		all = append(all, &kgo.Record{Topic: "invoices", Key: order.Key, Value: order.Value})
		p.Processed(order.Topic, order.Partition, order.Offset)
	}
	return all
}

// closeOnCrash closes a client when its process crashes, and returns a function that closes it
// earlier. franz-go's ProduceSync ignores its context once an idempotent batch may have been sent,
// so only Close ends that call.
func closeOnCrash(p *simtest.Process, closeClient func()) func() {
	once := sync.OnceFunc(closeClient)
	context.AfterFunc(p.Context(), once)
	return once
}
