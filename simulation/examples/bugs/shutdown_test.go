package bugs

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"example.com/shop/fixture"
	"troupe/simulation/simtest"
)

func TestShutdownCommitsFinishedWork(t *testing.T) { testShutdown(t, false) }

// testShutdown has workers that abandon their batch when they are asked to stop. With the bug, they still
// commit all of it. Only a graceful stop shows that, because a crashed process cannot commit.
func testShutdown(t *testing.T, bug bool) {
	simtest.Run(t, fixture.Cluster, func(s *simtest.Sim) error {
		s.Go("shop", fixture.Shop())
		fixture.Workers(s, func(p *simtest.Process) {
			c := fixture.Must(kgo.NewClient(fixture.MemberOptions(p, kgo.DisableAutoCommit())...))
			defer c.Close()
			for p.Context().Err() == nil {
				orders, done := c.PollRecords(p.Context(), 10).Records(), 0
				for ; done < len(orders) && p.Context().Err() == nil; done++ {
					time.Sleep(200 * time.Millisecond)
					p.Processed("orders", orders[done].Partition, orders[done].Offset)
				}
				if !bug {
					orders = orders[:done]
				}
				ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
				_ = c.CommitRecords(ctx, orders...) // a later commit covers them
				cancel()
			}
		})
		return nil
	})
}
