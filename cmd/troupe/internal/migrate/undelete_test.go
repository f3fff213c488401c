package migrate

import (
	"fmt"
	"strings"
	"testing"

	"troupe/gateway/client"
	"troupe/partitions/catalog"
)

func TestStandbyFollowsAnUndeletedTopic(t *testing.T) {
	f, source := newStandby(t)
	f.ok(source.ClusterSettings(f.ctx, map[string]string{catalog.DeletedTopicRetention: "1d"}, nil))
	f.ok(source.CreateQueue(f.ctx, "mail", []string{"orders"}, nil))
	f.ok(source.SetGroupOffsets(f.ctx, "billing", map[string]map[int32]client.Offset{"orders": {0: 2}}))
	run := f.follow()
	f.awaitLog("orders", 0, "0..4 0:a 1:b 2:c 3:d")
	f.must(source.DeleteTopic(f.ctx, "orders"))
	f.await("true", func() string { return fmt.Sprint(strings.Contains(f.warned(), "was deleted in the source")) })
	f.ok(source.UndeleteTopic(f.ctx, client.UndeleteTopicRequest{Topic: "orders"}))
	f.must(source.ProduceSync(f.ctx, &client.Record{Topic: "orders", Value: []byte("e")}))
	const all = "0..5 0:a 1:b 2:c 3:d 4:e"
	f.awaitLog("orders", 0, all)

	f.must(source.DeleteTopic(f.ctx, "orders"))
	f.ok(source.UndeleteTopic(f.ctx, client.UndeleteTopicRequest{Topic: "orders", NewName: "old"}))
	f.awaitLog("old", 0, all)
	f.must(run.stop())
	f.expect(f.log("orders", 0), all)
	f.must(f.Target.DeleteTopic(f.ctx, "orders"))
	f.must(f.copyOnce(RunOptions{}))
	f.expectEqual()
	f.must(f.cutOverWith(CutoverOptions{}))
	queuesOf := func(c *client.Client) string {
		queues, err := c.ListQueues(f.ctx)
		for i := range queues {
			queues[i].Awaited = nil // each cluster notes its own deletions
		}
		return fmt.Sprint(queues, err)
	}
	f.expect(queuesOf(f.Target), queuesOf(source))

	// The standby has its source's period, and an undeleted topic no longer counts as retired.
	f.must(f.Target.DeleteTopic(f.ctx, "old"))
	f.ok(f.Target.UndeleteTopic(f.ctx, client.UndeleteTopicRequest{Topic: "old"}))
	_, retired, err := f.exportTarget(f.ctx)
	f.expect(fmt.Sprint(retired, err), "map[] <nil>")
}

func TestStandbyCopiesTheHoldOfAQueue(t *testing.T) {
	f, source := newStandby(t)
	held := func() string {
		f.must(f.copyOnce(RunOptions{}))
		queues, err := f.Target.ListQueues(f.ctx)
		f.must(err)
		var topics []string
		for _, q := range queues {
			topics = append(topics, q.Unread...)
		}
		return fmt.Sprint(topics)
	}
	f.must(source.RestoreAwaitedTopics(f.ctx, "mail", []string{"orders"}))
	f.expect(held(), "[orders]")
	f.must(source.DeleteQueue(f.ctx, client.DeleteQueueRequest{Queue: "mail", Topics: []string{"orders"}}))
	f.expect(held(), "[]")
}
