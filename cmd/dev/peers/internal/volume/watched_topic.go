package volume

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/dev/peers/workload"
	"troupe/gateway/tools/task"
)

// watchedTopic is a topic with retention, whose clients keep a history of each partition.
type watchedTopic struct {
	workload.Topic
	burst int // records per pollInterval

	mu         sync.Mutex
	partitions []history
	violation  error // the first one
}

// newWatchedTopic returns a topic that is written at mbps, with the retention of limits.
func newWatchedTopic(name string, partitions, mbps int, limits history) *watchedTopic {
	t := &watchedTopic{burst: mbps * 1e6 / historyValueBytes / int(time.Second/pollInterval)}
	t.Topic = workload.Topic{Name: name, Partitions: partitions, Replicas: 1, Configs: map[string]string{
		"retention.ms":    fmt.Sprint(cmp.Or(limits.maxAge.Milliseconds(), -1)),
		"retention.bytes": fmt.Sprint(cmp.Or(limits.maxBytes, -1)),
	}}
	for range partitions {
		limits.records = map[int64]ackedRecord{}
		t.partitions = append(t.partitions, limits)
	}
	return t
}

// with calls do with a partition's history, and keeps its error as a violation.
func (t *watchedTopic) with(p int, do func(*history) error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := do(&t.partitions[p]); err != nil && t.violation == nil {
		t.violation = fmt.Errorf("partition %d of %s: %w", p, t.Name, err)
	}
}

// status returns the sum of the log starts, and the first violation.
func (t *watchedTopic) status() (deleted int64, violation error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, h := range t.partitions {
		deleted += h.start
	}
	return deleted, t.violation
}

func checksum(r *kgo.Record) uint32 {
	return crc32.Update(crc32.ChecksumIEEE(r.Key), crc32.IEEETable, r.Value)
}

// produce writes distinct records until ctx ends. It calls pending.Done for each result.
func (t *watchedTopic) produce(ctx context.Context, c *kgo.Client, pending *sync.WaitGroup) {
	value := make([]byte, historyValueBytes)
	_, _ = rand.Read(value) // never fails
	done := func(r *kgo.Record, err error) {
		defer pending.Done()
		if err == nil {
			acked := ackedRecord{checksum(r), r.Timestamp.Truncate(time.Millisecond)}
			t.with(int(r.Partition), func(h *history) error { return h.acknowledge(r.Offset, acked) })
		}
	}
	for n := 0; task.Sleep(ctx, pollInterval) == nil; {
		for end := n + t.burst; n < end; n++ {
			pending.Add(1)
			c.TryProduce(ctx, &kgo.Record{Topic: t.Name, Partition: int32(n % t.Partitions),
				Key: binary.AppendVarint(nil, int64(n)), Value: value}, done)
		}
	}
}

// observeStarts adds the current log starts to the history. Calls must not overlap.
func (t *watchedTopic) observeStarts(ctx context.Context, c *kgo.Client) ([]int64, error) {
	starts, err := logStarts.of(ctx, c, t.Topic)
	for p, start := range starts {
		t.with(p, func(h *history) error { return h.observeStart(start, time.Now()) })
	}
	return starts, err
}

// verify reads the topic while nothing writes to it, and returns how many acknowledged records it
// has found. Retention may overtake the consumer, so it also follows the log starts.
func (t *watchedTopic) verify(ctx context.Context, seeds []string) (found int, err error) {
	c, err := connect(seeds, kgo.ConsumeTopics(t.Name), kgo.FetchMaxWait(5*pollInterval))
	if err != nil {
		return 0, err
	}
	defer c.Close()
	ends, err := logEnds.of(ctx, c, t.Topic)
	if err != nil {
		return 0, err
	}
	read := make([]map[int64]uint32, t.Partitions)
	for p := range read {
		read[p] = map[int64]uint32{}
	}
	var fetchErr error
	for complete := false; !complete; {
		starts, err := t.observeStarts(ctx, c)
		if err != nil {
			return 0, fmt.Errorf("read %s up to the offsets %v: %w", t.Name, ends, errors.Join(err, fetchErr))
		}
		complete = true
		for p, end := range ends {
			_, last := read[p][end-1]
			complete = complete && (last || starts[p] >= end)
		}
		polling, cancel := context.WithTimeout(ctx, pollInterval)
		fetches := c.PollFetches(polling)
		cancel()
		if err := fetches.Err(); err != nil && !errors.Is(err, context.DeadlineExceeded) {
			fetchErr = err
		}
		for r := range fetches.RecordsAll() {
			read[r.Partition][r.Offset] = checksum(r)
		}
	}
	for p, end := range ends {
		t.with(p, func(h *history) error {
			found += len(h.records)
			return h.check(end, read[p])
		})
	}
	_, err = t.status()
	return found, err
}
