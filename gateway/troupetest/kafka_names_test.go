package troupetest_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// TestTopicWithTwoUnderscores checks that such a topic is an ordinary one on both ports.
func TestTopicWithTwoUnderscores(t *testing.T) {
	const name = "__debezium-heartbeat.orders"
	b := troupetest.Start(t)
	seeds := []string{b.KafkaAddr()}
	producer := franz(t, seeds, kgo.AllowAutoTopicCreation())
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: name, Value: []byte("kafka")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	native := b.Client(t)
	if err := native.ProduceSync(t.Context(), &client.Record{Topic: name, Value: []byte("native")}); err != nil {
		t.Fatal(err)
	}
	listed := dialKafka(t, b).roundTrip(&kmsg.MetadataRequest{Version: 9}).(*kmsg.MetadataResponse).Topics
	if len(listed) != 1 || *listed[0].Topic != name || listed[0].IsInternal {
		t.Errorf("Metadata lists %+v, want only %s, and not as internal", listed, name)
	}
	topics, err := native.ListTopics(t.Context())
	if err != nil || len(topics) != 1 || topics[0].Topic != name {
		t.Errorf("ListTopics returned %+v, %v, want only %s", topics, err, name)
	}
	var values []string
	for _, r := range franzReads(t, franz(t, seeds, kgo.ConsumerGroup("g"), kgo.ConsumeRegex(), kgo.ConsumeTopics(".*")), 2) {
		values = append(values, string(r.Value))
	}
	if !slices.Equal(values, []string{"kafka", "native"}) {
		t.Errorf("a pattern subscription read %v", values)
	}
}
