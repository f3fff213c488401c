package migrate

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

func TestCutoverCopiesTheRestAndRunReportsLateWrites(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 1)
	f.createTopic("later", 1)
	f.expectError(f.cutOverWith(CutoverOptions{}), `topic "later" has no mirror`)
	f.must(f.copyOnce(RunOptions{}))
	f.transact("last", "orders", "a")(true)
	f.commitInSource("billing", "orders", 2, "")
	one := *f.Migration
	one.Selection.Topics = []string{"orders"}
	for _, already := range []bool{false, true} {
		done, err := one.Cutover(f.ctx, CutoverOptions{Quiet: testInterval, Timeout: testDeadline, Interval: testInterval})
		f.must(err)
		f.expect(fmt.Sprint(done), fmt.Sprintf("[{orders %v [2]}]", already))
	}
	f.expectPhase("later", false)
	f.expect(f.committedInTarget("billing"), "2")
	f.must(f.Target.ProduceSync(f.ctx, &client.Record{Topic: "orders", Value: []byte("new")}))
	f.expectError(f.copyOnce(RunOptions{Recopy: []string{"orders"}}), "it is cut over")

	run := f.follow()
	f.produce("orders", "forgotten", "producer")
	const late = "orders/0: offsets 2 to 3 are in the source but came after the cut-over"
	f.expectLoss(run.wait(), late)
	_, err := one.Cutover(f.ctx, CutoverOptions{})
	f.expectLoss(err, late)
	f.expect(f.log("orders", 0), "0..3 0:a 2:new")
}

func TestCutoverStopsForAWriteDuringItsChecks(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 1)
	f.must(f.copyOnce(RunOptions{}))
	f.expectError(f.cutOverWith(CutoverOptions{Step: func(step string) {
		if step == "comparing records" {
			f.produce("orders", "late")
		}
	}}), "the source has changed during the cut-over")
	f.expectPhase("orders", false)
	f.expectError(f.cutOverWith(CutoverOptions{Quiet: time.Hour, Timeout: 5 * testInterval}), "not ready for the cut-over")
}

func TestCutoverFindsExpiredTombstone(t *testing.T) {
	f := newFixture(t)
	f.createTopic("users", 1, "cleanup.policy=compact", "delete.retention.ms=0")
	f.produce("users", "kept=1", "deleted=1")
	f.must(f.copyOnce(RunOptions{}))
	f.produce("users", "deleted=")
	var filler []string // puts the key beyond the tail that is compared in other topics
	for i := range 2 * verifiedTail {
		filler = append(filler, fmt.Sprint(i, "=1"))
	}
	f.produce("users", filler...)
	f.produce("users", "last=1")
	f.await("gone", func() string {
		f.kafka.Compact()
		h := history{Migration: f.Migration, stream: &stream{
			name: TopicPartition{"users", 0}, leader: Partition{f.kafka.LeaderFor("users", 0), -1},
		}}
		c, err := h.fetch(f.ctx, 2)
		f.must(err)
		if text := chunkText(t, c); text[0] != '[' {
			return text[:20]
		}
		return "gone"
	})
	f.expectLoss(f.cutOverWith(CutoverOptions{}), "users/0: offset")
	f.expectPhase("users", false)
	f.must(f.copyOnce(RunOptions{Recopy: []string{"users"}}))
	f.must(f.cutOverWith(CutoverOptions{}))
}

func TestFence(t *testing.T) {
	testenv.Long(t)
	source := troupetest.Start(t, troupetest.WithTopic("orders", 1), troupetest.WithTopic("frozen", 1))
	f := connect(t, troupetest.Start(t).Client(t), kgo.SeedBrokers(source.KafkaAddr()))
	denyWrites := kmsg.NewPtrCreateACLsRequest()
	denyWrites.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "frozen", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:*", Host: "*", Operation: kmsg.ACLOperationWrite, PermissionType: kmsg.ACLPermissionTypeDeny,
	}}
	created, err := denyWrites.RequestWith(f.ctx, f.producer)
	f.must(err)
	f.must(kerr.ErrorForCode(created.Results[0].ErrorCode))
	denied := func() (topics string) {
		for _, topic := range []string{"frozen", "orders"} {
			exists, _, err := f.Source.describeFence(f.ctx, topic)
			if f.must(err); exists {
				topics += topic + " "
			}
		}
		return topics
	}
	f.must(f.copyOnce(RunOptions{}))

	f.expectError(f.cutOverWith(CutoverOptions{Fence: true, Quiet: time.Hour, Timeout: 1}), "not ready")
	f.expect(denied(), "frozen orders ")
	f.expectError(f.copyOnce(RunOptions{Recopy: []string{"orders"}}), "while it is fenced")
	unfenced, err := f.Abort(f.ctx)
	f.must(err)
	f.expect(fmt.Sprint(unfenced, " ", denied()), "[orders] frozen ")

	f.must(f.cutOverWith(CutoverOptions{Fence: true}))
	f.must(f.copyOnce(RunOptions{}))
	exported, err := f.Target.ExportMetadata(f.ctx, false)
	f.must(err)
	if rules := exported.Rules; len(rules) != 1 || rules[0].Name != "frozen" {
		t.Errorf("the target has the ACLs %+v, want only the operator's own", rules)
	}
	f.Selection.Topics = []string{"orders"}
	_, err = f.Abort(f.ctx)
	f.expectError(err, "already cut over")
	f.expect(denied(), "frozen orders ")
}

func TestFenceNeedsAnAuthorizer(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 1)
	f.must(f.copyOnce(RunOptions{}))
	f.kafka.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeACLs}, TopLevel: true, Err: kerr.SecurityDisabled, Count: -1})
	f.expectError(f.cutOverWith(CutoverOptions{Fence: true}), "--producers-stopped")
	f.expectPhase("orders", false)
}

func TestFailoverNamesWhatIsMissing(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 1)
	f.produce("orders", "a")
	f.transact("open", "orders", "b", "c")
	f.must(f.copyOnce(RunOptions{}))
	f.Source = nil
	_, err := f.Failover(f.ctx, CutoverOptions{})
	f.expectLoss(err, "orders/0: offsets 1 to 2 were not copied")
	f.expectPhase("orders", false)
	_, err = f.Failover(f.ctx, CutoverOptions{AcceptGaps: true})
	f.must(err)
	f.expectPhase("orders", true)
}
