package reported

import (
	"context"
	"testing"
	"time"

	"github.com/segmentio/kafka-go"

	"example.com/shop/fixture"
	"troupe/simulation/simtest"
)

// consume starts two workers that repeat step, and later the shop.
func consume(t *testing.T, c kafka.ReaderConfig, step func(*simtest.Process, *kafka.Reader)) {
	simtest.Run(t, fixture.Cluster, func(s *simtest.Sim) error {
		for _, name := range []string{"worker-1", "worker-2"} {
			// They never crash, so only the client can lose or repeat a record.
			s.Go(name, func(p *simtest.Process) {
				c := c
				c.Brokers, c.Dialer = p.Brokers(), &kafka.Dialer{DialFunc: p.Dial, Timeout: 5 * time.Second}
				c.GroupID, c.Topic, c.MaxWait = "billing", "orders", time.Second
				c.SessionTimeout, c.HeartbeatInterval = fixture.Session, time.Second
				r := kafka.NewReader(c)
				defer r.Close()
				for p.Context().Err() == nil {
					step(p, r)
				}
			})
		}
		s.Sleep(10 * time.Second)
		s.Go("shop", func(p *simtest.Process) { time.Sleep(3 * time.Second); fixture.Shop()(p) })
		s.Faults(fixture.Length)
		return nil
	})
}

func fetchAndCommit(work time.Duration) func(*simtest.Process, *kafka.Reader) {
	return func(p *simtest.Process, r *kafka.Reader) {
		if m, err := r.FetchMessage(p.Context()); err == nil {
			time.Sleep(work)
			p.Processed(m.Topic, int32(m.Partition), m.Offset)
			_ = r.CommitMessages(p.Context(), m) // a later commit covers it
		}
	}
}

func TestStartAtTheEnd(t *testing.T) {
	consume(t, kafka.ReaderConfig{StartOffset: kafka.LastOffset}, fetchAndCommit(0))
}

func TestSlowWorkers(t *testing.T) {
	consume(t, kafka.ReaderConfig{}, fetchAndCommit(400*time.Millisecond))
}

func TestPeriodicCommits(t *testing.T) {
	consume(t, kafka.ReaderConfig{CommitInterval: time.Second}, fetchAndCommit(400*time.Millisecond))
}

func TestReadWithTimeout(t *testing.T) {
	consume(t, kafka.ReaderConfig{}, func(p *simtest.Process, r *kafka.Reader) {
		ctx, cancel := context.WithTimeout(p.Context(), 500*time.Millisecond)
		defer cancel()
		if m, err := r.ReadMessage(ctx); err == nil {
			p.Processed(m.Topic, int32(m.Partition), m.Offset)
		}
	})
}
