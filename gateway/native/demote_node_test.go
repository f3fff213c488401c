package native

import (
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

func (b *fakeBroker) Demote(c catalog.Demote, done func(error)) { b.conclude(c, done) }

// Metadata hides the rack of a demoted broker, so that Go clients do not fetch from its followers.
func TestDemotedBrokerHasNoReadRack(t *testing.T) {
	b := newFakeBroker(t)
	b.apply(catalog.Raise{Level: catalog.NewestLevel})
	b.apply(catalog.Enlist{Node: 0xb2, Rack: "north", Level: catalog.NewestLevel})
	c := newSessionClient(t, b, exchange.Limits{})
	for _, want := range []string{"", "north"} {
		as[*protocol.DemoteNodeResponse](t, c.roundTrip(&protocol.DemoteNodeRequest{Node: 0xb2, On: want == ""}))
		if got := as[*protocol.MetadataResponse](t, c.roundTrip(&protocol.MetadataRequest{})).Nodes[1].Rack; got != want {
			t.Errorf("got rack %q, want %q", got, want)
		}
	}
}
