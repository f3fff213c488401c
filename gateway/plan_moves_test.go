package gateway

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/id"
)

// Planned moves have their topics' names.
func TestPlanMoves(t *testing.T) {
	b := newFakeBroker(t, topic("orders", 1))
	c := newSessionClient(t, b, Limits{})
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
