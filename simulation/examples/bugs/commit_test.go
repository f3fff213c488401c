package bugs

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"example.com/shop/fixture"
	"troupe/simulation/simtest"
)

func TestCommitAfterWork(t *testing.T) { testCommit(t, false) }

// testCommit requires that every order is billed. With the bug, a worker commits an order before it
// bills it, so a crash in between loses the order.
//
// The test relies on its own ledger. With Process.Processed, as in the tutorial, the built-in checks
// find this bug even in a run without a crash.
func testCommit(t *testing.T, bug bool) {
	simtest.Run(t, fixture.Cluster, func(s *simtest.Sim) error {
		var billed fixture.Ledger
		s.Go("shop", fixture.Shop())
		fixture.Workers(s, func(p *simtest.Process) {
			c := fixture.Must(kgo.NewClient(fixture.MemberOptions(p, kgo.DisableAutoCommit())...))
			defer c.Close()
			for ctx := p.Context(); ctx.Err() == nil; {
				orders := c.PollRecords(ctx, 10).Records()
				if bug && c.CommitRecords(ctx, orders...) != nil {
					return // the process restarts, and resumes at the last commit
				}
				for _, order := range orders {
					time.Sleep(50 * time.Millisecond)
					billed.Add(p, order.Value)
				}
				if !bug && c.CommitRecords(ctx, orders...) != nil {
					return
				}
			}
		})
		return s.Eventually(fixture.Recovery, billed.Complete)
	})
}
