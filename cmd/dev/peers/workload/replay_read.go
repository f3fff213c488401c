package workload

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The limits of a fetch are the defaults of Kafka's Java consumer.
const (
	fetchVersion        = 12
	fetchBytes          = 50 << 20
	partitionFetchBytes = 1 << 20
)

// replayReader is the load of replayed reads. It has one connection to each leader, with one fetch
// in flight, and looks only at the headers of batches.
type replayReader struct {
	target
	encoded []byte // every batch of the data set
	end     int64  // of every partition
}

func openReplayReader(ctx context.Context, t target) (Load, error) {
	w, err := openReplayWriter(ctx, t)
	if err != nil {
		return nil, err
	}
	batches := max(t.records/t.Partitions/t.batch, 1)
	if err := w.fill(ctx, batches); err != nil {
		return nil, err
	}
	return &replayReader{target: t, encoded: w.encoded, end: int64(batches * t.batch)}, w.Verify(ctx)
}

// Run reads the whole data set as often as it takes to fill d.
func (r *replayReader) Run(ctx context.Context, d time.Duration) (Result, error) {
	return r.read(ctx, d, false)
}

// Verify reads the data set once more and compares every byte.
func (r *replayReader) Verify(ctx context.Context) error {
	_, err := r.read(ctx, time.Nanosecond, true)
	return err
}

func (r *replayReader) Close() {}

func (r *replayReader) read(ctx context.Context, d time.Duration, compare bool) (total Result, err error) {
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	all, err := r.dialLeaders(ctx, 1)
	if err != nil {
		return Result{}, err
	}
	for began := time.Now(); total.Elapsed < d; total.Elapsed = time.Since(began) {
		if err := eachConnection(all, func(c *connection) error { return r.pass(c, compare) }); err != nil {
			return Result{}, fmt.Errorf("fetch from %s: %w", r.topic, err)
		}
		total.Records += r.end * int64(r.Partitions)
	}
	return total, nil
}

// pass reads a connection's partitions from the start to the end.
func (r *replayReader) pass(c *connection, compare bool) error {
	walk := func(batches []byte, next int64) (int64, error) { return r.walk(batches, next, compare) }
	return c.fetchAll(r.topic, slices.Repeat([]int64{r.end}, r.Partitions), walk)
}

// walker checks a partition's batches from offset next on, and returns the offset after the last.
type walker func(batches []byte, next int64) (int64, error)

// fetchAll reads the connection's partitions from offset 0 until they have reached their ends.
func (c *connection) fetchAll(name string, ends []int64, walk walker) error {
	next := make([]int64, len(ends))
	request, response := kmsg.NewPtrFetchRequest(), &kmsg.FetchResponse{Version: fetchVersion}
	request.Version, request.MaxBytes, request.MinBytes, request.MaxWaitMillis = fetchVersion, fetchBytes, 1, 500
	request.Topics = []kmsg.FetchRequestTopic{{Topic: name}}
	for topic := &request.Topics[0]; ; {
		topic.Partitions = topic.Partitions[:0]
		for _, number := range c.partitions {
			if next[number] < ends[number] {
				p := kmsg.NewFetchRequestTopicPartition()
				p.Partition, p.FetchOffset, p.PartitionMaxBytes = number, next[number], partitionFetchBytes
				topic.Partitions = append(topic.Partitions, p)
			}
		}
		if len(topic.Partitions) == 0 {
			return nil
		}
		if _, err := c.Write(encode(request)); err != nil {
			return err
		}
		if err := c.receive(response); err != nil {
			return err
		}
		if err := advance(next, response, walk); err != nil {
			return err
		}
	}
}

// advance moves the offsets in next past the batches of a response.
func advance(next []int64, response *kmsg.FetchResponse, walk walker) error {
	err := kerr.ErrorForCode(response.ErrorCode)
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			failure := kerr.ErrorForCode(p.ErrorCode)
			if failure == nil {
				next[p.Partition], failure = walk(p.RecordBatches, next[p.Partition])
			}
			if failure != nil {
				err = errors.Join(err, fmt.Errorf("partition %d: %w", p.Partition, failure))
			}
		}
	}
	return err
}

// walk checks the offset, length and record count of each batch, and its content if compare is
// set. It returns the offset after the last batch. Kafka may end with a partial batch.
func (r *replayReader) walk(batches []byte, next int64, compare bool) (int64, error) {
	for be := binary.BigEndian; len(batches) >= batchHeader; {
		size := batchPrefix + int(be.Uint32(batches[batchLengthAt:]))
		if int64(be.Uint64(batches)) != next || size != len(r.encoded) || int(be.Uint32(batches[batchCountAt:])) != r.batch {
			return 0, fmt.Errorf("wrong batch header for offset %d", next)
		}
		if size > len(batches) {
			break
		}
		if compare && !bytes.Equal(batches[batchCRCAt:size], r.encoded[batchCRCAt:]) {
			return 0, fmt.Errorf("wrong batch for offset %d", next)
		}
		batches, next = batches[size:], next+int64(r.batch)
	}
	return next, nil
}
