package migrate

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/gateway/tools/mirror"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// A lagging group resumes at exactly its next record, also after a marker (Strimzi issue 9609, Kafka PR
// 13178).
func TestLaggingGroupResumesAtItsNextRecord(t *testing.T) {
	testenv.Long(t)
	kafka, target := kfake.MustCluster(kfake.SeedTopics(1, "orders")), troupetest.Start(t)
	t.Cleanup(kafka.Close)
	f := connect(t, target.Client(t), kgo.SeedBrokers(kafka.ListenAddrs()...))
	f.kafka = kafka
	f.transact("one", "orders", "a", "b")(true)
	f.transact("two", "orders", "aborted")(false)
	f.produce("orders", "c")
	for group, offset := range map[string]int64{"in-batch": 1, "at-marker": 2, "after-marker": 3} {
		f.commitInSource(group, "orders", offset, "state")
	}
	f.must(f.copyOnce(RunOptions{}))
	f.expect(f.committedInTarget("in-batch"), "1 state")
	for group, want := range map[string]string{"in-batch": "1:b", "at-marker": "5:c", "after-marker": "5:c"} {
		consumer, err := kgo.NewClient(kgo.SeedBrokers(target.KafkaAddr()), kgo.ConsumerGroup(group),
			kgo.ConsumeTopics("orders"), kgo.ServerSideBalancer(), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
		f.must(err)
		fetches := consumer.PollRecords(f.ctx, 1)
		consumer.Close()
		f.must(fetches.Err())
		first := fetches.Records()[0]
		f.expect(fmt.Sprintf("%d:%s", first.Offset, first.Value), want)
	}
}

func TestResetGroupOverridesTheTargetsOffsets(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 1)
	f.produce("orders", "a", "b")
	f.commitInSource("rewound", "orders", 1, "")
	f.commitInSource(mirror.CutoverGroup, "orders", 1, "")
	f.must(f.copyOnce(RunOptions{}))
	f.ok(f.Target.SetGroupOffsets(f.ctx, "rewound", map[string]map[int32]id.Offset{"orders": {0: 2}}))
	f.must(f.copyOnce(RunOptions{}))
	f.expect(f.committedInTarget("rewound")+","+f.committedInTarget(mirror.CutoverGroup), "2,")

	f.expectError(f.copyOnce(RunOptions{ResetGroups: []string{"typo"}}), `cannot reset group "typo"`)
	f.must(f.copyOnce(RunOptions{ResetGroups: []string{"rewound"}}))
	f.expect(f.committedInTarget("rewound"), "1")
}

func TestGroupActiveInBothClusters(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 1)
	f.produce("orders", "a")
	f.follow()
	f.awaitLog("orders", 0, "0..1 0:a")
	member, err := f.Target.Group(f.ctx, "billing", []string{"orders"})
	f.must(err)
	defer member.Close()
	f.must(f.kafkaClient(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders")).PollRecords(f.ctx, 1).Err())
	f.await(`group "billing" has members in both clusters`, f.warned)
}

func TestGroupsAfterTheCutover(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 1)
	f.produce("orders", "a", "b", "c")
	f.commitInSource("draining", "orders", 1, "")
	f.commitInSource("moved", "orders", 3, "")
	f.must(f.copyOnce(RunOptions{}))
	f.must(f.cutOverWith(CutoverOptions{}))
	f.ok(f.Target.SetGroupOffsets(f.ctx, "moved", map[string]map[int32]id.Offset{"orders": {0: 0}}))
	f.commitInSource("draining", "orders", 3, "")
	f.must(f.copyOnce(RunOptions{}))
	f.expect(f.committedInTarget("draining")+" "+f.committedInTarget("moved"), "3 0")
}

// All of 4,000 groups arrive (kafka-dev/kafka issue 108).
func TestManyGroups(t *testing.T) {
	const groups = 4000
	f := newFixture(t)
	f.createTopic("orders", 1)
	f.produce("orders", "a", "b")
	for i := range groups {
		f.commitInSource(fmt.Sprint("group-", i), "orders", int64(i%3), "")
	}
	f.must(f.copyOnce(RunOptions{}))
	for i := range groups {
		f.expect(f.committedInTarget(fmt.Sprint("group-", i)), fmt.Sprint(i%3))
	}
}

func TestGroupsFollowTheSourceUntilTheyCommitInTheTarget(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 1)
	f.produce("orders", "a", "b", "c")
	for _, group := range []string{"rewound", "moved", "replays"} {
		f.commitInSource(group, "orders", 2, "")
	}
	f.must(f.copyOnce(RunOptions{}))
	f.commitInSource("rewound", "orders", 1, "")
	f.ok(f.Target.SetGroupOffsets(f.ctx, "moved", map[string]map[int32]id.Offset{"orders": {0: 3}}))
	f.ok(f.Target.SetGroupOffsets(f.ctx, "replays", map[string]map[int32]id.Offset{"orders": {0: 0}}))
	const want = `[group "rewound" is at offset 1 of orders/0 in the source, but at 2 in the target]`
	var status Status
	f.CompareGroups(f.ctx, &status)
	f.expect(fmt.Sprint(status.Groups), want)
	f.expect(fmt.Sprint(f.verified().Problems), want)
	f.must(f.cutOverWith(CutoverOptions{}))
	f.expect(f.committedInTarget("rewound")+f.committedInTarget("moved")+f.committedInTarget("replays"), "130")
}

func TestStageFindsItsOffsetsInAMirrorThatLags(t *testing.T) {
	f := newFixture(t)
	f.createTopic("input", 1)
	f.createTopic("output", 1)
	f.must(f.copyOnce(RunOptions{}))
	f.produce("input", "a", "b", "c")
	f.commitInSource("stage", "input", 2, "state")
	f.Selection.Topics = []string{"output"}
	f.must(f.cutOverWith(CutoverOptions{}))
	f.expect(f.log("input", 0)+" "+f.committedInTarget("stage"), "0..0 2 state")
}

func TestServicesThatShareAGroup(t *testing.T) {
	f := newFixture(t)
	for _, topic := range []string{"first", "second"} {
		f.createTopic(topic, 1)
	}
	f.must(f.copyOnce(RunOptions{}))
	member, err := f.Target.Group(f.ctx, "shared", []string{"first"})
	f.must(err)
	defer member.Close()
	f.await("1", func() string {
		described, err := f.Target.DescribeGroup(f.ctx, "shared")
		if err != nil {
			return ""
		}
		return fmt.Sprint(len(described.Members))
	})
	f.produce("second", "a", "b")
	f.commitInSource("shared", "second", 2, "")
	f.Selection.Topics = []string{"second"}
	f.must(f.cutOverWith(CutoverOptions{}))
	offsets, err := f.Target.GroupOffsets(f.ctx, "shared", map[string][]int32{"second": {0}})
	f.must(err)
	f.expect(fmt.Sprint(offsets[0].Offset), "2")

	// The member was started before its offset was copied, and would repeat a record.
	f.produce("first", "a")
	f.commitInSource("shared", "first", 1, "")
	f.Selection.Topics = []string{"first"}
	f.expectLoss(f.cutOverWith(CutoverOptions{}), `group "shared" cannot be copied`)
}
