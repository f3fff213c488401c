package troupetest_test

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// setConfig sets one setting of a resource through the Kafka port.
func setConfig(l *kafkaConn, of kmsg.ConfigResourceType, resource, name, value string) error {
	l.t.Helper()
	r := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: of, ResourceName: resource,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}}}}
	var code int16
	retryUntilLeader(l.t, func() int16 {
		code = l.roundTrip(r).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode
		if controllerChanged(code) {
			return 6
		}
		return 0
	})
	return kerr.ErrorForCode(code)
}

// TestClusterDefaults sets defaults through both ports, and finds them in new and existing topics
// after a restart.
func TestClusterDefaults(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("native", 1))
	c := b.Client(t)
	if _, err := c.ClusterSettings(t.Context(), map[string]string{"num.partitions": "3"}, nil); err != nil {
		t.Fatal(err)
	}
	l := dialKafka(t, b)
	for name, value := range map[string]string{"log.retention.ms": "60000", "message.max.bytes": "2000"} {
		if err := setConfig(l, kmsg.ConfigResourceTypeBroker, "", name, value); err != nil {
			t.Fatal(err)
		}
	}
	if err := setConfig(l, kmsg.ConfigResourceTypeGroupConfig, "g", "consumer.session.timeout.ms", "50000"); err != nil {
		t.Fatal(err)
	}
	if err := setConfig(l, kmsg.ConfigResourceTypeBroker, "", "num.partitions", "0"); err != kerr.InvalidRequest {
		t.Errorf("num.partitions=0: %v", err)
	}
	err := c.ProduceSync(t.Context(), &client.Record{Topic: "native", Value: make([]byte, 3000)})
	if !errors.Is(err, client.CodeBatchTooLarge) {
		t.Errorf("a batch above the cluster's message.max.bytes: %v", err)
	}

	b.Restart(t)
	l = dialKafka(t, b)
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version, create.TimeoutMillis = 5, 60_000
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "kafka", NumPartitions: -1, ReplicationFactor: -1}}
	if got := l.roundTrip(create).(*kmsg.CreateTopicsResponse).Topics[0]; got.ErrorCode != 0 || got.NumPartitions != 3 {
		t.Fatalf("%+v", got)
	}
	for _, want := range []struct {
		of                    kmsg.ConfigResourceType
		resource, name, value string
		source                kmsg.ConfigSource
	}{
		{kmsg.ConfigResourceTypeTopic, "kafka", "retention.ms", "60000", kmsg.ConfigSourceDynamicDefaultBrokerConfig},
		{kmsg.ConfigResourceTypeTopic, "native", "retention.ms", "-1", kmsg.ConfigSourceDefaultConfig},
		{kmsg.ConfigResourceTypeTopic, "native", "max.message.bytes", "2000", kmsg.ConfigSourceDynamicDefaultBrokerConfig},
		{kmsg.ConfigResourceTypeBroker, "", "num.partitions", "3", kmsg.ConfigSourceDynamicDefaultBrokerConfig},
		{kmsg.ConfigResourceTypeGroupConfig, "g", "consumer.session.timeout.ms", "50000", kmsg.ConfigSourceGroupConfig},
	} {
		_, all := configsOf(t, l, 4, want.of, want.resource)
		if got := all[want.name]; got.Value == nil || *got.Value != want.value || got.Source != want.source {
			t.Errorf("want %+v, got %+v", want, got)
		}
	}
	described, err := c.DescribeTopic(t.Context(), "kafka")
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(map[string]string{"retention.ms": "60000", "max.message.bytes": "2000"}, described.Inherited); d != "" {
		t.Errorf("inherited (-want +got):\n%s", d)
	}
}
