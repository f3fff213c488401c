package answers

import (
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/troupetest"
)

// A real broker that lacked a role would silently get the gateway's fallback for it.
func TestRealBrokerHasEveryRole(t *testing.T) {
	b := troupetest.Start(t).Inside()
	if _, ok := b.(exchange.FullBroker); !ok {
		t.Errorf("%T is not a FullBroker", b)
	}
	if _, ok := b.(exchange.Placer); !ok {
		t.Errorf("%T is not a Placer", b)
	}
	audited := exchange.Audited(b, nil)
	if exchange.GuardedRouterOf(audited) == nil || exchange.RecoveryPlannerOf(audited) == nil {
		t.Errorf("%T lacks GuardedRouter or RecoveryPlanner", b)
	}
}
