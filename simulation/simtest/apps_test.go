package simtest

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"troupe/gateway/client"
)

const (
	shopSettings = "brokers 3\ntopic orders partitions 2\n"
	orderPace    = 50 * time.Millisecond
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func connect(p *Process, options ...client.Option) *client.Client {
	return must(client.New(append(options, client.WithBroker(p.NativeBrokers()...), client.WithDialer(p.Dial))...))
}

// shop returns a process that sends numbered orders.
func shop(orders int) func(*Process) {
	return func(p *Process) {
		c := connect(p)
		defer c.Close()
		for n := range orders {
			key := []byte(strconv.Itoa(n))
			_ = c.Produce(p.Context(), &client.Record{Topic: "orders", Key: key, Value: key}, nil)
			time.Sleep(orderPace)
		}
		_ = c.Flush(p.Context())
	}
}

// A ledger is the application's database. It counts how often each order was billed.
type ledger []int

func (l ledger) bill(p *Process, r *client.Record) {
	p.Effect("bill order "+string(r.Value), func() {
		l[must(strconv.Atoi(string(r.Value)))]++
		p.Processed(r.Topic, r.Partition, int64(r.Offset))
	})
}

func (l ledger) complete() error {
	for n, times := range l {
		if times == 0 {
			return fmt.Errorf("order %d is not billed", n)
		}
	}
	return nil
}

// biller returns a consumer that bills every order. If early is set, it commits before it bills.
func (l ledger) biller(early bool, options ...client.GroupOption) func(*Process) {
	return func(p *Process) {
		ctx, c := p.Context(), connect(p)
		defer c.Close()
		own := []client.GroupOption{client.GroupManualCommit(), client.GroupSession(6 * time.Second)}
		g, err := c.Group(ctx, "billing", []string{"orders"}, append(own, options...)...)
		if err != nil {
			return
		}
		defer g.Close()
		for ctx.Err() == nil {
			fetches := g.Poll(ctx)
			if early {
				_ = g.Commit(ctx)
			}
			for r := range fetches.Records() {
				time.Sleep(orderPace)
				l.bill(p, r)
			}
			_ = g.Commit(ctx) // a later commit covers these records
		}
	}
}

// billing returns a test of a shop and a biller.
func billing(early bool, faults time.Duration) func(*Sim) error {
	return func(s *Sim) error {
		l := make(ledger, faults/orderPace)
		s.Allow("committed-before-processed") // it would need no fault
		s.Go("shop", shop(len(l)))
		s.Service("billing", l.biller(early))
		s.Faults(faults)
		if early {
			return nil // the built-in checks must find the loss
		}
		return s.Eventually(time.Minute, l.complete)
	}
}

// pass runs a scenario, and fails t unless the run passes.
func pass(t *testing.T, scenario string, test func(*Sim) error) Result {
	t.Helper()
	r := Once(t, Config{Scenario: scenario}, test)
	if r.Err != nil {
		t.Fatalf("%v\nnotes: %q\n%s", r.Err, r.Notes, r.Scenario)
	}
	return r
}

// await runs main as a process during faults, and returns its error.
func await(faults time.Duration, main func(*Process) error) func(*Sim) error {
	return func(s *Sim) error {
		done := make(chan error, 1)
		s.Go("app", func(p *Process) { done <- main(p) })
		s.Faults(faults)
		return <-done
	}
}
