package troupetest_test

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// shareConsumer returns a member of the share group "workers", which reads the topic "jobs".
func shareConsumer(t *testing.T, seeds []string, with ...kgo.Opt) *kgo.Client {
	return franz(t, seeds, append(quickRetries(), append(with, kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"))...)...)
}

// produceJobs writes records with the values 0 to n-1, cycling through the given number of keys.
func produceJobs(t *testing.T, seeds []string, n, keys int) {
	t.Helper()
	var jobs []*kgo.Record
	for i := range n {
		jobs = append(jobs, &kgo.Record{Topic: "jobs", Key: fmt.Append(nil, i%keys), Value: fmt.Append(nil, i)})
	}
	if err := franz(t, seeds, kgo.ProducerLinger(5*time.Millisecond)).ProduceSync(t.Context(), jobs...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// TestKafkaShareGroupWithKeyOrder has an unchanged Kafka client use Troupe's extensions. Each response
// locks only some records of a batch.
func TestKafkaShareGroupWithKeyOrder(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	if _, err := b.Client(t).CreateQueue(t.Context(), "workers", []string{"jobs"}, map[string]string{
		"share.auto.offset.reset": "earliest", "share.order": "key", "share.retry.backoff.ms": "1",
		"share.delivery.count.limit": "2", "errors.deadletterqueue.topic.name": "dead",
	}); err != nil {
		t.Fatal(err)
	}
	seeds := []string{b.KafkaAddr()}
	produceJobs(t, seeds, 12, 3)
	c := shareConsumer(t, seeds, kgo.FetchMaxWait(10*time.Millisecond))
	got := map[string]string{}
	for deliveries := 0; deliveries < 13; {
		held := map[string]bool{}
		for _, r := range franzReads(t, c, 1) {
			key := string(r.Key)
			deliveries++
			if held[key] {
				t.Fatalf("two records of key %s are locked at once", key)
			}
			held[key], got[key] = true, got[key]+fmt.Sprintf(" %s#%d", r.Value, r.DeliveryCount())
			if r.Offset == 4 {
				r.Ack(kgo.AckRelease)
			} else {
				r.Ack(kgo.AckAccept)
			}
		}
		if err := c.FlushAcks(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	want := map[string]string{"0": " 0#1 3#1 6#1 9#1", "1": " 1#1 4#1 4#2 7#1 10#1", "2": " 2#1 5#1 8#1 11#1"}
	if !maps.Equal(got, want) {
		t.Errorf("got deliveries %q, want %q", got, want)
	}
	if letters := franzReads(t, franz(t, seeds, append(quickRetries(), kgo.ConsumeTopics("dead"))...), 1); string(letters[0].Value) != "4" {
		t.Errorf("got dead letter %q, want 4", letters[0].Value)
	}
}

// TestKafkaShareGroupSurvivesLeaderCrash kills a leader while members hold records. Locks last an hour,
// so the records return only if the members' new sessions release them.
func TestKafkaShareGroupSurvivesLeaderCrash(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const jobs = 300
	cluster := troupetest.StartCluster(t, 3, troupetest.WithAdvertisedBrokers(), troupetest.WithTopic("jobs", 3))
	if _, err := cluster.Client(t).CreateQueue(t.Context(), "workers", []string{"jobs"}, map[string]string{
		"share.auto.offset.reset": "earliest", "share.record.lock.duration.ms": "3600000", "share.delivery.count.limit": "100",
	}); err != nil {
		t.Fatal(err)
	}
	seeds := []string{cluster.Broker(0).KafkaAddr(), cluster.Broker(1).KafkaAddr(), cluster.Broker(2).KafkaAddr()}
	produceJobs(t, seeds, jobs, jobs)

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var (
		mu        sync.Mutex
		counts    = map[string]int32{} // the latest delivery count
		confirmed = map[string]bool{}
		running   sync.WaitGroup
		holding   = make(chan int32, 1) // the partition of the first record
		killed    = make(chan struct{})
	)
	for range 2 {
		failed := false
		c := shareConsumer(t, seeds, kgo.ShareMaxRecords(20), kgo.ShareMaxRecordsStrict(), kgo.FetchMaxWait(10*time.Millisecond),
			kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
				mu.Lock()
				defer mu.Unlock()
				failed = failed || !results.Ok()
			}))
		running.Go(func() {
			for ctx.Err() == nil {
				records := c.PollFetches(ctx).Records()
				mu.Lock()
				failed = false
				for _, r := range records {
					if job := string(r.Value); confirmed[job] || r.DeliveryCount() == counts[job] {
						t.Errorf("job %s: delivery %d came twice, or after a confirmed accept", job, r.DeliveryCount())
					}
					counts[string(r.Value)] = r.DeliveryCount()
					if len(counts) == 1 && r.DeliveryCount() == 1 {
						holding <- r.Partition
					}
				}
				mu.Unlock()
				select {
				case <-killed:
				case <-ctx.Done():
				}
				c.MarkAcks(kgo.AckAccept)
				err := c.FlushAcks(ctx)
				mu.Lock()
				for _, r := range records {
					confirmed[string(r.Value)] = confirmed[string(r.Value)] || err == nil && !failed
				}
				mu.Unlock()
			}
		})
	}
	defer running.Wait()
	defer cancel()
	select {
	case p := <-holding:
		cluster.Kill(t, cluster.Leader("jobs", p))
		close(killed)
	case <-ctx.Done():
	}
	for admin, lag := cluster.Client(t), int64(-1); lag != 0; {
		if ctx.Err() != nil {
			t.Fatalf("the lag is still %d", lag)
		}
		lag = queueLag(ctx, admin)
	}
	mu.Lock()
	defer mu.Unlock()
	if len(counts) != jobs {
		t.Errorf("%d of %d jobs were delivered", len(counts), jobs)
	}
}

// queueLag returns the number of unfinished records of the queue "workers", or -1 if it is unknown.
func queueLag(ctx context.Context, c *client.Client) (lag int64) {
	resp, err := c.DescribeQueue(ctx, "workers")
	if err != nil {
		return -1
	}
	for _, p := range resp.Partitions {
		if p.Err != nil {
			return -1
		}
		lag += p.Waiting + p.Locked + p.Delayed + p.Dead
	}
	return lag
}
