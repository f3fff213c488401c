package kafka

import (
	"maps"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
)

func (b applying) AlterSettings(c catalog.AlterSettings, done func(error)) {
	b.commit(c, func(_ *catalog.Topic, err error) { done(err) })
}

// TestAlterConfigsDeletesNothingByOmission stores settings, and sends a request that omits them.
func TestAlterConfigsDeletesNothingByOmission(t *testing.T) {
	const topic, cluster, group = kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeGroupConfig
	const month, limit = "2592000000", catalog.QueueDeliveryLimit
	for about, c := range map[string]struct {
		of                    kmsg.ConfigResourceType
		defaults              topicSettings // of the cluster
		kept, reset, replaced topicSettings // replaced are set to "1" by the request
	}{
		"no limit":          {of: topic, kept: topicSettings{ageSetting: "-1"}, reset: topicSettings{sizeSetting: "-1", "flush.ms": "5"}},
		"longer retention":  {of: topic, kept: topicSettings{ageSetting: month, policySetting: ""}},
		"shorter retention": {of: topic, reset: topicSettings{ageSetting: "5", sizeSetting: "5", policySetting: "compact,delete"}},
		"named retention":   {of: topic, replaced: topicSettings{ageSetting: "-1"}},
		"compaction": {of: topic, kept: topicSettings{
			policySetting: "compact", ageSetting: "-1", "min.compaction.lag.ms": "5", "delete.retention.ms": month,
		}},
		"inherited limits": {
			of: topic, defaults: topicSettings{"log.retention.ms": "-1", "log.retention.bytes": "9", "log.cleanup.policy": "compact"},
			kept: topicSettings{sizeSetting: "10", policySetting: "delete"}, reset: topicSettings{ageSetting: month},
		},
		"tiering": {
			of: topic, defaults: topicSettings{catalog.RemoteStorageURL: "s3://bucket/prefix"},
			kept: topicSettings{catalog.RemoteStorageEnable: "true"}, reset: topicSettings{"remote.log.delete.on.disable": "true"},
		},
		"cluster keeps more": {of: cluster, reset: topicSettings{catalog.NumPartitions: "2"}, kept: topicSettings{
			"log.retention.ms": "-1", "log.cleanup.policy": "compact", "log.cleaner.delete.retention.ms": month,
			catalog.DeletedTopicRetention: month, catalog.ProducerIDExpiration: "2000000000", "group." + limit: "100",
			catalog.OffsetsRetention: "10081",
		}},
		"cluster keeps less": {of: cluster, reset: topicSettings{
			"log.retention.ms": "5", "log.retention.bytes": "5", catalog.DeletedTopicRetention: "0", "group." + limit: "2",
			catalog.OffsetsRetention: "10080",
		}},
		"queue keeps more": {of: group, reset: topicSettings{catalog.QueueMaxLocks: "500"}, kept: topicSettings{
			limit: "100", catalog.QueueDeadLetterTopic: "dead", catalog.QueueCopyRecords: "true", catalog.QueueOffsetReset: "earliest",
		}},
		"queue runs fewer jobs": {of: group, kept: topicSettings{
			catalog.QueueIsolationLevel: "read_committed", catalog.QueueOrder: "key", catalog.QueueBackoff: "1000",
		}},
		"queue waits": {of: group, kept: topicSettings{catalog.QueueSchedule: "timestamp", catalog.QueueDelay: "1000"}},
		"queue keeps less": {
			of: group, defaults: topicSettings{"group." + limit: "100"},
			reset: topicSettings{limit: "50", catalog.QueueOffsetReset: "latest"},
		},
	} {
		t.Run(about, func(t *testing.T) {
			b, stored, want := applying{newTrio(t), t}, topicSettings{}, topicSettings{}
			resource := kmsg.AlterConfigsRequestResource{ResourceType: c.of, ResourceName: "new"}
			maps.Copy(want, c.kept)
			maps.Copy(stored, c.kept)
			maps.Copy(stored, c.reset)
			for name, value := range c.replaced {
				stored[name], want[name] = value, "1"
				resource.Configs = append(resource.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: name, Value: new("1")})
			}
			if c.defaults != nil {
				b.change(t, catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: c.defaults})
			}
			var current func() topicSettings
			switch c.of {
			case topic:
				b.change(t, catalog.CreateTopic{
					Name: "new", Partitions: 1, Placements: catalog.PlaceOn(1, 1), Settings: stored, InheritsRetention: true,
				})
				current = func() topicSettings { return b.state.Topic("new").Settings }
			case cluster:
				b.change(t, catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: stored})
				resource.ResourceName, current = "", func() topicSettings { return b.state.ClusterSettings }
			case group:
				b.change(t, catalog.AlterSettings{Scope: catalog.ScopeGroup, Name: "new", Set: stored})
				current = func() topicSettings { return b.state.GroupSettings.At("new") }
			}
			r := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{resource}}
			if got := roundTrip[*kmsg.AlterConfigsResponse](t, b, trio{}, r).Resources[0]; got.ErrorCode != 0 {
				t.Fatalf("code %d: %s", got.ErrorCode, orEmpty(got.ErrorMessage))
			}
			if d := cmp.Diff(want, current(), cmpopts.EquateEmpty()); d != "" {
				t.Errorf("-want +got:\n%s", d)
			}
		})
	}
}
