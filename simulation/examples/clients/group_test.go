package clients

import (
	"testing"

	"example.com/shop/fixture"
	"troupe/simulation/simtest"
)

// atLeastOnce runs a producer and two consumers, and requires that every order is billed. A
// consumer that returns is restarted.
func atLeastOnce(t *testing.T, produce func(*simtest.Process), consume func(*simtest.Process, *fixture.Ledger)) {
	simtest.Run(t, fixture.Cluster, func(s *simtest.Sim) error {
		var billed fixture.Ledger
		s.Go("shop", produce)
		fixture.Workers(s, func(p *simtest.Process) { consume(p, &billed) })
		return s.Eventually(fixture.Recovery, billed.Complete)
	})
}
