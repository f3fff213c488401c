package migrate

import (
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

func TestCopiesOnlyCommittedRecordsAndOnlyReads(t *testing.T) {
	f := newFixture(t, kfake.AllowAutoTopicCreation())
	f.createTopic("orders", 2, "retention.ms=123456789")
	f.createTopic("logs", 1)
	f.produce("orders", "a", "b")
	f.transact("one", "orders", "aborted")(false)
	f.transact("two", "orders", "c")(true)
	f.commitInSource("billing", "orders", 1, "")

	var mu sync.Mutex
	var sent []kmsg.Key
	f.kafka.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
		mu.Lock()
		defer mu.Unlock()
		if m, ok := req.(*kmsg.MetadataRequest); !slices.Contains([]kmsg.Key{
			kmsg.ApiVersions, kmsg.Metadata, kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.DescribeConfigs,
			kmsg.DescribeACLs, kmsg.DescribeClientQuotas, kmsg.ListGroups, kmsg.FindCoordinator, kmsg.OffsetFetch, kmsg.GetTelemetrySubscriptions,
		}, kmsg.Key(req.Key())) || ok && m.AllowAutoTopicCreation {
			sent = append(sent, kmsg.Key(req.Key()))
		}
		return nil, nil, false
	})
	f.Selection.Exclude = []string{"logs"}
	f.must(f.copyOnce(RunOptions{}))
	f.expect(f.log("orders", 0), "0..6 0:a 1:b 4:c")
	f.expect(f.log("orders", 1), "0..0")
	f.expect(f.targetTopic("logs").Topic, "")
	f.expect(effectiveSettings(f.targetTopic("orders"))["retention.ms"], "123456789")
	f.expectEqual()

	f.Selection = Selection{Topics: []string{"typo"}}
	f.expectError(f.copyOnce(RunOptions{}), `topic "typo" does not exist in the source`)
	mu.Lock()
	defer mu.Unlock()
	if len(sent) > 0 {
		t.Errorf("the source got requests that can change it: %v", sent)
	}
}

func TestSourceWithoutTopicIDs(t *testing.T) {
	f := newFixture(t, kfake.MaxVersions(kversion.V2_7_0()))
	f.createTopic("orders", 1)
	f.produce("orders", "a")
	f.commitInSource("one", "orders", 1, "")
	f.commitInSource("two", "orders", 0, "")
	f.must(f.copyOnce(RunOptions{}))
	f.expect(f.log("orders", 0)+", "+f.committedInTarget("one")+", "+f.committedInTarget("two"), "0..1 0:a, 1, 0")
}

func TestWaitsForOpenTransaction(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 1)
	f.produce("orders", "a")
	end := f.transact("slow-job", "orders", "b")
	f.produce("orders", "c")
	run := f.follow()
	f.awaitLog("orders", 0, "0..1 0:a")
	if p := f.topicStatus("orders").Partitions[0]; !p.Blocked || p.Lag != 2 || !strings.Contains(p.Transaction, "slow-job") {
		t.Errorf("got %+v, want a lag of 2 behind the transaction of slow-job", p)
	}
	f.expectError(f.cutOverWith(CutoverOptions{Timeout: 1}), "orders/0 has an open transaction at offset 1")
	end(true)
	f.awaitLog("orders", 0, "0..4 0:a 1:b 2:c")
	f.must(run.stop())
}

func TestWritesDoNotLookLikeATransaction(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 1)
	var end int64
	f.kafka.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
		f.kafka.KeepControl()
		end++
		resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
		resp.Topics = []kmsg.ListOffsetsResponseTopic{
			{Topic: "orders", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: end}}},
		}
		return resp, nil, true
	})
	offsets := f.Source.Offsets(f.ctx, []Topic{{Name: "orders", Partitions: make([]Partition, 1)}})
	if o := offsets[TopicPartition{"orders", 0}]; o.Err != nil || o.Stable != o.End {
		t.Errorf("got %+v, want the last stable offset at the end", o)
	}
}

