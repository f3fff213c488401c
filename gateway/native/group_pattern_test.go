package native

import (
	"slices"
	"testing"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// heartbeatRecorder keeps the last heartbeat that was sent to a coordinator.
type heartbeatRecorder struct {
	*fakeBroker
	last *groups.Beat
}

func (b *heartbeatRecorder) Coordinate(q groups.Request, done func(groups.Answer)) (giveUp func()) {
	b.last = q.(*groups.Beat)
	done(q.Refuse(nil))
	return func() {}
}

// The coordinator gets a pattern unchanged if the member may read all matching topics, and
// otherwise the names of those that it may read.
func TestPatternsAreNarrowedToWhatMayBeRead(t *testing.T) {
	b := &heartbeatRecorder{fakeBroker: newFakeBroker(t, topic("orders", 1), topic("offers", 1), topic("logs", 1))}
	b.apply(catalog.Raise{Level: catalog.NewestLevel})
	allow := func(op catalog.Operation, of catalog.ResourceType, name string) {
		t.Helper()
		rule := permission{op, of}.rule()
		rule.Name = name
		if r := b.apply(catalog.PutRules{Rules: []catalog.Rule{rule}}); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	allow(catalog.OperationRead, catalog.ResourceGroup, "team")
	allow(catalog.OperationRead, catalog.ResourceTopic, "orders")
	c := newClientWithoutHello(t, b, exchange.Limits{})
	c.session.identity = (&access.Policy{}).Begin(access.Peer{Certificate: "ann"})
	c.roundTrip(&protocol.HelloRequest{})
	beats := func(wanted string, topics ...id.Topic) {
		t.Helper()
		c.roundTrip(&protocol.GroupHeartbeatRequest{Group: "team", Member: "m", Topics: []string{"orders"}, Pattern: "o.*"})
		if b.last.Pattern != wanted || !slices.Equal(b.last.Topics, topics) {
			t.Errorf("pattern %q and topics %q, want %q and %q", b.last.Pattern, b.last.Topics, wanted, topics)
		}
	}
	beats("", "orders")
	allow(catalog.OperationRead, catalog.ResourceTopic, "offers")
	beats("o.*", "orders")
}
