package troupetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// Kafka error codes that these tests expect.
const (
	kafkaOutOfRange        = 1
	kafkaUnknownTopic      = 3
	kafkaInvalidTopic      = 17
	kafkaInvalidPartitions = 37
	kafkaInvalidAssignment = 39
	kafkaInvalidConfig     = 40
	kafkaInvalidRequest    = 42
)

// TestKafkaCreatePartitions adds partitions in every version, and covers every error.
func TestKafkaCreatePartitions(t *testing.T) {
	l := dialKafka(t, troupetest.Start(t, troupetest.WithTopic("orders", 2)))
	want := int32(2)
	send := func(version int16, validateOnly bool, topic string, count int32, on ...int32) int16 {
		t.Helper()
		r := kmsg.NewPtrCreatePartitionsRequest()
		r.Version, r.ValidateOnly = version, validateOnly
		one := kmsg.NewCreatePartitionsRequestTopic()
		one.Topic, one.Count = topic, count
		if len(on) > 0 {
			one.Assignment = []kmsg.CreatePartitionsRequestTopicAssignment{{Replicas: on}}
		}
		r.Topics = append(r.Topics, one)
		resp := l.roundTrip(r).(*kmsg.CreatePartitionsResponse).Topics[0]
		if resp.Topic != topic || (resp.ErrorCode == 0) != (resp.ErrorMessage == nil) {
			t.Errorf("%+v", resp)
		}
		return resp.ErrorCode
	}
	for version := range int16(4) {
		want++
		if code := send(version, true, "orders", want); code != 0 {
			t.Errorf("version %d, only validated: %d", version, code)
		}
		if code := send(version, false, "orders", want); code != 0 {
			t.Errorf("version %d: %d", version, code)
		}
	}
	for _, w := range []struct {
		topic string
		count int32
		on    []int32
		code  int16
	}{
		{"orders", want, nil, kafkaInvalidPartitions}, {"orders", want - 1, nil, kafkaInvalidPartitions}, {"orders", 1 << 30, nil, kafkaInvalidPartitions},
		{"nothing", 3, nil, kafkaUnknownTopic}, {"__catalog", 3, nil, kafkaInvalidTopic}, {"orders", want + 1, []int32{9}, kafkaInvalidAssignment},
	} {
		if code := send(3, false, w.topic, w.count, w.on...); code != w.code {
			t.Errorf("%s with %d partitions on %v: %d, want %d", w.topic, w.count, w.on, code, w.code)
		}
	}
}

// TestKafkaDeleteRecords deletes below an offset and then everything, and checks the partition's
// reported size.
func TestKafkaDeleteRecords(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("orders", 2))
	for range 10 {
		if err := b.Client(t).ProduceSync(t.Context(), (&client.Record{Topic: "orders", Value: []byte("v")}).ToPartition(1)); err != nil {
			t.Fatal(err)
		}
	}
	l := dialKafka(t, b)
	for _, w := range []struct {
		version     int16
		topic       string
		partition   int32
		before, low int64
		code        int16
	}{
		{0, "orders", 1, 3, 3, 0}, {1, "orders", 1, 2, 3, 0}, {2, "orders", 1, 11, -1, kafkaOutOfRange}, {2, "orders", 1, -2, -1, kafkaOutOfRange},
		{2, "orders", 1, -1, 10, 0}, {2, "orders", 2, 0, -1, kafkaUnknownTopic}, {2, "nothing", 0, 0, -1, kafkaUnknownTopic},
		{2, "__catalog", 0, 1, -1, kafkaInvalidTopic},
	} {
		r := kmsg.NewPtrDeleteRecordsRequest()
		r.Version = w.version
		r.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: w.topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: w.partition, Offset: w.before}}}}
		resp := l.roundTrip(r).(*kmsg.DeleteRecordsResponse).Topics[0]
		if p := resp.Partitions[0]; resp.Topic != w.topic || p.Partition != w.partition || p.LowWatermark != w.low || p.ErrorCode != w.code {
			t.Errorf("%+v: %+v", w, resp)
		}
	}
	for version := range int16(5) {
		for _, topics := range [][]kmsg.DescribeLogDirsRequestTopic{nil, {{Topic: "orders", Partitions: []int32{1}}}} {
			r := kmsg.NewPtrDescribeLogDirsRequest()
			r.Version, r.Topics = version, topics
			resp := l.roundTrip(r).(*kmsg.DescribeLogDirsResponse)
			if len(resp.Dirs) != 1 || resp.ErrorCode != 0 {
				t.Fatalf("version %d: %+v", version, resp)
			}
			all := resp.Dirs[0].Topics
			last := all[len(all)-1]
			if p := last.Partitions[len(last.Partitions)-1]; last.Topic != "orders" || p.Partition != 1 || p.Size == 0 || p.OffsetLag != 0 || topics != nil && len(last.Partitions) != 1 {
				t.Errorf("version %d: %+v", version, last)
			}
		}
	}
}

// configsOf requests the settings of a resource.
func configsOf(t *testing.T, l *kafkaConn, version int16, of kmsg.ConfigResourceType, name string, names ...string) (kmsg.DescribeConfigsResponseResource, map[string]kmsg.DescribeConfigsResponseResourceConfig) {
	t.Helper()
	r := kmsg.NewPtrDescribeConfigsRequest()
	r.Version, r.IncludeSynonyms, r.IncludeDocumentation = version, true, true
	r.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: of, ResourceName: name, ConfigNames: names}}
	resp := l.roundTrip(r).(*kmsg.DescribeConfigsResponse).Resources[0]
	all := map[string]kmsg.DescribeConfigsResponseResourceConfig{}
	for _, one := range resp.Configs {
		all[one.Name] = one
	}
	return resp, all
}

