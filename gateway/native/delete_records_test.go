package native

import (
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"

	"github.com/google/go-cmp/cmp"
)

// Each partition has its own result: advanced, already advanced, out of range, or rejected.
func TestDeleteRecords(t *testing.T) {
	b := newFakeBroker(t, topic("orders", 4))
	c := newSessionClient(t, b, exchange.Limits{})
	for p := range int32(4) {
		c.produced("orders", p, batchOf(t, "x", 4, testStart))
	}
	b.fail(id.Partition{Topic: catalog.FirstUserTopic, Number: 3}, partitions.ErrOutcomeUnknown)
	part := func(topic string, topicID id.TopicID, n int32, before id.Offset) protocol.DeletePartition {
		return protocol.DeletePartition{Topic: topic, TopicID: topicID, Partition: n, Before: before}
	}
	got := as[*protocol.DeleteRecordsResponse](t, c.roundTrip(&protocol.DeleteRecordsRequest{Partitions: []protocol.DeletePartition{
		part("orders", 0, 0, 3), part("orders", 0, 1, protocol.EverythingSoFar), part("orders", 0, 2, 5), part("orders", 0, 3, 1),
		part("orders", 0, 4, 1), part("nothing", 0, 0, 1), part("orders", 99, 0, 1), part("__catalog", 0, 0, 1), part("orders", 0, 0, 1),
	}})).Partitions
	codes := make([]protocol.Code, len(got))
	for i, p := range got {
		if p.Err != nil {
			codes[i] = p.Err.Code
		}
	}
	want := []protocol.Code{0, 0, protocol.CodeOffsetOutOfRange, protocol.CodeOutcomeUnknown, protocol.CodeUnknownTopic,
		protocol.CodeUnknownTopic, protocol.CodeTopicRecreated, protocol.CodeInvalidTopicName, 0}
	if diff := cmp.Diff(want, codes); diff != "" {
		t.Fatalf("codes (-want +got):\n%s", diff)
	}
	for i, start := range map[int]id.Offset{0: 3, 1: 4, 8: 3} {
		if got[i].LogStart != start || got[i].HighWatermark != 4 || got[i].Term != 7 || got[i].TopicID != catalog.FirstUserTopic {
			t.Errorf("partition %d: %+v", i, got[i])
		}
	}
	if e := got[2].Err; e.Details.Asked != 5 || e.Details.LogEnd != 4 {
		t.Errorf("out of range: %+v", e)
	}
}
