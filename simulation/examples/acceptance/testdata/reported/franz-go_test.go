package reported

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"example.com/shop/fixture"
	"troupe/simulation/simtest"
)

// TestWriteWithTimeout gives up on each order after a while.
func TestWriteWithTimeout(t *testing.T) {
	simtest.Run(t, "brokers 3\ntopic orders", func(s *simtest.Sim) error {
		s.Go("shop", func(p *simtest.Process) {
			c := fixture.Must(kgo.NewClient(fixture.Options(p, kgo.ProduceRequestTimeout(200*time.Millisecond))...))
			context.AfterFunc(p.Context(), c.Close)
			fixture.Place(p, func(order []byte) {
				ctx, cancel := context.WithTimeout(p.Context(), 300*time.Millisecond)
				defer cancel()
				if err := c.ProduceSync(ctx, &kgo.Record{Topic: "orders", Key: order}).FirstErr(); err != nil {
					p.Logf("%v", err)
				}
			})
		})
		s.Faults(2 * fixture.Length)
		return nil
	})
}
