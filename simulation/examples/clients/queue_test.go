package clients

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"example.com/shop/fixture"
	"troupe/gateway/client"
	"troupe/simulation/simtest"
)

// TestQueue shares the orders among the workers of a queue, record by record.
func TestQueue(t *testing.T) {
	atLeastOnce(t, fixture.Shop(), func(p *simtest.Process, billed *fixture.Ledger) {
		c := connect(p)
		defer c.Close()
		queue, err := c.Queue(p.Context(), "billing", []string{"orders"})
		if err != nil {
			return
		}
		err = queue.Work(p.Context(), 4, func(_ context.Context, order *client.Delivery) error {
			time.Sleep(50 * time.Millisecond)
			billed.Add(p, order.Value)
			return nil
		})
		p.Logf("stopped: %v", err)
	})
}

// TestShareGroup reads a queue through the Kafka protocol.
func TestShareGroup(t *testing.T) {
	simtest.Run(t, fixture.Cluster, func(s *simtest.Sim) error {
		created := make(chan error, 1)
		s.Go("admin", func(p *simtest.Process) {
			c := connect(p)
			defer c.Close()
			_, err := c.CreateQueue(p.Context(), "billing", []string{"orders"},
				map[string]string{"share.delivery.count.limit": "10"})
			created <- err
		})
		if err := <-created; err != nil {
			return err
		}
		var billed fixture.Ledger
		s.Go("shop", fixture.Shop())
		fixture.Workers(s, func(p *simtest.Process) {
			c := fixture.Must(kgo.NewClient(fixture.Options(p, kgo.ShareGroup("billing"), kgo.ConsumeTopics("orders"))...))
			defer c.Close()
			for p.Context().Err() == nil {
				c.PollFetches(p.Context()).EachRecord(func(order *kgo.Record) {
					billed.Add(p, order.Value)
					order.Ack(kgo.AckAccept)
				})
			}
		})
		return s.Eventually(fixture.Recovery, billed.Complete)
	})
}
