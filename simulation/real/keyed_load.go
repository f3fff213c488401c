package real

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"troupe/gateway/client"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

const (
	compactedTopic      = "torture-compacted"
	compactedPartitions = 3
	// Half of the writes go to the hot keys, so that every pass removes records. The other keys
	// survive many passes, and stay deleted for longer than deleteRetention.
	keysPerPartition, hotKeys = 512, 8
	// One write in tombstoneEvery is a tombstone.
	tombstoneEvery = 4
	// deleteRetention is shorter than many faults, so replicas miss tombstones that are then purged.
	deleteRetention = 2 * time.Second
	// maxKeyedRate is the max number of writes per second.
	maxKeyedRate = 200.0
	// maxScans limits the scans of each reader, because their tables are kept in memory.
	maxScans     = 10_000
	keyedReaders = 2
	// scanTimeout is when a reader gives up a scan.
	scanTimeout = 30 * time.Second
)

// compactedSettings make each partition run a pass about once per second.
var compactedSettings = map[string]string{
	"cleanup.policy":            "compact",
	"segment.ms":                "500",
	"max.compaction.lag.ms":     "1000",
	"min.cleanable.dirty.ratio": "0.01",
	"delete.retention.ms":       fmt.Sprint(deleteRetention.Milliseconds()),
}

// keyedLoad is the clients of the compacted topic: writers of values and tombstones, readers that
// build a table from a partition again and again, and a counter of compaction passes.
type keyedLoad struct {
	base    *workload // supplies the clients and the clock
	length  time.Duration
	history *keyedHistory
	passes  int // valid once reading has ended

	writing, reading     sync.WaitGroup
	stopWriting, stopAll context.CancelFunc
}

// firstKeyedClient numbers these clients apart from the workload's, for different random choices.
const firstKeyedClient = 100

// startKeyedLoad starts two writers with different codecs, so that a pass packs many small batches.
func startKeyedLoad(ctx context.Context, base *workload, length time.Duration) *keyedLoad {
	l := &keyedLoad{base: base, length: length, history: newKeyedHistory(base.chronicle.violate)}
	ctx, l.stopAll = context.WithCancel(ctx)
	writing, stopWriting := context.WithCancel(ctx)
	l.stopWriting = stopWriting
	compressed := []client.Codec{client.CodecGzip, client.CodecSnappy, client.CodecLZ4, client.CodecZstd}
	codecs := []client.Codec{client.CodecNone, compressed[base.seed%uint64(len(compressed))]}
	rate := min(maxKeyedRate, base.shape.rate/2) / float64(len(codecs))
	for n, codec := range codecs {
		l.writing.Go(func() { l.write(ctx, writing, firstKeyedClient+n, codec, rate) })
	}
	for n := range keyedReaders {
		l.reading.Go(func() { l.read(ctx, firstKeyedClient+len(codecs)+n) })
	}
	l.reading.Go(func() { l.countPasses(ctx, firstKeyedClient+len(codecs)+keyedReaders) })
	return l
}

// stop ends all clients and waits for them.
func (l *keyedLoad) stop() {
	l.stopAll()
	l.writing.Wait()
	l.reading.Wait()
}

// write sends rate records per second until writing is done, and then waits for their results.
func (l *keyedLoad) write(ctx, writing context.Context, n int, codec client.Codec, rate float64) {
	c, random := l.base.client(n, client.WithCompression(codec), client.WithDeliveryTimeout(2*time.Minute))
	defer c.Close()
	inFlight := make(chan struct{}, maxInFlight)
	for due := 0.0; writing.Err() == nil; sleep(writing, beat) {
		for due += rate * beat.Seconds(); due >= 1; due-- {
			select {
			case inFlight <- struct{}{}:
			case <-writing.Done():
				continue
			}
			w := l.history.begin(randomWrite(random))
			err := c.Produce(ctx, w.record(), func(r *client.Record, err error) {
				l.history.complete(w, outcomeOf(err), r.Offset)
				<-inFlight
			})
			if err != nil {
				l.history.complete(w, oracle.OutcomeFailed, client.NoOffset)
				<-inFlight
			}
		}
	}
	flushing, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	_ = c.Flush(flushing) // Close completes the remaining writes.
}

func randomWrite(random *rand.Rand) keyedWrite {
	keys := keysPerPartition
	if random.IntN(2) == 0 {
		keys = hotKeys
	}
	return keyedWrite{
		Partition: random.Int32N(compactedPartitions), Key: random.IntN(keys),
		Tombstone: random.IntN(tombstoneEvery) == 0, Filling: random.IntN(400),
	}
}

// read scans random partitions. Small fetches and one pause per scan let passes, purges and leader
// changes happen in the middle of a scan.
func (l *keyedLoad) read(ctx context.Context, n int) {
	c, random := l.base.client(n, client.WithFetchBytes(8<<10))
	defer c.Close()
	for ; ctx.Err() == nil; sleep(ctx, max(100*time.Millisecond, l.length/maxScans)) {
		pause := time.Duration(random.Int64N(int64(deleteRetention * 3 / 4)))
		_, _ = l.scan(ctx, c, random.Int32N(compactedPartitions), pause) // Faults make some scans fail.
	}
}

// scan reads a partition until it reaches the current high watermark, and adds the scan to the
// history. It pauses after the first records.
func (l *keyedLoad) scan(ctx context.Context, c *client.Client, partition int32, pause time.Duration) (*tableScan, error) {
	ctx, cancel := context.WithTimeout(ctx, scanTimeout)
	defer cancel()
	s := newTableScan(partition, l.base.chronicle.now())
	if err := c.Consume(ctx, compactedTopic, client.FromOffset(0), partition); err != nil {
		return nil, err
	}
	defer c.Forget(compactedTopic)
	for ctx.Err() == nil {
		for _, f := range c.Poll(ctx).Partitions {
			l.history.read(s, &f)
			switch {
			case f.Err != nil && !client.Retriable(f.Err):
				return nil, f.Err
			case len(f.Records) == 0:
			case f.HighWatermark != client.NoOffset && s.Next >= f.HighWatermark:
				s.Ended = l.base.chronicle.now()
				l.history.finish(s)
				return s, nil
			default:
				sleep(ctx, pause)
				pause = 0
			}
		}
	}
	return nil, fmt.Errorf("the scan of partition %d stopped at offset %d: %w", partition, s.Next, ctx.Err())
}

// countPasses counts how often a partition's compacted end rises. That is a lower bound of the
// passes, because it polls only one replica of each partition.
func (l *keyedLoad) countPasses(ctx context.Context, n int) {
	c, _ := l.base.client(n, client.WithRequestTimeout(2*time.Second))
	defer c.Close()
	var ends [compactedPartitions]id.Offset
	for ; ctx.Err() == nil; sleep(ctx, 250*time.Millisecond) {
		topic, err := c.DescribeTopic(ctx, compactedTopic)
		if err != nil {
			continue
		}
		for _, p := range topic.Partitions {
			if p.Compaction != nil && p.Compaction.End > ends[p.Partition] {
				ends[p.Partition] = p.Compaction.End
				l.passes++
			}
		}
	}
}
