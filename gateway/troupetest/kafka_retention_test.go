package troupetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/troupetest"
)

// A topic created by a Kafka client gets Kafka's default retention, unless the request sets one.
// Other topics keep everything.
func TestKafkaTopicsKeepSevenDays(t *testing.T) {
	l := dialKafka(t, troupetest.Start(t, troupetest.WithTopic("ours", 1)))
	create := func(name string, pairs ...string) {
		t.Helper()
		r := kmsg.NewPtrCreateTopicsRequest()
		r.Version = 5
		topic := kmsg.NewCreateTopicsRequestTopic()
		topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, 1, 1
		for i := 0; i < len(pairs); i += 2 {
			topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: pairs[i], Value: &pairs[i+1]})
		}
		r.Topics = append(r.Topics, topic)
		if resp := l.roundTrip(r).(*kmsg.CreateTopicsResponse).Topics[0]; resp.ErrorCode != 0 {
			t.Fatalf("%s: %d %v", name, resp.ErrorCode, *resp.ErrorMessage)
		}
	}
	create("created")
	create("for-a-day", "retention.ms", "86400000")
	create("for-ever", "retention.ms", "-1")
	used := kmsg.NewPtrMetadataRequest()
	topic, name := kmsg.NewMetadataRequestTopic(), "used"
	topic.Topic = &name
	used.Version, used.AllowAutoTopicCreation, used.Topics = 4, true, []kmsg.MetadataRequestTopic{topic}
	l.roundTrip(used)
	for name, want := range map[string]string{"ours": "-1", "created": "604800000", "used": "604800000", "for-a-day": "86400000", "for-ever": "-1"} {
		_, all := configsOf(t, l, 4, kmsg.ConfigResourceTypeTopic, name)
		got := all["retention.ms"]
		source := kmsg.ConfigSourceDefaultConfig
		if name == "for-a-day" || name == "for-ever" {
			source = kmsg.ConfigSourceDynamicTopicConfig
		}
		if got.Value == nil || *got.Value != want || got.Source != source {
			t.Errorf("%s: %+v", name, got)
		}
	}
	// Deleting a retention setting restores the default, which is Kafka's for Kafka clients. A
	// topic without a limit does not get one.
	for _, name := range []string{"ours", "for-a-day", "for-ever"} {
		r := kmsg.NewPtrIncrementalAlterConfigsRequest()
		r.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.ms", Op: kmsg.IncrementalAlterConfigOpDelete}}}}
		if resp := l.roundTrip(r).(*kmsg.IncrementalAlterConfigsResponse).Resources[0]; resp.ErrorCode != 0 {
			t.Fatalf("%s: %d %v", name, resp.ErrorCode, *resp.ErrorMessage)
		}
		want := "604800000"
		if name == "ours" {
			want = "-1"
		}
		if _, all := configsOf(t, l, 4, kmsg.ConfigResourceTypeTopic, name); *all["retention.ms"].Value != want {
			t.Errorf("%s without its own bound: %v, want %v", name, *all["retention.ms"].Value, want)
		}
	}
}
