package bugs

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"example.com/shop/fixture"
	"troupe/simulation/simtest"
)

func TestRetryWithIdempotence(t *testing.T) { testRetry(t, false) }

// testRetry requires that every order is in the topic once. With the bug, the producer is not
// idempotent, so its retry after a lost response appends the order again.
func testRetry(t *testing.T, bug bool) {
	simtest.Run(t, fixture.Cluster, func(s *simtest.Sim) error {
		var options []kgo.Opt
		if bug {
			options = append(options, kgo.DisableIdempotentWrite())
		}
		s.ExactlyOnce()
		s.Go("shop", fixture.Shop(options...))
		s.Faults(fixture.Length)
		return fixture.Audit(s, "orders")
	})
}
