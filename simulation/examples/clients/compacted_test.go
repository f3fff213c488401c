package clients

import (
	"fmt"
	"maps"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"example.com/shop/fixture"
	"troupe/simulation/simtest"
)

// TestCompactedTopic writes and deletes the stock of a few items while brokers fail. A cache that
// loads the topic afterwards must get the last value of each item, from fewer records.
func TestCompactedTopic(t *testing.T) {
	simtest.Run(t, "brokers 3\ntopic stock compacted", func(s *simtest.Sim) error {
		want, compacted := map[string]string{}, make(chan struct{})
		s.Go("warehouse", func(p *simtest.Process) {
			writeStock(p, want)
			c := connect(p)
			defer c.Close()
			fixture.Retry(p, func() error { return c.CompactAndWait(p.Context(), "stock", nil) })
			close(compacted)
		})
		s.Faults(fixture.Length)
		<-compacted

		got, records := map[string]string{}, 0
		s.Go("cache", func(p *simtest.Process) {
			c := fixture.Must(kgo.NewClient(fixture.Options(p, kgo.ConsumeTopics("stock"))...))
			defer c.Close()
			for p.Context().Err() == nil {
				c.PollFetches(p.Context()).EachRecord(func(r *kgo.Record) { apply(got, r); records++ })
			}
		})
		return s.Eventually(fixture.Recovery, func() error {
			if !maps.Equal(got, want) || records >= fixture.Orders {
				return fmt.Errorf("the cache has %v after %d records; want %v", got, records, want)
			}
			return nil
		})
	})
}

// writeStock writes a record for each order, and applies those that were acknowledged to stock.
func writeStock(p *simtest.Process, stock map[string]string) {
	c := fixture.Must(kgo.NewClient(fixture.Options(p)...))
	defer c.Close()
	fixture.Place(p, func(order []byte) {
		n := fixture.Must(strconv.Atoi(string(order)))
		r := &kgo.Record{Topic: "stock", Key: fmt.Append(nil, "item-", n%10), Value: order}
		if n%7 == 0 {
			r.Value = nil // a tombstone
		}
		c.Produce(p.Context(), r, func(r *kgo.Record, err error) {
			if err == nil {
				apply(stock, r)
			}
		})
	})
	c.Flush(p.Context())
}

func apply(stock map[string]string, r *kgo.Record) {
	if r.Value == nil {
		delete(stock, string(r.Key))
	} else {
		stock[string(r.Key)] = string(r.Value)
	}
}
