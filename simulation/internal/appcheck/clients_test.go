package appcheck_test

import (
	"context"
	"strconv"
	"testing"
	"time"

	native "troupe/gateway/client"
	"troupe/simulation/simtest"
	"troupe/simulation/testenv"
)

// A worker consumes the topic "orders" until it fails, and calls work for each record.
type worker func(ctx context.Context, c *native.Client, work func(*native.Record))

func groupWorker(ctx context.Context, c *native.Client, work func(*native.Record)) {
	g, err := c.Group(ctx, "billing", []string{"orders"}, native.GroupSession(6*time.Second))
	if err != nil {
		return
	}
	defer g.Close()
	for r, err := range g.Records(ctx) {
		if err != nil {
			return
		}
		work(r)
	}
}

func transactionWorker(ctx context.Context, c *native.Client, work func(*native.Record)) {
	g, err := c.Group(ctx, "billing", []string{"orders"}, native.GroupSession(6*time.Second))
	if err != nil {
		return
	}
	defer g.Close()
	for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		_ = g.Transact(ctx, func(tx *native.Tx, fetches native.Fetches) error { // an error rewinds the group
			for r := range fetches.Records() {
				work(r)
				if err := tx.Produce(ctx, &native.Record{Topic: "invoices", Key: r.Key}); err != nil {
					return err
				}
			}
			return nil
		})
	}
}

func queueWorker(ctx context.Context, c *native.Client, work func(*native.Record)) {
	if q, err := c.Queue(ctx, "billing", []string{"orders"}); err == nil {
		_ = q.Work(ctx, 4, func(_ context.Context, d *native.Delivery) error { work(&d.Record); return nil })
	}
}

func connected(main func(*simtest.Process, *native.Client)) func(*simtest.Process) {
	return func(p *simtest.Process) {
		c, err := native.New(native.WithBroker(p.NativeBrokers()...), native.WithDialer(p.Dial),
			native.WithTransactionalID(p.Name()))
		if err != nil {
			panic(err)
		}
		defer c.Close()
		main(p, c)
	}
}

// runWorkers runs two workers under a seed's faults. They skip the record with the key skipped.
func runWorkers(t *testing.T, seed uint64, w worker, once bool, skipped string) simtest.Result {
	config := simtest.Config{Seed: seed, Scenario: "brokers 3\ntopic orders partitions 2\ntopic invoices"}
	return simtest.Once(t, config, func(s *simtest.Sim) error {
		if once {
			s.ExactlyOnce()
		}
		s.Go("shop", connected(func(p *simtest.Process, c *native.Client) {
			for n := range 100 {
				_ = c.ProduceSync(p.Context(), &native.Record{Topic: "orders", Key: []byte(strconv.Itoa(n))})
				time.Sleep(80 * time.Millisecond)
			}
		}))
		for _, name := range []string{"worker-1", "worker-2"} {
			s.Service(name, connected(func(p *simtest.Process, c *native.Client) {
				w(p.Context(), c, func(r *native.Record) {
					if time.Sleep(30 * time.Millisecond); string(r.Key) != skipped {
						p.Processed(r.Topic, r.Partition, int64(r.Offset))
					}
				})
			}))
		}
		s.Faults(8 * time.Second)
		return nil
	})
}

func TestCorrectClientsCauseNoAlarm(t *testing.T) {
	testenv.Long(t)
	for name, w := range map[string]worker{"group": groupWorker, "transaction": transactionWorker, "queue": queueWorker} {
		for seed := uint64(1); seed <= 5; seed++ {
			if r := runWorkers(t, seed, w, name == "transaction", ""); r.Err != nil {
				t.Errorf("%s: %v\n%s", name, r.Err, r.Scenario)
			}
		}
	}
}

func TestNativeProtocolIsObserved(t *testing.T) {
	for name, w := range map[string]worker{"group": groupWorker, "queue": queueWorker} {
		if r := runWorkers(t, 1, w, false, "0"); r.Check != "lost" {
			t.Errorf("%s: got %v, want a lost record", name, r.Err)
		}
	}
}
