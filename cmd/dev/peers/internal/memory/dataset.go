package memory

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/tools/task"
)

// A dataset is a topic with the records and queues that a load needs. The zero value needs nothing.
type dataset struct {
	topic      string
	partitions int
	large      bool // the topic accepts maxBatchBytes
	records    int  // in each partition
	value      func() []byte
	queues     int
	delay      time.Duration // if set, the queues are scheduled, and the records are due after it
	refill     bool          // the load may use up the records, so they are written again after the restart
}

var (
	smallWrites = dataset{topic: "small-writes", partitions: 8}
	largeWrites = dataset{topic: "large-writes", partitions: 8, large: true}

	oneLarge  = dataset{topic: "one-large", partitions: 1, large: true, records: 1, value: randomValue}
	manyLarge = dataset{topic: "many-large", partitions: 30, large: true, records: 1, value: randomValue}
	zeros     = dataset{topic: "zeros", partitions: 1, large: true, records: 1, value: zeroValue}

	nativeJobs    = dataset{topic: "native-jobs", partitions: 8, records: 25, value: largeJob, queues: 16, refill: true}
	httpJobs      = dataset{topic: "http-jobs", partitions: 8, records: 25, value: largeJob, queues: 16, refill: true}
	scheduledJobs = dataset{topic: "later", partitions: 64, records: 3000, value: smallJob, queues: 100, delay: 10 * time.Second}
)

// partition returns the partition of client n.
func (d dataset) partition(n int) int32 { return int32(n % d.partitions) }

// queue returns the queue of client n.
func (d dataset) queue(n int) string { return fmt.Sprintf("%s-%d", d.topic, n%d.queues) }

// prepare creates and fills the topic, unless the broker has it already.
func (d dataset) prepare(ctx context.Context, b *broker) error {
	exists := b.topics[d.topic]
	if d.topic == "" || exists && !d.refill {
		return nil
	}
	c, err := b.dialNative()
	if err != nil {
		return err
	}
	defer c.Close()
	if !exists {
		if err := d.create(ctx, c); err != nil {
			return err
		}
		b.topics[d.topic] = true
	}
	return d.fill(ctx, c)
}

func (d dataset) create(ctx context.Context, c *client.Client) error {
	topicSettings, queueSettings := map[string]string{}, map[string]string{}
	if d.large {
		topicSettings["max.message.bytes"] = strconv.Itoa(maxBatchBytes)
	}
	if d.delay > 0 {
		queueSettings["share.schedule"] = "timestamp"
	}
	if _, err := c.CreateTopic(ctx, d.topic, int32(d.partitions), topicSettings); err != nil {
		return err
	}
	return task.Range(ctx, d.queues, 6, func(ctx context.Context, n int) error {
		_, err := c.CreateQueue(ctx, d.queue(n), []string{d.topic}, queueSettings)
		return err
	})
}

// fill writes one partition at a time, so that it adds little to the peak that the load is judged by.
func (d dataset) fill(ctx context.Context, c *client.Client) error {
	due := time.Now().Add(d.delay)
	for n := 0; n < d.partitions && d.records > 0; n++ {
		if err := c.ProduceSync(ctx, d.newRecords(n, d.records, d.value(), due)...); err != nil {
			return err
		}
	}
	return nil
}

// newRecords returns count records for the partition of client n.
func (d dataset) newRecords(n, count int, value []byte, at time.Time) []*client.Record {
	records := make([]*client.Record, count)
	for i := range records {
		records[i] = (&client.Record{Topic: d.topic, Value: value, Timestamp: at}).ToPartition(d.partition(n))
	}
	return records
}
