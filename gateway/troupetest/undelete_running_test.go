package troupetest_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// accident is a broker that keeps deleted topics, and has the topic orders.
type accident struct {
	*outage
	broker *troupetest.Broker
}

func newAccident(t *testing.T, with ...troupetest.Option) accident {
	t.Parallel()
	b := troupetest.Start(t, append(with, troupetest.WithTopic("orders", 1))...)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	a := accident{&outage{T: t, ctx: ctx, c: b.Client(t)}, b}
	a.ok(a.c.ClusterSettings(ctx, keepForADay, nil))
	return a
}

func (a accident) recreate() {
	a.ok(a.c.DeleteTopic(a.ctx, "orders"))
	a.ok(a.c.CreateTopic(a.ctx, "orders", 1, nil))
}

func (a accident) fill(records int) {
	for range records {
		a.ok(a.c.ProduceSync(a.ctx, &client.Record{Topic: "orders"}))
	}
}

// write sends one record to orders, or from version 13 on to a topic ID. Sequence -1 turns idempotence off.
func (a accident) write(roundTrip func(kmsg.Request) kmsg.Response, version int16, topic [16]byte, sequence int32,
	offset int64, want error) {
	a.Helper()
	builder := batch.NewBuilder(batch.None)
	builder.Append(1<<40, nil, nil, nil)
	records, _ := builder.Build(id.Producer(min(sequence, 0)|1), int16(min(sequence, 0)), sequence)
	got := roundTrip(&kmsg.ProduceRequest{Version: version, Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "orders", TopicID: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}}},
	}}).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(got.ErrorCode); !errors.Is(err, want) || got.BaseOffset != offset {
		a.Fatalf("got offset %d (%v), want %d (%v)", got.BaseOffset, err, offset, want)
	}
}

// librdkafka takes the success of a batch for that of all earlier ones.
func TestBatchDoesNotOvertakeOneForTheMissingTopic(t *testing.T) {
	a := newAccident(t)
	send, none := dialKafka(t, a.broker).roundTrip, [16]byte{}
	a.write(send, 10, none, 0, 0, nil)
	a.ok(a.c.DeleteTopic(a.ctx, "orders"))
	a.write(send, 10, none, 1, -1, kerr.UnknownTopicOrPartition)
	a.ok(a.c.CreateTopic(a.ctx, "orders", 1, nil))
	a.write(send, 10, none, 2, -1, kerr.UnknownTopicOrPartition)
	a.write(send, 10, none, 3, -1, kerr.NotLeaderForPartition)
	for n := range int32(3) {
		a.write(send, 10, none, 1+n, int64(n), nil)
	}
}

func TestProducerLearnsThePartitionCountOfAnUndeletedTopic(t *testing.T) {
	a := newAccident(t)
	send, none := dialKafka(t, a.broker).roundTrip, [16]byte{}
	a.write(send, 10, none, -1, 0, nil)
	a.ok(a.c.DeleteTopic(a.ctx, "orders"))
	a.ok(a.c.CreateTopic(a.ctx, "orders", 1, nil)) // the broker cannot know which count the client has
	a.write(send, 10, none, -1, 0, nil)
	a.ok(a.c.UndeleteTopic(a.ctx, client.UndeleteTopicRequest{Topic: "orders", Replace: true}))
	a.write(send, 10, none, -1, -1, kerr.UnknownTopicOrPartition)
	a.write(dialKafka(t, a.broker).roundTrip, 10, none, -1, 1, nil)
}

// One idempotent producer counts its sequences by name, as Java and librdkafka do.
func TestKafkaIDOfAFormerNameReachesNothing(t *testing.T) {
	a := newAccident(t)
	conn := dialKafka(t, a.broker)
	lookUp := func(name string) [16]byte {
		req := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}
		return conn.roundTrip(req).(*kmsg.MetadataResponse).Topics[0].TopicID
	}
	write := func(topic [16]byte, sequence int32, offset int64, want error) {
		t.Helper()
		a.write(conn.roundTrip, 13, topic, sequence, offset, want)
	}
	first := lookUp("orders")
	write(first, 0, 0, nil)
	a.fill(1)
	a.recreate()
	second := lookUp("orders")
	write(second, 1, -1, kerr.UnknownTopicOrPartition) // it could have overtaken the batch before
	write(second, 1, 0, nil)
	a.ok(a.c.UndeleteTopic(a.ctx, client.UndeleteTopicRequest{Topic: "orders", Replace: true, KeepAs: "aside"}))
	write(second, 2, -1, kerr.UnknownTopicID)
	write(first, 0, -1, kerr.OutOfOrderSequenceNumber)
	write(first, 2, 2, nil)
	write(lookUp("aside"), 1, 1, nil)

	a.recreate()
	a.ok(a.c.UndeleteTopic(a.ctx, client.UndeleteTopicRequest{Topic: "orders", NewName: "old"}))
	write(first, 3, -1, kerr.UnknownTopicID)
	write(lookUp("old"), 0, 3, nil)
}

