package troupetest_test

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

func TestProtectionHoldsInBothProtocols(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1))
	ctx, c, l := t.Context(), b.Client(t), dialKafka(t, b)
	const topic, broker = kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker
	want := func(got, want error) {
		t.Helper()
		if !errors.Is(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
	resetAll := func(of kmsg.ConfigResourceType, name string) error {
		r := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: of, ResourceName: name}}}
		return kerr.ErrorForCode(l.roundTrip(r).(*kmsg.AlterConfigsResponse).Resources[0].ErrorCode)
	}
	deleteTopic := func(version int16, name string) error {
		r := &kmsg.DeleteTopicsRequest{Version: version, TopicNames: []string{name}, TimeoutMillis: 10_000}
		return kerr.ErrorForCode(l.roundTrip(r).(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode)
	}

	want(setConfig(l, topic, "orders", catalog.DeletionProtection, "true"), nil)
	want(resetAll(topic, "orders"), nil)
	want(setConfig(l, topic, "orders", "retention.ms", "7"), kerr.PolicyViolation)
	want(deleteTopic(3, "orders"), kerr.PolicyViolation)
	trimmed := l.roundTrip(&kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{{
		Topic: "orders", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: -1}},
	}}}).(*kmsg.DeleteRecordsResponse)
	want(kerr.ErrorForCode(trimmed.Topics[0].Partitions[0].ErrorCode), kerr.PolicyViolation)
	want(c.DeleteTopic(ctx, "orders"), client.CodeTopicProtected)
	_, err := c.DeleteRecords(ctx, "orders", map[int32]client.Offset{0: 0})
	want(err, client.CodeTopicProtected)
	_, err = c.AlterTopic(ctx, "orders", nil, []string{catalog.DeletionProtection})
	want(err, client.CodeTopicProtected)
	want(setConfig(l, topic, "orders", catalog.DeletionProtection, "false"), nil)

	want(setConfig(l, broker, "", catalog.DeleteTopicEnable, "false"), nil)
	want(resetAll(broker, ""), nil)
	want(c.DeleteTopic(ctx, "orders"), client.CodeTopicDeletionDisabled)
	want(deleteTopic(3, "orders"), kerr.TopicDeletionDisabled)
	want(deleteTopic(3, "unknown"), kerr.TopicDeletionDisabled)
	want(deleteTopic(2, "orders"), kerr.InvalidRequest)
	want(setConfig(l, broker, "", catalog.DeleteTopicEnable, "true"), nil)
	want(deleteTopic(3, "orders"), nil)
}

func TestProtectedCopyFollowsOnlyItsSource(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t)
	ctx, c, l := t.Context(), b.Client(t), dialKafka(t, b)
	want := func(got, want error) {
		t.Helper()
		if !errors.Is(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	_, err := c.RestoreTopic(ctx, protectedMirror())
	want(err, nil)
	starts, shorter := map[int32]client.Offset{0: 0}, map[string]string{"retention.ms": "7"}
	smaller := map[string]string{"log.retention.bytes": "7"}
	_, err = c.DeleteRecords(ctx, "orders", starts)
	want(err, client.CodeTopicProtected)
	_, err = c.AlterTopic(ctx, "orders", shorter, nil)
	want(err, client.CodeTopicProtected)
	_, err = c.ClusterSettings(ctx, smaller, nil)
	want(err, client.CodeTopicProtected)
	want(setConfig(l, kmsg.ConfigResourceTypeTopic, "orders", "retention.ms", "6"), kerr.PolicyViolation)
	want(setConfig(l, kmsg.ConfigResourceTypeBroker, "", "log.retention.bytes", "6"), kerr.PolicyViolation)
	_, err = c.AlterTopic(ctx, "orders", nil, []string{catalog.DeletionProtection})
	want(err, client.CodeTopicProtected)

	want(c.RestoreLogStarts(ctx, "orders", starts), nil)
	want(c.RestoreTopicSettings(ctx, "orders", shorter), nil)
	want(c.RestoreClusterSettings(ctx, smaller), nil)
	want(c.AdvanceRestore(ctx, "orders", 0, protocol.RestoreLoaded), nil)
	want(c.RestoreLogStarts(ctx, "orders", starts), client.CodeTopicProtected)
	want(c.RestoreTopicSettings(ctx, "orders", map[string]string{"retention.ms": "1"}), client.CodeTopicProtected)

	// Only an administrator acts for the source.
	const password = "a long test password"
	b = troupetest.Start(t, troupetest.WithUser("ann", password, "delete,alter-configs topic:orders"))
	_, err = b.Client(t).RestoreTopic(ctx, protectedMirror())
	want(err, nil)
	c = b.Client(t, client.WithLogin("ann", password))
	want(c.RestoreLogStarts(ctx, "orders", starts), client.CodeTopicProtected)
	want(c.RestoreTopicSettings(ctx, "orders", shorter), client.CodeTopicProtected)
	want(c.RestoreClusterSettings(ctx, map[string]string{catalog.DeletedTopicRetention: "0"}), client.CodeNotAuthorized)
}

func protectedMirror() client.ExportedTopic {
	return client.ExportedTopic{
		Topic: "orders", Partitions: 1, Level: int32(catalog.Undo), Backup: 1, Mirror: true, InheritsRetention: true,
		Settings: map[string]string{catalog.DeletionProtection: "true"},
	}
}
