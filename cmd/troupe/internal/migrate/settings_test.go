package migrate

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestTranslateSettings(t *testing.T) {
	var configs []kmsg.DescribeConfigsResponseResourceConfig
	add := func(source kmsg.ConfigSource, settings ...string) {
		for _, setting := range settings {
			name, value, _ := strings.Cut(setting, "=")
			configs = append(configs, kmsg.DescribeConfigsResponseResourceConfig{Name: name, Value: &value, Source: source})
		}
	}
	add(kmsg.ConfigSourceDynamicTopicConfig, "cleanup.policy=compact, delete", "vendor.placement=eu", "segment.bytes=100",
		"leader.replication.throttled.replicas=0:1", "message.timestamp.difference.max.ms=5")
	add(kmsg.ConfigSourceStaticBrokerConfig, "retention.ms=-1", "min.insync.replicas=3")
	add(kmsg.ConfigSourceDefaultConfig, "message.format.version=3.0-IV1", "follower.replication.throttled.replicas=",
		"message.timestamp.before.max.ms=7")

	e := translateSettings(Topic{Name: "orders"}, configs)
	own := map[string]string{"cleanup.policy": "compact,delete", "message.timestamp.after.max.ms": "5"}
	inherited := map[string]string{"retention.ms": "-1", "message.timestamp.before.max.ms": "7"}
	if !maps.Equal(e.Topic.Settings, own) || !maps.Equal(e.Topic.Inherited, inherited) || !e.Compacted ||
		!e.Topic.InheritsRetention {
		t.Errorf("got %+v", e)
	}
	var dropped []string
	for _, d := range e.Dropped {
		dropped = append(dropped, d[:strings.IndexByte(d, '=')])
	}
	want := []string{
		"leader.replication.throttled.replicas", "min.insync.replicas", "segment.bytes", "vendor.placement",
	}
	if !slices.Equal(dropped, want) {
		t.Errorf("dropped %q", e.Dropped)
	}
}
