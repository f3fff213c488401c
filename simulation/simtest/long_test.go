package simtest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/simulation"
	"troupe/simulation/testenv"
)

func TestEveryFourthSeedHasOneLongFault(t *testing.T) {
	testenv.Long(t)
	for seed, want := range map[int]int{3: 0, 4: 1, 8: 1, 12: 1} {
		r := pass(t, fmt.Sprint("brokers 1\nseed ", seed), func(s *Sim) error {
			s.Service("app", func(p *Process) { <-p.Context().Done() })
			for _, d := range []time.Duration{time.Second, time.Minute, time.Minute} {
				s.Faults(d)
			}
			return nil
		})
		steps, long := must(simulation.ParseHostedScenario("drawn", r.Scenario)).Steps(), 0
		for i, step := range steps {
			if step.For <= 45*time.Second {
				continue
			}
			long++
			for j, other := range steps {
				if i != j && other.At < step.At+step.For && step.At < other.At+other.For {
					t.Errorf("seed %d: %v overlaps %v", seed, other, step)
				}
			}
			if step.At < time.Second || step.At+step.For > time.Second+time.Minute {
				t.Errorf("seed %d: %v is not within the second call", seed, step)
			}
		}
		if long != want {
			t.Errorf("got %d long faults, want %d:\n%s", long, want, r.Scenario)
		}
	}
}

// The producer tries to commit, and gives up while its only broker is down.
func TestLongOutageExcusesAnOpenTransaction(t *testing.T) {
	testenv.Long(t)
	r := pass(t, "brokers 1\ntopic orders\n5s kill a for 70s", await(70*time.Second, func(p *Process) error {
		ctx, cancel := context.WithTimeout(p.Context(), 35*time.Second)
		defer cancel()
		c := connect(p, client.WithTransactionalID("shop"))
		context.AfterFunc(ctx, func() { c.Close() })
		_ = c.Transact(ctx, func(tx *client.Tx) error {
			defer time.Sleep(6 * time.Second)
			return tx.Produce(ctx, &client.Record{Topic: "orders"})
		})
		return nil
	}))
	wantReport(t, fmt.Sprint(r.Notes), "transaction-left-open")
}
