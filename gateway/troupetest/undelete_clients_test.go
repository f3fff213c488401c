package troupetest_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
	"troupe/simulation/testenv"
)

var keepForADay = map[string]string{catalog.DeletedTopicRetention: "1d"}

// While a broker is down, a Kafka client deletes a topic with tiered records, a group, a queue and two
// open transactions. One commits and one aborts before the topic comes back under another name.
func TestUndeleteInAnOutage(t *testing.T) {
	testenv.Long(t)
	o := startTiered(t, 3)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	admin := &outage{T: t, ctx: ctx, c: o.c}
	kafka := func(with ...kgo.Opt) *kgo.Client {
		return franz(t, []string{o.Broker(0).KafkaAddr()}, append(quickRetries(), with...)...)
	}
	admin.ok(o.c.ClusterSettings(ctx, keepForADay, nil))
	o.tier(60)
	o.awaitFreed(0, 0)
	member := kafka(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	admin.ok(member.CommitRecords(ctx, franzReads(t, member, 60)[19]))
	member.Close()
	admin.ok(o.c.CreateQueue(ctx, "mail", []string{"orders"},
		map[string]string{"share.auto.offset.reset": "earliest", "share.isolation.level": "read_committed"}))
	queue, err := o.c.Queue(ctx, "mail", []string{"orders"})
	admin.ok(err)
	worked := 0
	for worked < 8 {
		deliveries, err := queue.Acquire(ctx, 4, time.Second)
		admin.ok(err)
		for _, d := range deliveries {
			admin.ok(queue.Acknowledge(ctx, client.Ack{Delivery: d, Type: client.AckAccept})[0])
			worked++
		}
	}
	begin := func(key string) *kgo.Client {
		c := kafka(kgo.TransactionalID(key))
		admin.ok(c.BeginTransaction())
		admin.ok(c.ProduceSync(ctx, &kgo.Record{Topic: "orders", Key: []byte(key)}).FirstErr())
		return c
	}
	aborted, committed := begin("aborted"), begin("committed")
	admin.awaitReplicated("__catalog")
	o.Kill(t, 2)
	admin.awaitReplicated("__catalog")

	resp := dialKafka(t, o.Broker(0)).roundTrip(&kmsg.DeleteTopicsRequest{
		Version: 5, TopicNames: []string{"orders"}, TimeoutMillis: 30_000,
	})
	admin.ok(kerr.ErrorForCode(resp.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode))
	admin.ok(o.c.CreateTopic(ctx, "orders", 1, nil))
	admin.ok(o.c.ProduceSync(ctx, &client.Record{Topic: "orders", Key: []byte("new")}))
	admin.ok(aborted.EndTransaction(ctx, kgo.TryAbort))
	admin.ok(committed.EndTransaction(ctx, kgo.TryCommit))
	admin.ok(o.c.UndeleteTopic(ctx, client.UndeleteTopicRequest{Topic: "orders", NewName: "old"}))
	admin.ok(o.c.ProduceSync(ctx, &client.Record{Topic: "old", Key: []byte("last")}))

	var keys []string
	for _, r := range o.written {
		keys = append(keys, r.Key)
	}
	keys = append(keys, "committed", "last")
	reads := func(topic string, want []string, with ...kgo.Opt) {
		t.Helper()
		c := kafka(append(with, kgo.ConsumeTopics(topic))...)
		defer c.Close()
		var got []string
		for _, r := range franzReads(t, c, len(want)) {
			got = append(got, string(r.Key))
		}
		if !slices.Equal(got, want) {
			t.Errorf("read %q from %s, want %q", got, topic, want)
		}
	}
	isolated := kgo.FetchIsolationLevel(kgo.ReadCommitted())
	reads("old", keys, isolated)
	reads("old", keys[20:], isolated, kgo.ConsumerGroup("billing"))
	reads("old", keys[worked:], kgo.ShareGroup("mail"))
	reads("orders", []string{"new"}, kgo.ConsumerGroup("billing"))
	o.Start(t, 2)
	o.Kill(t, 1)
	reads("old", keys, isolated)
}

// The topic's ID goes back to a lower one, and the partition still knows the client's producer.
func TestClientWritesToAnUndeletedTopic(t *testing.T) {
	t.Parallel()
	c, ctx, admin := troupetest.Start(t, troupetest.WithTopic("orders", 1)).Client(t), t.Context(), &outage{T: t}
	admin.ok(c.ClusterSettings(ctx, keepForADay, nil))
	admin.ok(c.ProduceSync(ctx, &client.Record{Topic: "orders"}))
	admin.ok(c.DeleteTopic(ctx, "orders"))
	admin.ok(c.CreateTopic(ctx, "orders", 1, nil))
	admin.ok(c.ProduceSync(ctx, &client.Record{Topic: "orders"}))
	admin.ok(c.PurgeTopic(ctx, "orders"))
	admin.rejected(c.PurgeDeletedTopic(ctx, "", 0), client.CodeUnknownTopic)
	admin.ok(c.UndeleteTopic(ctx, client.UndeleteTopicRequest{Topic: "orders"}))
	admin.rejected(c.PurgeDeletedTopic(ctx, "orders", catalog.FirstUserTopic), client.CodeUnknownTopic)
	r := &client.Record{Topic: "orders"}
	if err := c.ProduceSync(ctx, r); err != nil || r.Offset != 1 {
		t.Errorf("got offset %d (%v), want 1", r.Offset, err)
	}
	admin.ok(c.DeleteTopic(ctx, "orders"))
	admin.ok(c.ClusterSettings(ctx, map[string]string{catalog.DeleteTopicEnable: "false"}, nil))
	admin.rejected(c.PurgeDeletedTopic(ctx, "orders", 0), client.CodeTopicDeletionDisabled)
	admin.ok(c.UndeleteTopic(ctx, client.UndeleteTopicRequest{Topic: "orders", NewName: "old"}))
	r = &client.Record{Topic: "old"}
	if err := c.ProduceSync(ctx, r); err != nil || r.Offset != 2 {
		t.Errorf("got offset %d (%v) under the new name, want 2", r.Offset, err)
	}
}

func TestListOfDeletedTopicsHeedsACLs(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1), troupetest.WithTopic("secret", 1),
		troupetest.WithUser("ann", "a long password", "read topic:orders"))
	c, ctx, admin := b.Client(t), t.Context(), &outage{T: t}
	admin.ok(c.ClusterSettings(ctx, keepForADay, nil))
	for _, topic := range []string{"orders", "secret"} {
		admin.ok(c.ProduceSync(ctx, &client.Record{Topic: topic}))
		admin.ok(c.DeleteTopic(ctx, topic))
	}
	listed, err := b.Client(t, client.WithLogin("ann", "a long password")).ListDeletedTopics(ctx, "")
	if err != nil || len(listed.Topics) != 1 || listed.Topics[0].Topic != "orders" || len(listed.Topics[0].Nodes) != 1 {
		t.Errorf("got %+v (%v), want only orders", listed, err)
	}
}

