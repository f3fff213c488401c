package experiment

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"troupe/cmd/troupe/bench"
	"troupe/cmd/troupe/local"
	"troupe/gateway/client"
	"troupe/gateway/tools/task"
)

// Compaction holds the parameters of `troupe bench compact`.
type Compaction struct {
	In       string         // parent of the temporary directories
	Small    bench.KeyedLog // many one-record batches over few keys
	Large    bench.KeyedLog
	Rate     float64       // records per second of the producer that runs beside the pass
	Baseline time.Duration // how long that producer is measured before and after the pass
	Rest     time.Duration // a replica is at rest when its size has not changed for this long
	Progress func(format string, values ...any)
}

// AtRest describes a compacted partition after its last pass.
type AtRest struct {
	Log bench.KeyedLog `json:"log"`
	// Size on disk and time to read the partition, on the replica that received the records.
	Bytes   int64          `json:"bytes"`
	Restore bench.Restored `json:"restore"`
	// The same for the replicas that were added afterwards; the size is that of the larger one.
	NewReplicaBytes   int64          `json:"new_replica_bytes"`
	NewReplicaRestore bench.Restored `json:"new_replica_restore"`
	CatchUpSeconds    float64        `json:"catch_up_seconds"`
}

// MeasureAtRest writes the small log to a compacted topic with one replica, and then adds two.
func (c *Compaction) MeasureAtRest(ctx context.Context) (r AtRest, err error) {
	b, err := startCluster(ctx, c.In, 3, 1)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, b.Remove()) }()
	admin, err := client.New(client.WithBroker(b.cluster.Gateways()...))
	if err != nil {
		return r, err
	}
	defer admin.Close()
	r.Log = c.Small
	// A short segment.ms only avoids the five minutes for which new records are not compacted.
	settings := map[string]string{"replicas": "1", "cleanup.policy": "compact", "segment.ms": "1000"}
	if _, err := admin.CreateTopic(ctx, bench.KeyedTopic, 1, settings); err != nil {
		return r, err
	}
	first, topic, err := b.awaitKeyedLeader(ctx, nil, false)
	if err != nil {
		return r, err
	}
	c.Progress("writing %d one-record batches", c.Small.Records)
	if err := c.Small.Write(ctx, first.Kafka); err != nil {
		return r, err
	}
	if r.Bytes, err = c.replicaBytes(ctx, first, topic); err != nil {
		return r, err
	}
	if r.Restore, err = c.Small.Restore(ctx, first.Kafka); err != nil {
		return r, err
	}
	c.Progress("adding two replicas")
	began := time.Now()
	if _, err := admin.AlterTopic(ctx, bench.KeyedTopic, map[string]string{"replicas": "3"}, nil); err != nil {
		return r, err
	}
	if _, topic, err = b.awaitKeyedLeader(ctx, nil, true); err != nil {
		return r, err
	}
	r.CatchUpSeconds = time.Since(began).Seconds()
	first.Process.Kill()
	for _, other := range b.cluster.Brokers {
		if other != first {
			bytes, err := c.replicaBytes(ctx, other, topic)
			if err != nil {
				return r, err
			}
			r.NewReplicaBytes = max(r.NewReplicaBytes, bytes)
		}
	}
	second, _, err := b.awaitKeyedLeader(ctx, first, false)
	if err != nil {
		return r, err
	}
	r.NewReplicaRestore, err = c.Small.Restore(ctx, second.Kafka)
	return r, err
}

// awaitKeyedLeader waits until a broker other than except leads the partition and, if replicated is
// set, until the partition has three replicas in sync.
func (b *Broker) awaitKeyedLeader(ctx context.Context, except *local.Broker, replicated bool) (
	leader *local.Broker, topic *client.DescribeTopicResponse, err error) {
	err = b.cluster.Await(ctx, func(admin *client.Client) (bool, error) {
		if topic, err = admin.DescribeTopic(ctx, bench.KeyedTopic); err != nil {
			return false, err
		}
		p := &topic.Partitions[0]
		leader = b.cluster.ByNode(p.Leader.String())
		return p.Ready && leader != nil && leader != except && (!replicated || local.FullyReplicated(topic)), nil
	})
	return leader, topic, err
}

// replicaBytes returns the size of the files of a broker's replica, once it is at rest.
func (c *Compaction) replicaBytes(ctx context.Context, b *local.Broker, topic *client.DescribeTopicResponse) (int64, error) {
	for _, member := range topic.Partitions[0].Members {
		if member.Node.String() == b.Node {
			name := fmt.Sprintf("%v-p0-r%d", topic.TopicID, member.Replica)
			return bench.BytesAtRest(ctx, filepath.Join(b.Data, "replicas", name), c.Rest)
		}
	}
	return 0, fmt.Errorf("broker %s has no replica of topic %s", b.Node, topic.Topic)
}

