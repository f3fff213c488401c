package troupetest_test

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

func TestTieredRecordsAreIdentical(t *testing.T) {
	o := startTiered(t, 1)
	for _, codec := range []batch.Codec{batch.Gzip, batch.Snappy, batch.LZ4, batch.Zstd} {
		old := o.began.Add(-3 * time.Hour)
		o.append(o.Client(t, client.WithCompression(codec)),
			&client.Record{Value: bytes.Repeat([]byte("no key"), 500), Timestamp: old},
			&client.Record{Key: []byte("tombstone"), Timestamp: old.Add(-time.Hour)},
			&client.Record{Key: []byte("empty"), Value: []byte{}, Timestamp: old})
	}
	o.write(120, 2*time.Hour)
	o.write(8, 0)
	p := o.awaitTierEnd(132)
	if p.LogStart != 0 || p.Tier.Segments < 7 || p.Tier.Bytes < 120*tierValueBytes || p.Tier.Bytes > 140*tierValueBytes {
		t.Errorf("log start %d, tier %+v", p.LogStart, p.Tier)
	}
	o.awaitFreed(0, 8)
	o.awaitNoOrphans()
	for _, when := range []string{"after the upload", "after a restart"} {
		downloads := o.store.Calls(troupetest.StoreGet)
		if o.wantRecords(0); o.store.Calls(troupetest.StoreGet) == downloads {
			t.Errorf("%s, nothing was downloaded", when)
		}
		o.Broker(0).Restart(t)
	}
	consumer := franz(t, []string{o.Broker(0).KafkaAddr()}, append(quickRetries(), kgo.ConsumeTopics("orders"))...)
	for i, r := range franzReads(t, consumer, len(o.written)) {
		if r.Offset != int64(i) || fromFranz(r) != o.written[i] {
			t.Fatalf("record %d has offset %d and key %s", i, r.Offset, r.Key)
		}
	}
}

func TestTieringAcrossFailoverAndMove(t *testing.T) {
	testenv.Long(t)
	o := startTiered(t, 4)
	o.tier(100)
	// The leader dies during an upload, which takes effect only after its successor's.
	o.store.Hold(troupetest.StorePut)
	o.write(40, 2*time.Hour)
	o.until("an upload hangs", func() bool { return o.store.Held() > 0 })
	dead := o.Leader("orders", 0)
	o.Kill(t, dead)
	o.until("the next leader uploads", func() bool { return o.store.Held() > 1 })
	o.store.Release()
	o.write(8, 0)
	o.awaitTierEnd(140)
	o.wantRecords(0)
	o.Start(t, dead)
	o.awaitFreed(dead, 8)
	p := o.awaitNoOrphans()

	spare := 0
	for slices.Contains(p.Replicas, o.Broker(spare).Inside().Cluster().Self) {
		spare++
	}
	calls := o.store.Calls(troupetest.StorePut)
	node := o.Broker(spare).Inside().Cluster().Self
	move := &protocol.AssignReplicasRequest{Topic: "orders", Nodes: []id.Node{node}, If: protocol.AnyAssignment}
	if _, err := o.c.AssignReplicas(t.Context(), move); err != nil {
		t.Fatal(err)
	}
	moved := o.await("the partition has moved", func(p protocol.DescribedPartition) bool { return p.Leader == node && p.Settled })
	if *moved.Tier != *p.Tier || moved.Bytes > 8*tierValueBytes+3*tierSegmentBytes || o.store.Calls(troupetest.StorePut) != calls {
		t.Errorf("the new replica has %d local bytes and the tier %+v, which was %+v", moved.Bytes, moved.Tier, p.Tier)
	}
	o.wantRecords(0)
	o.Broker(spare).Restart(t)
	o.wantRecords(0)
}

// The tier end moves through an aborted and a committed transaction, whose markers stay local.
func TestTieredTransactions(t *testing.T) {
	testenv.Long(t)
	o := startTiered(t, 1, "local.retention.ms=-1")
	var want []string
	err := o.Client(t, client.WithTransactionalID("a")).Transact(t.Context(), func(aborted *client.Tx) error {
		return cmp.Or(o.Client(t, client.WithTransactionalID("b")).Transact(t.Context(), func(committed *client.Tx) error {
			for offset := range 6 {
				tx, value := aborted, fmt.Sprint(offset)
				if offset%2 == 1 {
					tx, want = committed, append(want, value)
				}
				at := o.began.Add(-time.Duration(10-offset) * time.Hour)
				r := &client.Record{Topic: "orders", Value: []byte(value), Timestamp: at}
				if err := cmp.Or(tx.Produce(t.Context(), r), tx.Flush(t.Context())); err != nil {
					return err
				}
			}
			return nil
		}), errChangedMind)
	})
	wantOutcome(t, err, errChangedMind)
	check := func() {
		t.Helper()
		wantValues(t, o.c, "orders", strings.Join(want, " "))
		expectValues(t, []string{o.Broker(0).KafkaAddr()}, "orders", kgo.ReadCommitted(), want...)
	}
	for _, end := range []int{2, 4, 6} {
		o.alter(fmt.Sprint("local.retention.ms=", (10-end)*3_600_000+1_800_000))
		o.awaitTierEnd(end)
		check()
		o.Broker(0).Restart(t)
		check()
	}
}

