package native

import (
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// TestDrainAndDismiss drains and decommissions a broker, and checks the errors for unknown brokers
// and those in use.
func TestDrainAndDismiss(t *testing.T) {
	b := newFakeBroker(t, topic("orders", 2))
	c := newSessionClient(t, b, exchange.Limits{})
	for _, n := range []id.Node{testNode, 0xc3} {
		b.apply(catalog.Enlist{Node: n, Rack: "north", Level: catalog.NewestLevel})
	}
	state := func() catalog.NodeState { return b.Catalog().Nodes[0xc3].State }
	as[*protocol.DrainNodeResponse](t, c.roundTrip(&protocol.DrainNodeRequest{Node: 0xc3, On: true}))
	if state() != catalog.Draining {
		t.Errorf("drained: %v", state())
	}
	as[*protocol.DrainNodeResponse](t, c.roundTrip(&protocol.DrainNodeRequest{Node: 0xc3}))
	if state() != catalog.Active {
		t.Errorf("filled again: %v", state())
	}
	as[*protocol.DismissNodeResponse](t, c.roundTrip(&protocol.DismissNodeRequest{Node: 0xc3}))
	if state() != catalog.Gone {
		t.Errorf("dismissed: %v", state())
	}
	for _, w := range []struct {
		m    protocol.Message
		code protocol.Code
	}{
		{&protocol.DrainNodeRequest{Node: 0xff, On: true}, protocol.CodeUnknownBroker},
		{&protocol.DrainNodeRequest{Node: 0xc3, On: true}, protocol.CodeUnknownBroker},
		{&protocol.DrainNodeRequest{Node: testNode, On: true}, protocol.CodeBrokerInUse},
		{&protocol.DismissNodeRequest{Node: testNode}, protocol.CodeBrokerInUse},
	} {
		if got := c.roundTrip(w.m).err; codeOf(got) != w.code {
			t.Errorf("%+v: %v, want %v", w.m, got, w.code)
		}
	}
}

// crowdedBroker has room for no drain.
type crowdedBroker struct{ *fakeBroker }

func (crowdedBroker) CheckDrainRoom(_ id.Node, done func(error)) { done(catalog.ErrNodeInUse) }

func TestDrainWithoutRoomMustBeAccepted(t *testing.T) {
	b := newFakeBroker(t)
	c := newSessionClient(t, crowdedBroker{b}, exchange.Limits{})
	b.apply(catalog.Enlist{Node: 0xc3, Level: catalog.NewestLevel})
	err := c.roundTrip(&protocol.DrainNodeRequest{Node: 0xc3, On: true}).err
	if state := b.Catalog().Nodes[0xc3].State; codeOf(err) != protocol.CodeBrokerInUse || state != catalog.Active {
		t.Errorf("%v, and the broker is %v", err, state)
	}
	as[*protocol.DrainNodeResponse](t, c.roundTrip(&protocol.DrainNodeRequest{Node: 0xc3, On: true, AcceptFullDisks: true}))
	as[*protocol.DrainNodeResponse](t, c.roundTrip(&protocol.DrainNodeRequest{Node: 0xc3}))
}
