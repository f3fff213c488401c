package experiment

import (
	"context"
	"errors"
	"fmt"
	"os"

	"troupe/cmd/troupe/bench"
	"troupe/cmd/troupe/local"
	"troupe/gateway/client"
	"troupe/gateway/tools/display"
)

// Broker is a broker process on a temporary directory, with a topic to measure.
type Broker struct {
	*local.Broker
	Temporary  string // the directory of all its data
	Partitions int32  // of the topic
	Written    int64  // records acknowledged
	cluster    *local.Cluster
	lost       bool // an acknowledged record is missing: Remove leaves the data for a report
}

// RecordBytes is the size of the records that Fill writes.
const RecordBytes = 1000

// Topic is the name of the measured topic.
const Topic = "bench"

// StartBroker starts a broker in a new temporary directory under in. The first write creates the
// topic. The caller must call Remove.
func StartBroker(ctx context.Context, in string, partitions int32) (*Broker, error) {
	return startCluster(ctx, in, 1, partitions)
}

// startCluster starts several brokers and returns the first.
func startCluster(ctx context.Context, in string, brokers int, partitions int32) (b *Broker, err error) {
	temporary, err := os.MkdirTemp(in, "troupe-bench-")
	if err != nil {
		setting := "--in"
		if in == "" {
			setting = "TMPDIR"
		}
		return nil, fmt.Errorf("%w; choose another directory with %s", err, setting)
	}
	b = &Broker{Temporary: temporary, Partitions: partitions}
	if b.cluster, err = local.NewCluster(temporary, brokers, 0); err == nil {
		b.Broker = b.cluster.Brokers[0]
		err = b.cluster.Start(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, b.Remove())
	}
	return b, nil
}

// Remove kills the brokers and deletes their data, unless a record was lost.
func (b *Broker) Remove() error {
	if b.cluster != nil {
		b.cluster.Kill()
	}
	if b.lost {
		return nil
	}
	return os.RemoveAll(b.Temporary)
}

// Fill produces the given number of bytes to the topic.
func (b *Broker) Fill(ctx context.Context, bytes int64) error {
	load := b.load()
	load.Records = bytes / RecordBytes
	return b.write(ctx, load)
}

// load returns a load that produces as fast as possible and keeps the topic.
func (b *Broker) load() bench.Load {
	load := bench.DefaultLoad()
	load.Broker, load.Topic, load.Partitions, load.Keep = b.Gateway, Topic, b.Partitions, true
	load.RecordBytes, load.Warmup = RecordBytes, 0
	return load
}

func (b *Broker) write(ctx context.Context, load bench.Load) error {
	result, err := bench.Produce(ctx, load)
	if err != nil {
		return err
	}
	b.Written += result.Records
	return allWritten(result)
}

// allWritten returns an error if a record of a measurement could not be written.
func allWritten(result *bench.Result) error {
	if result.Errors > 0 {
		return fmt.Errorf("%s could not be produced; first error: %s",
			display.Plural(result.Errors, "record"), result.FirstError)
	}
	return nil
}

// awaitRecords waits until every partition accepts writes, and returns an error if an acknowledged
// record is missing. Records that were in flight when the broker died may also be present, and
// count as written from then on.
func (b *Broker) awaitRecords(ctx context.Context) error {
	var found int64
	err := b.cluster.Await(ctx, func(broker *client.Client) (bool, error) {
		topic, err := broker.DescribeTopic(ctx, Topic)
		if err != nil {
			return false, err
		}
		found = 0
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			if !p.Ready || p.Role != "leader" {
				return false, nil
			}
			found += int64(p.HighWatermark - p.LogStart)
		}
		return true, nil
	})
	if err != nil {
		return err
	}
	if found < b.Written {
		b.lost = true
		return fmt.Errorf("data loss: only %d of %d acknowledged records were found; keep %s and report this as a bug",
			found, b.Written, b.Temporary)
	}
	b.Written = found
	return nil
}
