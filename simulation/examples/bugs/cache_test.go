package bugs

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"example.com/shop/fixture"
	"troupe/simulation/simtest"
)

func TestCacheDroppedOnRevocation(t *testing.T) { testCache(t, false) }

// A tally is the number of orders in a partition before the offset next.
type tally struct{ orders, next int64 }

// testCache requires a correct count of the orders. Workers cache each partition's tally, and write
// it through to a database. With the bug, the cache survives a rebalance, so a worker that loses a
// partition and gets it back overwrites what the other worker counted in between.
func testCache(t *testing.T, bug bool) {
	simtest.Run(t, fixture.Cluster, func(s *simtest.Sim) error {
		var database [3]tally
		var seen fixture.Ledger
		s.Go("shop", fixture.Shop())
		fixture.Workers(s, func(p *simtest.Process) {
			var rebalanced atomic.Bool
			notify := func(context.Context, *kgo.Client, map[string][]int32) { rebalanced.Store(true) }
			c := fixture.Must(kgo.NewClient(fixture.MemberOptions(p, kgo.AutoCommitMarks(),
				kgo.OnPartitionsAssigned(notify), kgo.OnPartitionsLost(notify))...))
			defer c.Close()
			for cache := map[int32]tally{}; p.Context().Err() == nil; {
				orders := c.PollFetches(p.Context()).Records()
				if rebalanced.Swap(false) && !bug {
					clear(cache)
				}
				for _, order := range orders {
					p.Effect("count", func() { count(order, cache, &database[order.Partition]) })
					seen.Add(p, order.Value)
				}
				c.MarkCommitRecords(orders...)
			}
		})
		if err := s.Eventually(fixture.Recovery, seen.Complete); err != nil {
			return err
		}
		if n := database[0].orders + database[1].orders + database[2].orders; n != fixture.Orders {
			return fmt.Errorf("counted %d of %d orders", n, fixture.Orders)
		}
		return nil
	})
}

// count adds an order to its partition's tally. It ignores an order that is delivered again.
func count(order *kgo.Record, cache map[int32]tally, stored *tally) {
	t, cached := cache[order.Partition]
	if !cached {
		t = *stored
	}
	if order.Offset >= t.next {
		t = tally{t.orders + 1, order.Offset + 1}
	}
	if cache[order.Partition] = t; t.next > stored.next {
		*stored = t
	}
}