func TestOpenTransactionStaysLocal(t *testing.T) {
	testenv.Long(t)
	o := startTiered(t, 1)
	o.write(8, 2*time.Hour)
	err := o.Client(t, client.WithTransactionalID("tx")).Transact(t.Context(), func(tx *client.Tx) error {
		r := &client.Record{Topic: "orders", Value: []byte("aborted"), Timestamp: o.began.Add(-2 * time.Hour)}
		if err := tx.Produce(t.Context(), r); err != nil {
			return err
		}
		if err := tx.Flush(t.Context()); err != nil {
			return err
		}
		if err := o.c.ProduceSync(t.Context(), &client.Record{Topic: "orders", Value: []byte("kept"), Timestamp: r.Timestamp}); err != nil {
			return err
		}
		o.awaitTierEnd(8)
		return errChangedMind
	})
	wantOutcome(t, err, errChangedMind)
	o.await("the tier end passes the transaction", func(p protocol.DescribedPartition) bool { return p.Tier.End >= 10 })
	if got := valuesToEnd(t, o.c, "orders"); len(got) != 9 || got[8] != "kept" {
		t.Errorf("got %d records, want the 8 first and \"kept\"", len(got))
	}
}

func TestQueueOnTieredRecords(t *testing.T) {
	testenv.Long(t)
	o := startTiered(t, 1)
	settings := deadLettersTo("dead")
	settings["share.auto.offset.reset"] = "earliest"
	o.tier(60)
	o.write(4, 0)
	o.awaitFreed(0, 4)
	q := queueAt(t, o.Broker(0), "mail")
	q.create("orders", settings)
	jobs := q.take(64)
	for i, j := range jobs {
		if j.Offset != id.Offset(i) || j.value != o.written[i].Value || j.deliveries != 1 {
			t.Fatalf("job %d has offset %d, %d deliveries, or a wrong value", i, j.Offset, j.deliveries)
		}
	}
	q.settle(protocol.AckAccept, jobs[1:63]...)
	q.settle(protocol.AckRelease, jobs[0], jobs[63])

	// After a restart, redeliveries, dead letters and redrives must download their records again.
	o.Broker(0).Restart(t)
	q = queueAt(t, o.Broker(0), "mail")
	q.settle(protocol.AckReject, q.take(2)...)
	q.awaitDeadLetters()
	want := []string{o.written[0].Value, o.written[63].Value}
	if got := valuesToEnd(t, o.c, "dead"); !slices.Equal(got, want) {
		t.Errorf("the %d dead letters do not have the values of the two records", len(got))
	}
	o.Broker(0).Restart(t)
	q = queueAt(t, o.Broker(0), "mail")
	q.wantRedrive(protocol.MissingKeep, redriven{Redriven: 2})
	slices.Sort(want)
	wantJobs(t, q.take(2), want...)
}

// Records with future timestamps are uploaded, outlast retention, an undeletion and a restart, and are then
// read from the bucket.
func TestScheduledRecordsInTheBucket(t *testing.T) {
	testenv.Long(t)
	o := startTiered(t, 1, "local.retention.ms=1", "retention.ms=100")
	q := queueAt(t, o.Broker(0), "mail")
	q.create("orders", map[string]string{"share.schedule": "timestamp"})
	o.write(8, time.Hour)
	o.awaitLogStart(8)
	o.write(60, -50*time.Minute)
	o.awaitTierEnd(68)
	if _, err := o.c.ClusterSettings(t.Context(), map[string]string{"deleted.topic.retention.ms": "1d"}, nil); err != nil {
		t.Fatal(err)
	}
	if err := o.c.DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	if _, err := o.c.UndeleteTopic(t.Context(), client.UndeleteTopicRequest{Topic: "orders"}); err != nil {
		t.Fatal(err)
	}
	o.Broker(0).Restart(t)
	o.until("the records are scheduled", func() bool {
		d, err := o.c.DescribeQueue(t.Context(), "mail")
		return err == nil && d.Partitions[0].Schedule != nil && d.Partitions[0].Schedule.Scheduled == 60
	})
	release := map[string]string{"share.schedule": "none", "share.schedule.protection": "false"}
	if _, err := o.c.AlterQueue(t.Context(), client.AlterQueueRequest{Queue: "mail", Settings: release}); err != nil {
		t.Fatal(err)
	}
	for i, j := range queueAt(t, o.Broker(0), "mail").take(60) {
		if j.Offset != id.Offset(8+i) || j.value != o.written[8+i].Value {
			t.Fatalf("job %d has offset %d, or a wrong value", i, j.Offset)
		}
	}
}

