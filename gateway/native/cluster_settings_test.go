package native

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A released client must not show a topic with the default retention as keeping everything.
func TestOlderClientsSeeInheritedSettings(t *testing.T) {
	topic := &catalog.Topic{InheritsRetention: true, Settings: map[string]string{"flush.ms": "1"}}
	for version, want := range map[uint16]map[string]string{
		inheritedVersion - 1: {"flush.ms": "1", "retention.ms": "604800000"},
		inheritedVersion:     {"flush.ms": "1"},
	} {
		var resp protocol.DescribeTopicResponse
		describeSettings(&resp, topic, version)
		if d := cmp.Diff(want, resp.Settings); d != "" {
			t.Errorf("version %d (-want +got):\n%s", version, d)
		}
	}
}

func TestChangingClusterSettingsNeedsAlterConfigs(t *testing.T) {
	change := &protocol.ClusterSettingsRequest{Settings: map[string]string{"num.partitions": "2"}}
	for op, allowed := range map[catalog.Operation]bool{catalog.OperationDescribeConfigs: false, catalog.OperationAlterConfigs: true} {
		b := newFakeBroker(t)
		b.apply(catalog.Raise{Level: catalog.NewestLevel})
		got := newClientWith(t, b, permission{op, catalog.ResourceCluster}).roundTrip(change)
		if _, set := b.Catalog().ClusterNumber(catalog.NumPartitions); set != allowed || (got.err == nil) != allowed {
			t.Errorf("with %v: set %v, error %v", op, set, got.err)
		}
	}
}

func TestPolicyNotices(t *testing.T) {
	state := &catalog.State{Level: catalog.MinLevel}
	for i := range id.TopicID(maxPolicyNotices + 3) {
		state.Topics = state.Topics.With(i, &catalog.Topic{Name: id.Topic(fmt.Sprint("t", int(i))), LegacyPolicy: i > 0})
	}
	got := policyNotices(state)
	if len(got) != maxPolicyNotices+1 || !strings.Contains(got[0], "`troupe topic alter t1 --set cleanup.policy=compact`") ||
		!strings.Contains(got[maxPolicyNotices], "2 more topics") {
		t.Errorf("%q", got)
	}
}
