package workload

import (
	"errors"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func TestPurgeLeavesNoDeletedTopic(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("t", 1))
	c, ctx := b.Client(t), t.Context()
	_, err := c.ClusterSettings(ctx, map[string]string{"deleted.topic.retention.ms": "1d"}, nil)
	err = errors.Join(err, c.ProduceSync(ctx, &client.Record{Topic: "t"}), Topic{Name: "t"}.Purge(ctx, []string{b.KafkaAddr()}))
	listed, listErr := c.ListDeletedTopics(ctx, "")
	if err := errors.Join(err, listErr); err != nil || len(listed.Topics) > 0 {
		t.Errorf("the deleted topics are %+v (%v)", listed, err)
	}
}
