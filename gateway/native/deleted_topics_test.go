package native

import (
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// A lower topic ID than the broker knows for a name does not prove that the client is out of date.
func TestStaleBrokerFindsAnUndeletedTopic(t *testing.T) {
	b, again := staleBroker(t), topic("a", 1)
	again.Placements, again.At = catalog.PlaceOn(1, testNode), testStart
	for _, c := range []catalog.Command{catalog.KeepDeletedTopics{}, catalog.HideTopic{Topic: 16, At: testStart}, again} {
		if r := b.apply(c); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	b.unapplied = []catalog.Command{catalog.DeleteTopic{Topic: 17}, catalog.UndeleteTopic{Topic: 16}}
	if a := newSessionClient(t, b, exchange.Limits{}).roundTrip(&protocol.DescribeTopicRequest{Topic: "a", TopicID: 16}); a.err != nil {
		t.Error(a.err)
	}
}