// TestKafkaConfigs reads and alters settings. One API replaces all explicit settings, and the other
// changes single ones.
func TestKafkaConfigs(t *testing.T) {
	l := dialKafka(t, troupetest.Start(t, troupetest.WithTopic("orders", 1)))
	const topic, broker = kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker
	set := func(version int16, validateOnly bool, name string, pairs ...string) int16 {
		t.Helper()
		r := kmsg.NewPtrAlterConfigsRequest()
		r.Version, r.ValidateOnly = version, validateOnly
		one := kmsg.AlterConfigsRequestResource{ResourceType: topic, ResourceName: name}
		for i := 0; i < len(pairs); i += 2 {
			one.Configs = append(one.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: pairs[i], Value: &pairs[i+1]})
		}
		r.Resources = append(r.Resources, one)
		return l.roundTrip(r).(*kmsg.AlterConfigsResponse).Resources[0].ErrorCode
	}
	change := func(version int16, of kmsg.ConfigResourceType, name, setting string, op kmsg.IncrementalAlterConfigOp, value *string) int16 {
		t.Helper()
		r := kmsg.NewPtrIncrementalAlterConfigsRequest()
		r.Version = version
		r.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: of, ResourceName: name,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: setting, Op: op, Value: value}}}}
		return l.roundTrip(r).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode
	}
	expect := func(when, size, stamps string) {
		t.Helper()
		_, all := configsOf(t, l, 4, topic, "orders")
		if got := all["max.message.bytes"]; *got.Value != size || got.IsDefault || (got.Source == kmsg.ConfigSourceDefaultConfig) != (size == "1048588") {
			t.Errorf("%s: %+v", when, got)
		}
		if got := all["message.timestamp.type"]; *got.Value != stamps {
			t.Errorf("%s: %+v", when, got)
		}
		if got := all["cleanup.policy"]; got.Value == nil || *got.Value != "delete" {
			t.Errorf("%s: %+v", when, got)
		}
	}
	expect("at first", "1048588", "CreateTime")
	for version := range int16(3) {
		if code := set(version, true, "orders", "max.message.bytes", "2048"); code != 0 {
			t.Errorf("version %d, only validated: %d", version, code)
		}
		if code := set(version, false, "orders", "message.timestamp.type", "LogAppendTime", "cleanup.policy", "delete"); code != 0 {
			t.Errorf("version %d: %d", version, code)
		}
	}
	expect("replaced", "1048588", "LogAppendTime")
	size := "4096"
	for version := range int16(2) {
		if code := change(version, topic, "orders", "max.message.bytes", kmsg.IncrementalAlterConfigOpSet, &size); code != 0 {
			t.Errorf("version %d: %d", version, code)
		}
	}
	expect("changed", "4096", "LogAppendTime")
	if code := change(1, topic, "orders", "message.timestamp.type", kmsg.IncrementalAlterConfigOpDelete, nil); code != 0 {
		t.Errorf("deleted: %d", code)
	}
	expect("deleted", "4096", "CreateTime")
	if code := set(2, false, "orders"); code != 0 {
		t.Errorf("replaced by nothing: %d", code)
	}
	expect("replaced by nothing", "1048588", "CreateTime")
	for what, codes := range map[string][2]int16{
		"no topic":              {set(2, false, "nothing", "max.message.bytes", "2048"), kafkaUnknownTopic},
		"an unknown setting":    {set(2, false, "orders", "colour", "red"), kafkaInvalidConfig},
		"an unknown policy":     {set(2, false, "orders", "cleanup.policy", "compress"), kafkaInvalidConfig},
		"a setting named twice": {set(2, false, "orders", "replicas", "1", "replicas", "1"), kafkaInvalidRequest},
		"no list":               {change(1, topic, "orders", "cleanup.policy", kmsg.IncrementalAlterConfigOpAppend, &size), kafkaInvalidConfig},
		"no value":              {change(1, topic, "orders", "max.message.bytes", kmsg.IncrementalAlterConfigOpSet, nil), kafkaInvalidRequest},
		"a broker":              {change(1, broker, "0", "num.partitions", kmsg.IncrementalAlterConfigOpSet, &size), kafkaInvalidRequest},
	} {
		if codes[0] != codes[1] {
			t.Errorf("%s: %d, want %d", what, codes[0], codes[1])
		}
	}
	for version := range int16(5) {
		resp, all := configsOf(t, l, version, broker, "0", "message.max.bytes")
		if got := all["message.max.bytes"]; resp.ErrorCode != 0 || len(all) != 1 || *got.Value != "1048588" {
			t.Errorf("version %d: %+v", version, resp)
		}
	}
	for _, wrong := range []struct {
		of   kmsg.ConfigResourceType
		name string
		code int16
	}{{broker, "7", kafkaInvalidRequest}, {kmsg.ConfigResourceTypeBrokerLogger, "0", kafkaInvalidRequest}, {topic, "nothing", kafkaUnknownTopic}} {
		if resp, _ := configsOf(t, l, 4, wrong.of, wrong.name); resp.ErrorCode != wrong.code || resp.ErrorMessage == nil {
			t.Errorf("%+v: %+v", wrong, resp)
		}
	}
}