func TestCompactedTopic(t *testing.T) {
	f := newFixture(t)
	f.createTopic("users", 1, "cleanup.policy=compact")
	f.produce("users", "a=1", "b=1")
	f.produce("users", "a=2")
	f.produce("users", "a=3", "c=1", "b=")
	f.produce("users", "d=1")
	f.kafka.Compact()
	f.must(f.copyOnce(RunOptions{}))
	f.expect(f.log("users", 0), fmt.Sprint(f.kafka.PartitionInfo("users", 0).LogStartOffset, "..7 3:a=3 4:c=1 5: 6:d=1"))
	f.expectEqual()
}

// The log start follows inside a batch, on an idle partition, and after a resume (Redpanda PRs 29510,
// 30996 and 30785). An emptied partition keeps its offset, and its lag is not negative (KAFKA-12635).
func TestLogStartFollows(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 1)
	f.createTopic("emptied", 1)
	f.produce("orders", "a", "b", "c", "d", "e")
	f.produce("emptied", "a", "b", "c")
	f.commitInSource("reader", "emptied", 3, "")
	f.must(f.kafka.DeleteRecords("orders", 0, 1))
	f.must(f.kafka.DeleteRecords("emptied", 0, 3))
	run := f.follow()
	f.awaitLog("orders", 0, "1..5 1:b 2:c 3:d 4:e")
	f.must(f.kafka.DeleteRecords("orders", 0, 2))
	f.awaitLog("orders", 0, "2..5 2:c 3:d 4:e")
	f.must(run.stop())

	f.must(f.kafka.DeleteRecords("orders", 0, 4))
	f.must(f.copyOnce(RunOptions{}))
	f.expect(f.log("orders", 0), "4..5 4:e")
	f.expect(f.log("emptied", 0)+" "+f.committedInTarget("reader"), "3..3 3")
}

func TestDefaultRetentionStaysInherited(t *testing.T) {
	f := newFixture(t)
	f.createTopic("jobs", 1)
	f.must(f.copyOnce(RunOptions{}))
	jobs := f.targetTopic("jobs")
	f.expect(effectiveSettings(jobs)["retention.ms"], catalog.DefaultRetention)
	f.expect(jobs.Settings["retention.ms"], "")
}

func TestOtherDefaultRetentionStaysInherited(t *testing.T) {
	for target, want := range map[string]string{"1000": catalog.DefaultRetention, "900000000": "900000000"} {
		f := newFixture(t)
		f.createTopic("jobs", 1)
		_, err := f.Target.ClusterSettings(t.Context(), map[string]string{"log.retention.ms": target}, nil)
		f.must(err)
		for range 2 { // the second pass compares the settings
			f.must(f.copyOnce(RunOptions{}))
		}
		jobs := f.targetTopic("jobs")
		f.expect(effectiveSettings(jobs)["retention.ms"], want)
		f.expect(jobs.Settings["retention.ms"], "")
	}
}

func TestRetentionOvertakesTheCopy(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 2)
	f.createTopic("app-repartition", 1, "retention.ms=-1")
	f.produce("orders", "a")
	f.must(f.copyOnce(RunOptions{}))
	f.produce("orders", "b", "c", "d")
	f.produceWith(f.producer, "orders", 1, "x", "y") // empty so far
	f.produce("app-repartition", "processed")
	f.must(f.kafka.DeleteRecords("orders", 0, 3))
	f.must(f.kafka.DeleteRecords("orders", 1, 1))
	f.must(f.kafka.DeleteRecords("app-repartition", 0, 1))

	const lost = "the source:\n  orders/0: offsets 1 to 2 were deleted in the source before they were copied\n" +
		"  orders/1: offsets 0 to 0 were deleted"
	status, err := f.Status(f.ctx)
	f.must(err)
	f.expectLoss(status.Err(), lost)
	for range 2 { // the second run knows only what the first has stored
		f.expectLoss(f.copyOnce(RunOptions{}), lost)
	}
	f.expect(f.log("orders", 0), "3..4 3:d")
	f.await("app-repartition/0: offsets 0 to 0 are skipped", f.warned)
	f.expectLoss(f.cutOverWith(CutoverOptions{}), "--accept-gaps")
	f.expectPhase("orders", false)
	f.must(f.cutOverWith(CutoverOptions{AcceptGaps: true}))
	f.expectPhase("orders", true)
}