func TestRedriveFromATieredDeadLetterTopic(t *testing.T) {
	testenv.Long(t)
	o := startTiered(t, 1, "local.retention.ms=1")
	createWith(t, o.c, "jobs")
	want := []string{"a", "b", "c"}
	enqueue(t, o.c, "jobs", 0, want...)
	q := queueAt(t, o.Broker(0), "mail")
	q.create("jobs", deadLettersTo("orders"))
	q.settle(protocol.AckReject, q.take(len(want))...)
	o.awaitTierEnd(len(want))

	o.Broker(0).Restart(t)
	q, gets := queueAt(t, o.Broker(0), "mail"), o.store.Calls(troupetest.StoreGet)
	q.wantRedrive(protocol.MissingKeep, redriven{Redriven: 3})
	wantJobs(t, q.take(len(want)), want...)
	if o.store.Calls(troupetest.StoreGet) < gets+2 {
		t.Error("the redrive did not download the dead letters")
	}
}

// Compacted records are not uploaded, so tiering starts only once they are deleted.
func TestFormerlyCompactedTopic(t *testing.T) {
	testenv.Long(t)
	o := startTiered(t, 3, "remote.storage.enable=false", "local.retention.ms=-2", "cleanup.policy=compact",
		"max.compaction.lag.ms=1")
	o.write(16, 2*time.Hour)
	o.until("the records are compacted", func() bool {
		d, err := o.c.DescribeTopic(t.Context(), "orders")
		return err == nil && d.Partitions[0].Compaction != nil && d.Partitions[0].Compaction.End == 16
	})
	o.alter("cleanup.policy=delete", "remote.storage.enable=true", "local.retention.ms=3600000")
	o.write(16, 2*time.Hour)
	o.awaitProblem("uploads start once the records below offset 16 are deleted")
	o.wantRecords(0)
	o.deleteRecords(16)
	o.awaitTierEnd(32)
	for i := range 3 {
		o.Broker(i).Restart(t)
		o.tier(4)
		o.wantRecords(16)
	}
}

func TestShareConsumerOnTieredRecords(t *testing.T) {
	testenv.Long(t)
	o := startTiered(t, 1)
	o.tier(60)
	queueAt(t, o.Broker(0), "mail").create("orders", map[string]string{"share.auto.offset.reset": "earliest"})
	consumer := franz(t, []string{o.Broker(0).KafkaAddr()}, append(quickRetries(), kgo.ShareGroup("mail"), kgo.ConsumeTopics("orders"))...)
	for i, r := range franzReads(t, consumer, 60) {
		if r.Offset != int64(i) || fromFranz(r) != o.written[i] {
			t.Fatalf("record %d has offset %d and key %s", i, r.Offset, r.Key)
		}
	}
}

func TestTieredLookupsByTime(t *testing.T) {
	o := startTiered(t, 1)
	o.tier(60)
	o.write(8, 0)
	lookUp := func(millis int64, want int) {
		t.Helper()
		listed, err := o.c.ListOffsets(t.Context(), "orders", client.FromTime(time.UnixMilli(millis)))
		if err != nil || listed[0].Offset != id.Offset(want) || want < 68 && int64(listed[0].Time) != o.written[want].Time {
			t.Fatalf("time %d: %+v (%v), want offset %d", millis, listed, err, want)
		}
	}
	// Nothing is cached after the restart, and any download would fail.
	o.store.Fail(troupetest.StoreAll, errOutage)
	o.Broker(0).Restart(t)
	lookUp(o.began.Add(time.Hour).UnixMilli(), 68)
	lookUp(o.written[59].Time+1, 60)
	lookUp(o.written[65].Time, 65)
	o.store.Fail(0, nil)
	for _, start := range []int{0, 22} { // 22 is inside a batch
		o.deleteRecords(start)
		lookUp(0, start)
		for i, r := range o.written {
			lookUp(r.Time, max(i, start))
		}
	}
	if got := listOffsetAt(t, dialKafka(t, o.Broker(0)), o.written[20].Time); got.Offset != 22 || got.Timestamp != o.written[22].Time {
		t.Errorf("on the Kafka port: %+v", got)
	}
}
