package native

import (
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// negativeCommits is a broker on which a Kafka client has committed offset -2.
type negativeCommits struct{ *fakeBroker }

func (b *negativeCommits) Coordinate(_ groups.Request, done func(groups.Answer)) (giveUp func()) {
	done(&groups.Fetched{Offsets: []groups.Commit{{Partition: id.Partition{Topic: b.Catalog().Topic("orders").ID}, Offset: -2}}})
	return func() {}
}

func TestNegativeOffsetIsNoCommit(t *testing.T) {
	b := &negativeCommits{fakeBroker: newFakeBroker(t, topic("orders", 1))}
	c := newClientWithoutHello(t, b, exchange.Limits{})
	c.roundTrip(&protocol.HelloRequest{})
	offsets := func(partitions ...protocol.GroupPartitions) []protocol.GroupOffset {
		return as[*protocol.GroupOffsetsResponse](t, c.roundTrip(&protocol.GroupOffsetsRequest{Group: "g", Partitions: partitions})).Offsets
	}
	if got := offsets(); len(got) > 0 {
		t.Errorf("all offsets: %+v", got)
	}
	if got := offsets(protocol.GroupPartitions{Topic: "orders", Partitions: []int32{0}}); got[0].Offset != protocol.NoOffset {
		t.Errorf("one offset: %+v", got)
	}
}
