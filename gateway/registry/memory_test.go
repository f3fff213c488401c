package registry

import (
	"strings"
	"testing"
	"testing/synctest"

	"troupe/gateway/exchange"
)

func TestLargeRequestsDrawFromTheBrokersBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, budget := newFixture(t), exchange.NewBudget(1<<20)
		f.registry.ShareMemory(budget)
		large := body(`{"type":"int","doc":"` + strings.Repeat("x", 100_000) + `"}`)
		f.ok("POST /subjects/large/versions", large) // alone, it may exceed the budget
		others := budget.Body("", 0)
		others.AwaitBody(budget.BulkLimit()+1, nil)
		f.fails("POST /subjects/other/versions", large, codeTooManyRequests, "limit")
		f.fails("GET /schemas", "", codeTooManyRequests, "limit")
		f.ok("POST /subjects/small/versions", body(`"int"`))
		others.Release()
		if f.ok("GET /schemas", ""); budget.Used() != 0 {
			t.Errorf("%d bytes are still held", budget.Used())
		}
	})
}