func TestUndeleteStopsForConsumersOfTheOtherTopic(t *testing.T) {
	testenv.Long(t)
	for name, replace := range map[string]bool{"replaced": true, "purged": false} {
		t.Run(name, func(t *testing.T) {
			a := newAccident(t)
			consumer := func(with ...kgo.Opt) *kgo.Client {
				return franz(t, []string{a.broker.KafkaAddr()}, append(with, kgo.ConsumeTopics("orders"))...)
			}
			group := []kgo.Opt{kgo.ConsumerGroup("billing"), kgo.DisableAutoCommit()}
			req := client.UndeleteTopicRequest{Topic: "orders", Replace: replace}
			a.fill(10)
			member := consumer(group...)
			a.ok(member.CommitRecords(a.ctx, franzReads(t, member, 10)[1]))
			a.ok(a.c.DeleteTopic(a.ctx, "orders"))
			a.ok(a.c.UndeleteTopic(a.ctx, req)) // no other topic has had the name
			member.Close()

			a.recreate()
			a.fill(6)
			member, reader := consumer(group...), consumer(kgo.ClientID("audit"))
			a.ok(member.CommitRecords(a.ctx, franzReads(t, member, 6)...))
			franzReads(t, reader, 6)
			producer := franz(t, []string{a.broker.KafkaAddr()}, kgo.ClientID("audit"))
			a.ok(producer.ProduceSync(a.ctx, &kgo.Record{Topic: "orders"}).FirstErr())
			if !replace {
				a.ok(a.c.PurgeTopic(a.ctx, "orders"))
			}
			_, err := a.c.UndeleteTopic(a.ctx, req)
			if want := `: group "billing", client "audit" at 127.0.0.1`; err == nil || !strings.Contains(err.Error(), want) {
				t.Fatalf("got %v, want %s", err, want)
			}
			member.Close()
			reader.Close()
			for errors.Is(err, client.CodeTopicHasConsumers) { // until the broker has seen the connections close
				_, err = a.c.UndeleteTopic(a.ctx, req)
			}
			a.ok(err)
			if got := franzReads(t, consumer(group...), 8)[0].Offset; got != 2 {
				t.Errorf("the group continues at offset %d, want 2", got)
			}
		})
	}
}

func TestDeadLettersFollowARenamedTopic(t *testing.T) {
	a := newAccident(t)
	a.fill(1)
	a.ok(a.c.CreateQueue(a.ctx, "q", []string{"orders"},
		map[string]string{"share.auto.offset.reset": "earliest", "errors.deadletterqueue.topic.name": "dead"}))
	queue, err := a.c.Queue(a.ctx, "q", []string{"orders"})
	a.ok(err)
	var deliveries []*client.Delivery
	for len(deliveries) == 0 {
		deliveries, err = queue.Acquire(a.ctx, 1, time.Second)
		a.ok(err)
	}
	a.ok(queue.Acknowledge(a.ctx, client.Ack{Delivery: deliveries[0], Type: client.AckReject})[0])
	franzReads(t, franz(t, []string{a.broker.KafkaAddr()}, kgo.ConsumeTopics("dead")), 1)
	for _, name := range []string{"orders", "dead"} {
		a.ok(a.c.DeleteTopic(a.ctx, name))
		a.ok(a.c.UndeleteTopic(a.ctx, client.UndeleteTopicRequest{Topic: name, NewName: name + "-old"}))
	}
	if got, err := a.c.RedriveQueue(a.ctx, "q", 0); err != nil || got.Redriven != 1 {
		t.Errorf("got %+v (%v), want one redriven record", got, err)
	}
}

func TestTeamIsSentToAnAdministratorForUndelete(t *testing.T) {
	a := newAccident(t, troupetest.WithUser("red", "a long password", "all topic:orders"))
	red := a.broker.Client(t, client.WithLogin("red", "a long password"))
	a.fill(1)
	a.ok(red.DeleteTopic(a.ctx, "orders"))
	_, err := red.UndeleteTopic(a.ctx, client.UndeleteTopicRequest{Topic: "orders"})
	if !errors.Is(err, client.CodeNotAuthorized) || strings.Contains(err.Error(), "acl allow") {
		t.Errorf("got %v, want a denial that advises no grant", err)
	}
	if listed, err := a.c.ListDeletedTopics(a.ctx, ""); err != nil || listed.Topics[0].DeletedBy != "red" {
		t.Errorf("got %+v (%v), want a deletion by red", listed, err)
	}
}