func TestTruncationDuringAPause(t *testing.T) {
	for want, rewritten := range map[string][]string{
		"orders/0: offsets 1 to 2 were copied, but the source was truncated": nil,
		"orders/0: offsets 2 to 2 were copied, but the source has other":     {"x", "y", "z"},
	} {
		f := newFixture(t)
		f.createTopic("orders", 1)
		f.createTopic("other", 1)
		f.produce("orders", "a")
		f.must(f.copyOnce(RunOptions{}))
		f.plant("orders", 1, "b", "c")
		f.produce("orders", rewritten...)
		f.produce("other", "o")
		f.expectLoss(f.copyOnce(RunOptions{}), want)
		f.expect(f.log("orders", 0)+", "+f.log("other", 0), "0..3 0:a 1:b 2:c, 0..1 0:o")

		// Once the evidence is gone from the source, the topic must stay stopped.
		f.produce("orders", "1", "2", "3", "4")
		f.must(f.kafka.DeleteRecords("orders", 0, 3))
		f.expectLoss(f.copyOnce(RunOptions{}), want)
		f.expectLoss(f.cutOverWith(CutoverOptions{AcceptGaps: true}), want)
		f.must(f.copyOnce(RunOptions{Recopy: []string{"orders"}}))
		f.expectEqual()
	}
}

func TestUncleanElection(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 1)
	f.produce("orders", "a")
	run := f.follow()
	f.awaitLog("orders", 0, "0..1 0:a")
	f.must(f.kafka.MoveTopicPartition("orders", 0, 1-f.kafka.LeaderFor("orders", 0))) // a clean election
	f.produce("orders", "b", "c")
	f.awaitLog("orders", 0, "0..3 0:a 1:b 2:c")

	f.kafka.ControlKey(int16(kmsg.OffsetForLeaderEpoch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		f.kafka.KeepControl()
		resp := req.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
		resp.Topics = []kmsg.OffsetForLeaderEpochResponseTopic{
			{Topic: "orders", Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{{EndOffset: 1}}},
		}
		return resp, nil, true
	})
	f.must(f.kafka.MoveTopicPartition("orders", 0, 1-f.kafka.LeaderFor("orders", 0)))
	f.expectLoss(run.wait(), "orders/0: offsets 1 to 2 were copied, but the source was truncated by an unclean")
	f.expect(f.topicStatus("orders").State, StateDiverged)
}

func TestTopicsAddedGrownAndDeleted(t *testing.T) {
	f := newFixture(t)
	f.createTopic("first", 1)
	f.createTopic("taken", 1)
	_, err := f.Target.CreateTopic(f.ctx, "taken", 1, nil)
	f.must(err)
	f.produce("first", "a")
	f.produce("taken", "t")
	run := f.follow()
	f.awaitLog("first", 0, "0..1 0:a")

	f.createTopic("second", 1)
	grow := kmsg.NewPtrCreatePartitionsRequest()
	grow.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: "second", Count: 2}}
	f.awaitLog("second", 0, "0..0")
	_, err = grow.RequestWith(f.ctx, f.producer)
	f.must(err)
	f.produceWith(f.kafkaClient(), "second", 1, "b")
	f.awaitLog("second", 1, "0..1 0:b")

	alter := kmsg.NewPtrIncrementalAlterConfigsRequest()
	alter.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "second",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("7777777")}},
	}}
	_, err = alter.RequestWith(f.ctx, f.producer)
	f.must(err)
	f.await("7777777", func() string { return effectiveSettings(f.targetTopic("second"))["retention.ms"] })

	f.must(f.kafka.DeleteTopic("first"))
	f.await("topic first was deleted in the source", f.warned)
	f.expect(f.topicStatus("first").State, StateDeleted)
	f.createTopic("first", 1)
	f.produceWith(f.kafkaClient(), "first", 0, "x", "y")
	f.await("--recopy first", f.warned)
	f.expect(f.log("first", 0)+", "+f.log("taken", 0), "0..1 0:a, 0..0")
	f.expectLoss(run.stop(), "taken: not copied: the target has another topic of this name")
	f.expectError(f.copyOnce(RunOptions{Recopy: []string{"first", "taken"}}), "is not a mirror")
	f.expect(f.log("first", 0), "0..1 0:a")
}

