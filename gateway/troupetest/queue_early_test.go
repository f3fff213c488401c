package troupetest_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/exchange"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

func TestWorkersCreateNoUnscheduledQueueBesideAScheduledOne(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("later", 1), troupetest.WithTopic("plain", 1))
	ctx, c, kafka := t.Context(), b.Client(t), franz(t, []string{b.KafkaAddr()})
	if _, err := c.CreateQueue(ctx, "reminders", []string{"later"}, map[string]string{"share.schedule": "timestamp"}); err != nil {
		t.Fatal(err)
	}
	work := func(queue, topic string) error {
		_, err := c.Queue(ctx, queue, []string{topic})
		return err
	}
	if err := work("other", "plain"); err != nil {
		t.Fatal(err)
	}
	for _, queue := range []string{"remindres", "other"} {
		if err := work(queue, "later"); !errors.Is(err, client.CodeInvalidSetting) {
			t.Errorf("a native worker of %s: %v", queue, err)
		}
		join := &kmsg.ShareGroupHeartbeatRequest{GroupID: queue, MemberID: "m", SubscribedTopicNames: []string{"later"}}
		joined, err := join.RequestWith(ctx, kafka)
		if err != nil || kerr.IsRetriable(kerr.ErrorForCode(joined.ErrorCode)) || joined.ErrorMessage == nil ||
			!strings.Contains(*joined.ErrorMessage, "before they are due") {
			t.Errorf("a share consumer of %s: %+v, %v", queue, joined, err)
		}
	}

	// A ShareFetch needs no heartbeat before it.
	inside, fetched := b.Inside(), make(chan error, 1)
	topic := inside.Catalog().Topic("later").ID
	exchange.NewQueues(inside, queues.StartEarliest).Acquire(exchange.AcquireRequest{
		Queue: "remindres", MaxRecords: 1, MaxBytes: 1, Parts: []exchange.QueuePart{{Partition: id.Partition{Topic: topic}}},
	}, func(a *exchange.Acquisition) { fetched <- a.Parts[0].Err })
	if err := <-fetched; !errors.Is(err, catalog.ErrInvalidSetting) {
		t.Errorf("a fetch: %v", err)
	}
	if got := inside.Catalog().QueuesOf(topic); len(got) != 1 {
		t.Errorf("the topic has the queues %v", got)
	}

	_, created := c.CreateQueue(ctx, "audit", []string{"later"}, nil)
	_, chosen := c.AlterQueue(ctx, client.AlterQueueRequest{Queue: "other", Settings: map[string]string{"share.schedule": "none"}})
	if err := errors.Join(created, chosen, work("audit", "later"), work("other", "later"), work("reminders", "later")); err != nil {
		t.Errorf("a choice was refused: %v", err)
	}
}

func TestWorkersCreateNoUnscheduledQueueOnARecreatedTopic(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("later", 1))
	ctx, c := t.Context(), b.Client(t)
	written := franz(t, []string{b.KafkaAddr()}).ProduceSync(ctx, &kgo.Record{Topic: "later"}).FirstErr() // or it is purged at once
	_, kept := c.ClusterSettings(ctx, map[string]string{catalog.DeletedTopicRetention: "1d"}, nil)
	_, created := c.CreateQueue(ctx, "reminders", []string{"later"}, map[string]string{"share.schedule": "timestamp"})
	if err := errors.Join(written, kept, created, c.DeleteTopic(ctx, "later")); err != nil {
		t.Fatal(err)
	} else if _, err := c.CreateTopic(ctx, "later", 1, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Queue(ctx, "remindres", []string{"later"}); !errors.Is(err, client.CodeInvalidSetting) {
		t.Errorf("a mistyped worker: %v", err)
	}
	if _, err := c.Queue(ctx, "reminders", []string{"later"}); err != nil {
		t.Error(err)
	}
}