// Kafka producers and dead letters both use sequences.
func TestWritersFollowARename(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c, admin := b.Client(t), &outage{T: t}
	admin.ok(c.ClusterSettings(ctx, keepForADay, nil))
	admin.ok(c.CreateTopic(ctx, "first", 1, map[string]string{catalog.DeadLettersEnable: "true"}))
	producer := franz(t, []string{b.KafkaAddr()}, append(quickRetries(), kgo.StopProducerOnDataLossDetected())...)
	admin.ok(producer.ProduceSync(ctx, &kgo.Record{Topic: "first"}).FirstErr())
	admin.ok(c.DeleteTopic(ctx, "first"))
	admin.ok(c.UndeleteTopic(ctx, client.UndeleteTopicRequest{Topic: "first", NewName: "second"}))
	if r, err := producer.ProduceSync(ctx, &kgo.Record{Topic: "second"}).First(); err != nil || r.Offset != 1 {
		t.Fatalf("got offset %d (%v), want 1", r.Offset, err)
	}

	admin.ok(c.ProduceSync(ctx, &client.Record{Topic: "jobs"}))
	admin.ok(c.CreateQueue(ctx, "q", []string{"jobs"},
		map[string]string{"share.auto.offset.reset": "earliest", "errors.deadletterqueue.topic.name": "second"}))
	queue, err := c.Queue(ctx, "q", []string{"jobs"})
	admin.ok(err)
	for rejected := false; !rejected; {
		deliveries, err := queue.Acquire(ctx, 1, time.Second)
		admin.ok(err)
		if rejected = len(deliveries) > 0; rejected {
			admin.ok(queue.Acknowledge(ctx, client.Ack{Delivery: deliveries[0], Type: client.AckReject})[0])
		}
	}
	franzReads(t, franz(t, []string{b.KafkaAddr()}, kgo.ConsumeTopics("second")), 3)
}
