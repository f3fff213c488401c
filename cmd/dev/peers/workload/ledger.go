package workload

import (
	"context"
	"fmt"
	"hash/crc32"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Ledger remembers acknowledged records, to find them again after a crash. The zero value is empty.
type Ledger struct {
	mu        sync.Mutex
	checksums map[position]uint32
}

type position struct {
	partition int32
	offset    int64
}

func checksum(r *kgo.Record) uint32 {
	return crc32.Update(crc32.Checksum(r.Key, castagnoli), castagnoli, r.Value)
}

func (l *Ledger) add(r *kgo.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.checksums == nil {
		l.checksums = map[position]uint32{}
	}
	l.checksums[position{r.Partition, r.Offset}] = checksum(r)
}

// Verify reads the whole topic, and returns the number of acknowledged records. It fails unless there
// are some, and each is at its offset with its content.
func (l *Ledger) Verify(ctx context.Context, seeds []string, topic Topic) (found int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := &target{Workload: Workload{Partitions: topic.Partitions}, seeds: seeds, topic: topic.Name}
	_, unread, err := t.ends(ctx)
	if err != nil {
		return 0, err
	}
	c, err := t.consumer(make([]int64, t.Partitions))
	if err != nil {
		return 0, err
	}
	defer c.Close()
	for unread > 0 {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return found, fmt.Errorf("fetch with %d records left: %w", unread, err)
		}
		for r := range fetches.RecordsAll() {
			unread--
			if want, ok := l.checksums[position{r.Partition, r.Offset}]; ok && want == checksum(r) {
				found++
			}
		}
	}
	if found == 0 || found != len(l.checksums) {
		return found, fmt.Errorf("%s has %d of %d acknowledged records", topic.Name, found, len(l.checksums))
	}
	return found, nil
}

// Touch writes one record to every partition at once, and retries quickly until all are acknowledged.
func (t Topic) Touch(ctx context.Context, seeds []string) error {
	c, err := (&target{seeds: seeds}).client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }))
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, c.Close)() // an idempotent send in flight ignores its context
	records := make([]*kgo.Record, t.Partitions)
	for p := range records {
		records[p] = &kgo.Record{Topic: t.Name, Partition: int32(p)}
	}
	return c.ProduceSync(ctx, records...).FirstErr()
}
