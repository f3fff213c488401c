package troupetest_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func TestKafkaPortProtectsScheduledRecords(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1), troupetest.WithCompactedTopic("keys", 1))
	ctx, c, kafka := t.Context(), b.Client(t), franz(t, []string{b.KafkaAddr()})
	if _, err := c.CreateQueue(ctx, "mail", []string{"jobs"}, map[string]string{"share.schedule": "timestamp"}); err != nil {
		t.Fatal(err)
	}
	if err := c.ProduceSync(ctx, &client.Record{Topic: "jobs", Timestamp: time.Now().Add(50 * time.Minute)}); err != nil {
		t.Fatal(err)
	}

	deletion := &kmsg.DeleteShareGroupOffsetsRequest{
		GroupID: "mail", Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: "jobs"}},
	}
	deleted, err := deletion.RequestWith(ctx, kafka)
	if err != nil || deleted.ErrorCode != kerr.NonEmptyGroup.Code || !strings.Contains(*deleted.ErrorMessage, "not due yet") {
		t.Errorf("deleting the offsets: %+v, %v", deleted, err)
	}

	// A retriable error would leave the consumer waiting without a word.
	join := &kmsg.ShareGroupHeartbeatRequest{GroupID: "mail", MemberID: "m", SubscribedTopicNames: []string{"jobs", "keys"}}
	joined, err := join.RequestWith(ctx, kafka)
	if err != nil || kerr.IsRetriable(kerr.ErrorForCode(joined.ErrorCode)) || joined.ErrorMessage == nil ||
		!strings.Contains(*joined.ErrorMessage, "cleanup.policy=compact") {
		t.Errorf("subscribing to a compacted topic: %+v, %v", joined, err)
	}
}
