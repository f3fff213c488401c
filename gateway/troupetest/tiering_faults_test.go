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

	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// kafkaFetch fetches from "orders" with a wait of 500 ms.
func kafkaFetch(l *kafkaConn, offset int64) kmsg.FetchResponseTopicPartition {
	return l.roundTrip(fetchRequest(12, "orders", offset, 500)).(*kmsg.FetchResponse).Topics[0].Partitions[0]
}

// Each download takes 2 s, and so outlasts the fetch that started it.
func TestSlowStoreServesShortFetches(t *testing.T) {
	testenv.Long(t)
	o := startTiered(t, 1)
	o.tier(4)
	o.write(4, 0)
	l := dialKafka(t, o.Broker(0))
	for downloads := 0; ; downloads++ {
		o.store.Hold(troupetest.StoreGet)
		for began := time.Now(); time.Since(began) < 2*time.Second; {
			switch got := kafkaFetch(l, 0); {
			case got.ErrorCode != 0:
				t.Fatal(kerr.ErrorForCode(got.ErrorCode))
			case len(got.RecordBatches) > 0:
				if n := o.store.Calls(troupetest.StoreGet); downloads == 0 || n != downloads {
					t.Errorf("%d downloads were started, and %d have finished", n, downloads)
				}
				return
			}
			if got := kafkaFetch(l, 4); len(got.RecordBatches) == 0 {
				t.Fatalf("local records are not served: %+v", got)
			}
		}
		if o.store.Release(); downloads == 3 {
			t.Fatal("the records have not come after the manifest, the index and a chunk")
		}
	}
}

func TestHungUpload(t *testing.T) {
	testenv.Long(t)
	o := startTiered(t, 1)
	o.store.Hold(troupetest.StorePut)
	o.write(40, 2*time.Hour)
	o.until("an upload hangs", func() bool { return o.store.Held() > 0 })
	o.Broker(0).Restart(t) // it does not wait for the store
	o.until("another upload hangs", func() bool { return o.store.Held() > 1 })
	o.write(80, 2*time.Hour)
	p := o.await("the backlog grows", func(p protocol.DescribedPartition) bool { return p.Tier.Backlog > 90*tierValueBytes })
	if p.Tier.End != 0 || p.Bytes < 120*tierValueBytes {
		t.Fatalf("%d local bytes are left, with the tier %+v", p.Bytes, p.Tier)
	}
	o.wantRecords(0)

	o.store.Fail(troupetest.StorePut, context.DeadlineExceeded)
	o.store.Release()
	o.awaitProblem("deadline exceeded")
	o.store.Fail(0, nil)
	o.awaitTierEnd(120)
	o.awaitFreed(0, 0)
	o.awaitProblem("")
	o.awaitNoOrphans()
	o.wantRecords(0)
}

func TestStoreReturnsWrongBytes(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, kind := range []string{"segment", "manifest"} {
		t.Run(kind, func(t *testing.T) {
			o := startTiered(t, 1)
			o.tier(40)
			o.write(4, 0)
			o.awaitNoOrphans()
			var url string
			for _, u := range o.store.Objects() {
				if url == "" && strings.HasSuffix(u, kind) {
					url = u
				}
			}
			o.store.Corrupt(url)
			o.Broker(0).Restart(t)
			o.wantUnavailable(url)
			consumer := franz(t, []string{o.Broker(0).KafkaAddr()}, append(quickRetries(),
				kgo.ConsumeTopics("orders"), kgo.ConsumeStartOffset(kgo.NewOffset().At(0)),
				kgo.ConsumeResetOffset(kgo.NoResetOffset()))...)
			downloads := o.store.Calls(troupetest.StoreGet)
			o.until("the download is retried", func() bool { return o.store.Calls(troupetest.StoreGet) > downloads })
			o.store.Corrupt(url)
			for i, r := range franzReads(t, consumer, len(o.written)) {
				if r.Offset != int64(i) || fromFranz(r) != o.written[i] {
					t.Fatalf("record %d has offset %d and key %s", i, r.Offset, r.Key)
				}
			}
		})
	}
}

// wantUnavailable checks that tiered records give a retriable error with the text, and that the
// partition is otherwise healthy.
func (o *tieredTopic) wantUnavailable(text string) {
	o.t.Helper()
	o.describe()
	var got protocol.FetchedPartition
	o.until("a fetch fails", func() bool { got = o.fetchOnce(0); return got.Err != nil || len(got.Batches) > 0 })
	if got.Err == nil || !got.Err.Retriable || !strings.Contains(got.Err.Message, text) || len(got.Batches) > 0 {
		o.t.Fatalf("a fetch returned %d batches and %+v, want a retriable error with %q", len(got.Batches), got.Err, text)
	}
	l := dialKafka(o.t, o.Broker(0))
	var code int16
	o.until("a Kafka fetch fails", func() bool { code = kafkaFetch(l, 0).ErrorCode; return code != 0 })
	if err := kerr.ErrorForCode(code); err != kerr.KafkaStorageError {
		o.t.Errorf("a Kafka fetch returned %v", err)
	}
	p := o.await("the failed download is reported", func(p protocol.DescribedPartition) bool {
		o.fetchOnce(0)
		return strings.Contains(p.Tier.Problem, text)
	})
	if p.Problem != "" || p.LogStart != 0 {
		o.t.Errorf("the log starts at %d, and the partition has the problem %q", p.LogStart, p.Problem)
	}
	o.write(4, 0)
	if got := o.fetchOnce(int(p.Tier.End)); got.Err != nil || len(got.Batches) == 0 {
		o.t.Errorf("local records are not served: %v", got.Err)
	}
}

func TestStoreOutage(t *testing.T) {
	o := startTiered(t, 1)
	o.tier(40)
	o.store.Fail(troupetest.StoreAll, errOutage)
	o.wantUnavailable(errOutage.Error())
	o.store.Fail(0, nil)
	o.wantRecords(0)
}

func TestDeniedDeletes(t *testing.T) {
	testenv.Long(t)
	o := startTiered(t, 1)
	o.tier(60)
	o.store.Fail(troupetest.StoreDelete, errors.New("access denied"))
	o.deleteRecords(40)
	o.awaitProblem("access denied")
	o.tier(4) // uploads continue
	o.wantRecords(40)
	o.store.Fail(0, nil)
	o.awaitNoOrphans()
	o.awaitProblem("")
	o.wantRecords(40)
}
