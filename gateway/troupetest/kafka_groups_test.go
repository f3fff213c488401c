package troupetest_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/gateway/troupetest"
	"troupe/partitions/groups"
	"troupe/simulation/testenv"
)

// Three consumers share a topic while their coordinator is killed and restarted. No record is
// skipped, and committed offsets survive the takeover.
func TestGroupOutlivesItsCoordinator(t *testing.T) {
	testenv.Long(t)
	const group, partitions, each = "readers", 6, 200
	c := troupetest.StartCluster(t, 3, troupetest.WithTopic("orders", partitions))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	earlier := franz(t, []string{c.Broker(0).KafkaAddr()}, kgo.ConsumerGroup("earlier"), kgo.ConsumeTopics("orders"), kgo.DefaultProduceTopic("orders"))
	if err := earlier.ProduceSync(ctx, kgo.StringRecord("the first group has its topic created")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	franzReads(t, earlier, 1)
	dead := c.Leader(string(groups.TopicName), groups.PartitionOf(group).Number)
	through := func(i int) []string { return []string{c.Broker((dead + 1 + i%2) % 3).KafkaAddr()} } // each advertises only itself

	producer := franz(t, through(0), kgo.DefaultProduceTopic("orders"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	write := func(from, to int) {
		t.Helper()
		for i := from; i < to; i++ {
			for p := range int32(partitions) {
				producer.Produce(ctx, &kgo.Record{Partition: p, Value: fmt.Appendf(nil, "%d/%d", p, i)}, nil)
			}
		}
		if err := producer.Flush(ctx); err != nil {
			t.Fatal(err)
		}
	}

	var mu sync.Mutex
	seen := map[string]int{}
	missing := func(upTo int) (n int) {
		mu.Lock()
		defer mu.Unlock()
		for i := range upTo {
			for p := range partitions {
				if seen[fmt.Sprintf("%d/%d", p, i)] == 0 {
					n++
				}
			}
		}
		return n
	}
	reading, stop := context.WithCancel(ctx)
	read := make(chan struct{}, 1) // signaled after each poll
	var all sync.WaitGroup
	for i := range 3 {
		consumer := franz(t, through(i), kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
			kgo.DisableAutoCommit(), kgo.FetchMaxWait(200*time.Millisecond), kgo.HeartbeatInterval(200*time.Millisecond))
		all.Go(func() {
			for reading.Err() == nil {
				fetched := consumer.PollFetches(reading)
				mu.Lock()
				fetched.EachRecord(func(r *kgo.Record) { seen[string(r.Value)]++ })
				mu.Unlock()
				select {
				case read <- struct{}{}:
				default:
				}
				_ = consumer.CommitRecords(reading, fetched.Records()...) // after a failed commit, the records are read again
			}
		})
	}
	wait := func(upTo int) {
		t.Helper()
		for missing(upTo) > 0 {
			select {
			case <-ctx.Done():
				t.Fatalf("%d records were not read", missing(upTo))
			case <-read:
			}
		}
	}
	write(0, each)
	wait(each)
	c.Kill(t, dead)
	write(each, 2*each)
	wait(2 * each)
	c.Start(t, dead)
	write(2*each, 3*each)
	wait(3 * each)
	stop()
	all.Wait()
}
