package troupetest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// join commits offset 1 in partition 0 of a topic, and adds a member that commits nothing.
func (a accident) join(group, topic string) (leave func()) {
	a.ok(a.c.SetGroupOffsets(a.ctx, group, map[string]map[int32]id.Offset{topic: {0: 1}}))
	conn, req := dialKafka(a.T, a.broker), kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.RebalanceTimeoutMillis = 1, group, "m", 60_000
	req.SubscribedTopicNames, req.Topics = []string{topic}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	send := func() { a.ok(kerr.ErrorForCode(conn.roundTrip(req).(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode)) }
	send()
	req.MemberEpoch = -1
	return send
}

func (a accident) wantResets(resets []protocol.GroupReset, want string) {
	a.Helper()
	var got []string
	for _, r := range resets {
		got = append(got, r.Group+" "+protocol.FormatOffsets(r.Offsets))
	}
	if strings.Join(got, "; ") != want {
		a.Errorf("got the resets %q, want %s", got, want)
	}
}

// withoutSubscriptions leaves the start of every partition without a commit to the consumer.
var withoutSubscriptions = troupetest.WithFeatureLevel(catalog.SafeDefaults - 1)

func TestUndeleteAdvisesNoResetPastAKnownStart(t *testing.T) {
	a := newAccident(t, troupetest.WithTopic("wide", 2))
	leave := a.join("g", "wide")
	producer := franz(t, []string{a.broker.KafkaAddr()}, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	a.ok(producer.ProduceSync(a.ctx, &kgo.Record{Topic: "wide", Partition: 1}).FirstErr())
	a.ok(a.c.DeleteTopic(a.ctx, "wide"))
	leave()
	done, err := a.c.UndeleteTopic(a.ctx, client.UndeleteTopicRequest{Topic: "wide"})
	a.ok(err)
	if a.wantResets(done.Advice.Uncommitted, ""); done.Advice.Incomplete != "" {
		t.Error(done.Advice.Incomplete)
	}
}

func TestUndeleteCommitsOrNamesPartitionsWithoutACommit(t *testing.T) {
	a := newAccident(t, troupetest.WithTopic("wide", 3), withoutSubscriptions)
	producer := franz(t, []string{a.broker.KafkaAddr()}, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for n := range int32(4) { // partition 2 stays empty
		a.ok(producer.ProduceSync(a.ctx, &kgo.Record{Topic: "wide", Partition: n % 2}).FirstErr())
	}
	a.ok(a.c.SetGroupOffsets(a.ctx, "assigned", map[string]map[int32]id.Offset{"wide": {0: 1}}))
	a.join("unrelated", "orders")
	a.join("running", "wide")
	leave := a.join("stopped", "wide")
	a.ok(a.c.DeleteTopic(a.ctx, "wide"))
	leave()
	done, err := a.c.UndeleteTopic(a.ctx, client.UndeleteTopicRequest{Topic: "wide"})
	a.ok(err)
	a.wantResets(done.Advice.Uncommitted, "running wide@t16:1=2,2=0; stopped wide@t16:1=2")
	for group, want := range map[string]string{"stopped": "0=1 2=0 ", "running": "0=1 ", "assigned": "0=1 "} {
		offsets, err := a.c.GroupOffsets(a.ctx, group, nil)
		got := ""
		for _, o := range offsets {
			got += fmt.Sprintf("%d=%d ", o.Partition, o.Offset)
		}
		if got != want {
			t.Errorf("group %s has %s(%v), want %s", group, got, err, want)
		}
	}
}

func TestUndeleteShowsOnlyOffsetsThatTheUserMayDescribe(t *testing.T) {
	a := newAccident(t, troupetest.WithUser("ops", "a long password", "alter cluster", "describe topic:orders",
		"describe group:open"))
	a.fill(2)
	groups := []string{"open", "secret"}
	for _, group := range groups {
		a.ok(a.c.SetGroupOffsets(a.ctx, group, map[string]map[int32]id.Offset{"orders": {0: 1}}))
	}
	a.recreate()
	a.fill(1)
	for _, group := range groups {
		member, err := a.c.Group(a.ctx, group, []string{"orders"})
		a.ok(err)
		a.ok(member.Poll(a.ctx).Err())
	}
	ops := a.broker.Client(t, client.WithLogin("ops", "a long password"))
	done, err := ops.UndeleteTopic(a.ctx, client.UndeleteTopicRequest{Topic: "orders", Replace: true, AllowSkips: true})
	a.ok(err)
	a.wantResets(done.Advice.Rewind, "open orders@t16:0=1; secret ")
}

func TestUndeleteNamesTheConsumersOfTheFormerName(t *testing.T) {
	a := newAccident(t, troupetest.WithTopic("other", 1))
	a.fill(1)
	a.join("unrelated", "other")
	a.join("running", "orders")
	a.join("stopped", "orders")()
	franzReads(t, franz(t, []string{a.broker.KafkaAddr()}, kgo.ConsumeTopics("orders"), kgo.ClientID("audit")), 1)
	a.ok(a.c.DeleteTopic(a.ctx, "orders"))
	done, err := a.c.UndeleteTopic(a.ctx, client.UndeleteTopicRequest{Topic: "orders", NewName: "old"})
	a.ok(err)
	if got := done.Advice; fmt.Sprint(got.FormerGroups) != "[running stopped]" || !strings.Contains(got.FormerReaders, "audit") {
		t.Errorf("got %+v", got)
	}
}

func TestProducerThatHasNotWrittenLearnsOfAnUndeletion(t *testing.T) {
	a := newAccident(t)
	a.fill(1)
	a.recreate()
	old, refreshed, none := dialKafka(t, a.broker).roundTrip, dialKafka(t, a.broker).roundTrip, [16]byte{}
	old(new(kmsg.MetadataRequest))
	refreshed(new(kmsg.MetadataRequest))
	a.ok(a.c.UndeleteTopic(a.ctx, client.UndeleteTopicRequest{Topic: "orders", Replace: true}))
	a.write(old, 10, none, -1, -1, kerr.UnknownTopicOrPartition)
	refreshed(new(kmsg.MetadataRequest))
	a.write(refreshed, 10, none, -1, 1, nil)
	a.write(dialKafka(t, a.broker).roundTrip, 10, none, -1, 2, nil) // it may have no retries

	idempotent := dialKafka(t, a.broker).roundTrip
	a.write(idempotent, 10, none, 0, -1, kerr.UnknownTopicOrPartition)
	a.write(idempotent, 10, none, 1, -1, kerr.NotLeaderForPartition)
	a.write(idempotent, 10, none, 0, 3, nil)
}

func TestUndeleteNamesAGroupThatFoundNoOffsets(t *testing.T) {
	a := newAccident(t)
	a.fill(2)
	conn := dialKafka(t, a.broker)
	start := func(group string) {
		conn.roundTrip(&kmsg.OffsetFetchRequest{Version: 7, Group: group,
			Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "orders", Partitions: []int32{0}}}})
	}
	for _, group := range []string{"early", "late"} {
		a.ok(a.c.SetGroupOffsets(a.ctx, group, map[string]map[int32]id.Offset{"orders": {0: 1}}))
	}
	start("early")
	a.ok(a.c.DeleteTopic(a.ctx, "orders"))
	start("late")
	start("new")
	done, err := a.c.UndeleteTopic(a.ctx, client.UndeleteTopicRequest{Topic: "orders"})
	a.ok(err)
	a.wantResets(done.Advice.Rewind, "late orders@t16:0=1")
}

func TestReplaceRecognizesAStoppedStreamsApplication(t *testing.T) {
	const changelog, repartition = "app-c-changelog", "app-c-repartition"
	a := newAccident(t, troupetest.WithTopic(changelog, 1), troupetest.WithTopic(repartition, 1))
	conn := dialKafka(t, a.broker)
	joined := conn.roundTrip(&kmsg.JoinGroupRequest{Version: 3, Group: "app", ProtocolType: "consumer",
		SessionTimeoutMillis: 45_000, RebalanceTimeoutMillis: 45_000,
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "stream"}}}).(*kmsg.JoinGroupResponse)
	a.ok(kerr.ErrorForCode(joined.ErrorCode))
	conn.roundTrip(&kmsg.LeaveGroupRequest{Group: "app", MemberID: joined.MemberID})
	a.ok(a.c.SetGroupOffsets(a.ctx, "app", map[string]map[int32]id.Offset{"orders": {0: 2}, repartition: {0: 1}}))
	for _, step := range [][2]string{
		{"orders", "[{app input [1 0]}]"},
		{repartition, "[{app repartition [0 0]}]"}, // it may have kept its position
		{changelog, "[{app changelog []}]"},
	} {
		topic := step[0]
		a.ok(a.c.ProduceSync(a.ctx, &client.Record{Topic: topic}))
		a.ok(a.c.DeleteTopic(a.ctx, topic))
		a.ok(a.c.CreateTopic(a.ctx, topic, 2, nil))
		for _, group := range []string{"app", "plain"} {
			a.ok(a.c.SetGroupOffsets(a.ctx, group, map[string]map[int32]id.Offset{topic: {0: 1}}))
		}
		done, err := a.c.UndeleteTopic(a.ctx, client.UndeleteTopicRequest{Topic: topic, Replace: true})
		a.ok(err)
		if got := fmt.Sprint(done.Advice.Streams); got != step[1] {
			t.Errorf("%s: got %s, want %s", topic, got, step[1])
		}
	}
}

func TestGroupOfALaterTopicIsAdvisedOnce(t *testing.T) {
	a := newAccident(t, withoutSubscriptions)
	a.fill(1)
	a.ok(a.c.DeleteTopic(a.ctx, "orders"))
	later, err := a.c.CreateTopic(a.ctx, "orders", 1, nil)
	a.ok(err)
	a.fill(1)
	a.join("billing", "orders")()
	a.ok(a.c.DeleteTopic(a.ctx, "orders"))
	kept, err := a.c.ListDeletedTopics(a.ctx, "orders")
	a.ok(err)
	done, err := a.c.UndeleteTopic(a.ctx, client.UndeleteTopicRequest{Topic: "orders", TopicID: kept.Topics[0].TopicID})
	a.ok(err)
	a.wantResets(done.Advice.Uncommitted, "billing orders@t16:0=1")
	done, err = a.c.UndeleteTopic(a.ctx, client.UndeleteTopicRequest{Topic: "orders", TopicID: later.TopicID, NewName: "b"})
	a.ok(err)
	if got := done.Advice.FormerGroups; len(got) > 0 {
		t.Errorf("groups with advice to read orders again: %v", got)
	}
}
