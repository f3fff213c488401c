package native

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Planned moves have their topics' names.
func TestPlanMoves(t *testing.T) {
	b := newFakeBroker(t, topic("orders", 1))
	c := newSessionClient(t, b, exchange.Limits{})
	want := &protocol.PlanMovesResponse{Away: []id.Node{0xb2}, Held: []protocol.PlannedMove{
		{Topic: "orders", TopicID: 16, Assigned: 3, From: []id.Node{testNode}, To: []id.Node{0xb2}, Why: "balances"},
	}}
	if diff := cmp.Diff(want, as[*protocol.PlanMovesResponse](t, c.roundTrip(&protocol.PlanMovesRequest{}))); diff != "" {
		t.Error(diff)
	}
	b.failAll = partitions.ErrNotReady
	if err := c.roundTrip(&protocol.PlanMovesRequest{}).err; codeOf(err) != protocol.CodeNotReady {
		t.Error(err)
	}
}

func TestPlanCountsMovesOfHiddenTopics(t *testing.T) {
	describe := permission{catalog.OperationDescribe, catalog.ResourceCluster}
	for also, hidden := range map[permission]int64{
		{catalog.OperationDescribe, catalog.ResourceGroup}: 1,
		{catalog.OperationDescribe, catalog.ResourceTopic}: 0,
		{catalog.OperationAlter, catalog.ResourceCluster}:  0,
	} {
		b := newFakeBroker(t, topic("orders", 1))
		b.apply(catalog.Raise{Level: catalog.NewestLevel})
		c := newClientWith(t, b, describe, also)
		plan := as[*protocol.PlanMovesResponse](t, c.roundTrip(&protocol.PlanMovesRequest{}))
		if plan.Hidden != hidden || int64(len(plan.Held)) != 1-hidden || plan.HiddenUnsettled != 0 {
			t.Errorf("with %v: %+v, want %d hidden", also, plan, hidden)
		}
		move, repair := protocol.PlannedMove{Topic: "orders", TopicID: 16}, protocol.PlannedMove{
			Topic: "orders", TopicID: 16, To: []id.Node{testNode},
		}
		plan = &protocol.PlanMovesResponse{Moving: []protocol.PlannedMove{move}, Next: []protocol.PlannedMove{move, repair}}
		if c.session.hideMoves(b.Catalog().Security, plan); plan.HiddenUnsettled != 2*hidden {
			t.Errorf("with %v: %+v, want %d unsettled", also, plan, 2*hidden)
		}
	}
}
