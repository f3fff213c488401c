package troupetest_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/troupetest"
)

// fetchSize is a franz-go hook that records the size of the last Fetch request that got a response.
type fetchSize struct{ atomic.Int64 }

func (s *fetchSize) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e kgo.BrokerE2E) {
	if key == kmsg.Fetch.Int16() && e.Err() == nil {
		s.Store(int64(e.BytesWritten))
	}
}

func TestKafkaClientFetchesIncrementallyAcrossARestart(t *testing.T) {
	t.Parallel()
	const partitions, bytesPerPartition = 12, 33
	b := troupetest.Start(t, troupetest.WithTopic("orders", partitions))
	var size fetchSize
	c := franz(t, []string{b.KafkaAddr()}, kgo.ConsumeTopics("orders"), kgo.WithHooks(&size),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.FetchMaxWait(20*time.Millisecond),
		kgo.MetadataMinAge(20*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }))
	for round := range 2 {
		if round > 0 {
			b.Restart(t)
		}
		for p := range int32(partitions) {
			want := fmt.Sprint(round, "-", p)
			record := &kgo.Record{Topic: "orders", Partition: p, Value: []byte(want)}
			if err := c.ProduceSync(t.Context(), record).FirstErr(); err != nil {
				t.Fatal(err)
			}
			if got := franzReads(t, c, 1); len(got) != 1 || string(got[0].Value) != want {
				t.Fatalf("read %d records, the first is %q, want %q", len(got), got[0].Value, want)
			}
		}
		if n := size.Load(); n >= partitions*bytesPerPartition {
			t.Errorf("round %d: a fetch request has %d bytes, enough to list every partition", round, n)
		}
	}
}
