package orders

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/simulation/simtest"
)

func TestBilling(t *testing.T) {
	simtest.Run(t, "brokers 3\ntopic orders partitions 3", func(s *simtest.Sim) error {
		s.Go("shop", shop)              // suffers network faults
		s.Service("billing-1", billing) // also crashes and restarts
		s.Service("billing-2", billing)
		s.Faults(20 * time.Second) // then everything heals, and the group must catch up
		return nil
	})
}

func billing(p *simtest.Process) {
	err := Bill(p.Context(), func(order *kgo.Record) {
		time.Sleep(100 * time.Millisecond) // the payment provider, in virtual time
		p.Processed(order.Topic, order.Partition, order.Offset)
	}, kgo.SeedBrokers(p.Brokers()...), kgo.Dialer(p.Dial))
	p.Logf("stopped: %v", err)
}

// shop places ten orders a second.
func shop(p *simtest.Process) {
	client, err := kgo.NewClient(kgo.SeedBrokers(p.Brokers()...), kgo.Dialer(p.Dial))
	if err != nil {
		panic(err)
	}
	defer client.Close()
	for n := range 200 {
		client.Produce(p.Context(), &kgo.Record{Topic: "orders", Key: fmt.Append(nil, "order-", n)}, nil)
		time.Sleep(100 * time.Millisecond)
	}
	client.Flush(p.Context())
}
