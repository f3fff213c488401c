package volume

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/dev/peers/workload"
	"troupe/gateway/tools/task"
)

// pollInterval is the resolution of the times that clients measure by retrying.
const pollInterval = 10 * time.Millisecond

// connect returns a client that retries quickly, and writes to the partition that a record names.
func connect(seeds []string, options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options, kgo.SeedBrokers(seeds...), kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(pollInterval), kgo.RetryBackoffFn(func(int) time.Duration { return pollInterval }),
		kgo.UnknownTopicRetries(-1), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()))...)
}

// lister is logStarts or logEnds.
type lister func(*kadm.Client, context.Context, ...string) (kadm.ListedOffsets, error)

var logStarts, logEnds lister = (*kadm.Client).ListStartOffsets, (*kadm.Client).ListEndOffsets

// of returns the offset of each partition. It retries until all of them respond.
func (list lister) of(ctx context.Context, c *kgo.Client, topic workload.Topic) ([]int64, error) {
	for {
		listed, err := list(kadm.NewClient(c), ctx, topic.Name)
		if err = errors.Join(err, listed.Error()); err == nil && len(listed[topic.Name]) == topic.Partitions {
			offsets := make([]int64, topic.Partitions)
			listed.Each(func(o kadm.ListedOffset) { offsets[o.Partition] = o.Offset })
			return offsets, nil
		}
		if task.Sleep(ctx, pollInterval) != nil {
			return nil, fmt.Errorf("list the offsets of %s: %w", topic.Name, errors.Join(ctx.Err(), err))
		}
	}
}

// total returns the sum of an offset over the partitions of the row's topic.
func (r *volumeRun) total(ctx context.Context, list lister) (sum int64, err error) {
	c, err := connect(r.cluster.Seeds)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	offsets, err := list.of(ctx, c, r.topic)
	for _, offset := range offsets {
		sum += offset
	}
	return sum, err
}