func TestUnreadableTopicIsReported(t *testing.T) {
	f := newFixture(t)
	f.createTopic("secret", 1)
	f.produce("secret", "a")
	denied := f.kafka.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Err: kerr.TopicAuthorizationFailed, Count: -1})
	f.expectLoss(f.copyOnce(RunOptions{}), "secret/0: cannot be copied: cannot fetch records in the source: TOPIC_AUTH")
	denied.Remove()
	f.must(f.copyOnce(RunOptions{}))
	f.expect(f.log("secret", 0), "0..1 0:a")
}

// Two runs overlap and are restarted, while brokers of both clusters fail. The source is Troupe.
func TestStandbySurvivesFailures(t *testing.T) {
	testenv.Long(t)
	source := troupetest.StartCluster(t, 3, troupetest.WithAdvertisedBrokers(), troupetest.WithTopic("orders", 3))
	target := troupetest.StartCluster(t, 3)
	f := connect(t, target.Client(t), kgo.SeedBrokers(source.Broker(0).KafkaAddr(), source.Broker(1).KafkaAddr()))
	runs := []background{f.follow(), f.follow()}
	want := make([]string, 3)
	for round := range 6 {
		cluster := []*troupetest.Cluster{source, target}[round%2]
		cluster.Kill(t, round%3)
		for p := range want {
			f.produceWith(f.producer, "orders", int32(p), fmt.Sprint("r", round))
			want[p] += fmt.Sprintf(" %d:r%d", round, round)
		}
		if round >= 2 {
			_ = runs[round%2].stop() // it may not have started yet
			runs[round%2] = f.follow()
		}
		for p := range want {
			f.awaitLog("orders", int32(p), fmt.Sprintf("0..%d%s", round+1, want[p]))
		}
		cluster.Start(t, round%3)
	}
	f.transact("one", "orders", "aborted")(false)
	f.transact("two", "orders", "last")(true)
	f.awaitLog("orders", 0, "0..10"+want[0]+" 8:last")
	_, err := source.Client(t).SetGroupOffsets(f.ctx, "billing", map[string]map[int32]id.Offset{"orders": {0: 8}})
	f.must(err)
	f.await("8", func() string { return f.committedInTarget("billing") })
	for _, run := range runs {
		f.must(run.stop())
	}
	f.must(f.copyOnce(RunOptions{}))
	f.expectEqual()

	f.Source = nil
	_, err = f.Failover(f.ctx, CutoverOptions{})
	f.must(err)
	record := &client.Record{Topic: "orders", Key: []byte("k"), Value: []byte("new")}
	f.must(f.Target.ProduceSync(f.ctx, record))
}

func TestMetrics(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 1)
	f.produce("orders", "a", "b")
	f.transact("open", "orders", "c")
	status, err := f.Migration.Run(f.ctx, RunOptions{UntilCaughtUp: true, Interval: testInterval})
	f.must(err)
	var metrics Metrics
	handler, page := metrics.Handler(), httptest.NewRecorder()
	metrics.Update(status)
	handler.ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	for _, want := range []string{
		"records_total 2", `lag_offsets{topic="orders"} 1`, `blocked_partitions{topic="orders"} 1`, "problems 0",
	} {
		if !strings.Contains(page.Body.String(), "\ntroupe_migrate_"+want+"\n") {
			t.Errorf("the metrics lack %s:\n%s", want, page.Body)
		}
	}
}