// Pass describes the compaction of the large log.
type Pass struct {
	Log bench.KeyedLog `json:"log"`
	bench.Compaction
	BytesBefore int64          `json:"bytes_before"`
	BytesAfter  int64          `json:"bytes_after"`
	Restore     bench.Restored `json:"restore"`
	// Produce latency on the same partition, if a producer ran.
	Before *bench.Latency `json:"latency_before,omitempty"`
	During *bench.Latency `json:"latency_during,omitempty"`
	After  *bench.Latency `json:"latency_after,omitempty"`
}

// Slowdown returns the producer's p99 latency during the pass, relative to the lower of the two
// baselines. A disturbed baseline therefore cannot make the pass look cheap.
func (p Pass) Slowdown() float64 {
	return p.During.P99 / max(min(p.Before.P99, p.After.P99), 0.001)
}

// trimRest is how long a broker's files must keep their size to show that the log has been trimmed.
const trimRest = time.Second

// MeasurePass writes the large log to one broker and compacts it, with or without a producer.
func (c *Compaction) MeasurePass(ctx context.Context, producer bool) (r Pass, err error) {
	b, err := StartBroker(ctx, c.In, 1)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, b.Remove()) }()
	r.Log = c.Large
	c.Progress("writing %d records to %s", c.Large.Records, b.Temporary)
	if err := b.createTopic(ctx); err != nil {
		return r, err
	}
	if err := c.Large.Write(ctx, b.Kafka); err != nil {
		return r, err
	}
	if err := c.Large.WriteMarkers(ctx, b.Kafka); err != nil {
		return r, err
	}
	// Without a restart, the pass would reuse memory that is left over from the load.
	if err := b.Drain(); err != nil {
		return r, err
	}
	if err := b.Start(ctx); err != nil {
		return r, err
	}
	if _, _, err := b.awaitKeyedLeader(ctx, nil, false); err != nil {
		return r, err
	}
	if r.BytesBefore, err = bench.BytesAtRest(ctx, b.Data, 0); err != nil {
		return r, err
	}
	compact := func(ctx context.Context) (err error) {
		c.Progress("compacting")
		if r.Compaction, err = c.Large.TimeCompaction(ctx, b.Kafka, b.PID()); err != nil {
			return err
		}
		r.BytesAfter, err = b.awaitTrim(ctx)
		return err
	}
	if producer {
		err = c.beside(ctx, b, &r, compact)
	} else {
		err = compact(ctx)
	}
	if err != nil {
		return r, err
	}
	if r.Restore, err = c.Large.Restore(ctx, b.Kafka); err == nil && r.Restore.Records != c.Large.Keys {
		err = fmt.Errorf("%d records remain after compaction, expected %d", r.Restore.Records, c.Large.Keys)
	}
	return r, err
}

// awaitTrim waits until the broker's files have stopped shrinking, and returns their size. A
// producer may be adding to them.
func (b *Broker) awaitTrim(ctx context.Context) (int64, error) {
	for last := int64(-1); ; {
		size, err := bench.BytesAtRest(ctx, b.Data, 0)
		if err != nil || last >= 0 && size >= last {
			return size, err
		}
		last = size
		if err := task.Sleep(ctx, trimRest); err != nil {
			return 0, err
		}
	}
}

// beside measures produce latency on the partition before, while and after compact runs.
func (c *Compaction) beside(ctx context.Context, b *Broker, r *Pass, compact func(context.Context) error) error {
	load := bench.DefaultLoad()
	load.Broker, load.Topic, load.Keep, load.Keys = b.Gateway, bench.KeyedTopic, true, 1000
	load.Rate, load.Duration, load.Warmup = c.Rate, c.Baseline, c.Baseline/10
	// The disk stays busy for a while after the bulk load and after the pass.
	baseline := load
	baseline.Warmup = c.Baseline
	before, err := bench.Produce(ctx, baseline)
	if err != nil {
		return err
	}
	during, err := bench.Beside(ctx, load, compact)
	if err != nil {
		return err
	}
	after, err := bench.Produce(ctx, baseline)
	if err != nil {
		return err
	}
	r.Before, r.During, r.After = before.Produce, during.Produce, after.Produce
	return errors.Join(allWritten(before), allWritten(during), allWritten(after))
}
