package real

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// sequenceBuffer limits the bytes that a sequence has not had acknowledged.
const sequenceBuffer = 8 << 20

// sequence writes numbered records to a topic's partitions in turn, with franz-go. As with keys, the
// slowest partition sets the rate.
type sequence struct {
	*benchCluster
	topic      string
	partitions int
	producer   *kgo.Client
	padding    []byte // the value of every record

	recordsMu sync.Mutex
	records   timings // by number
	failure   error   // of any record
}

func (c *benchCluster) newSequence(topic string, partitions int32, recordBytes int) *sequence {
	producer, err := kgo.NewClient(kgo.SeedBrokers(c.kafkaListeners()...), kgo.MaxBufferedBytes(sequenceBuffer),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	c.must(err)
	c.t.Cleanup(producer.Close)
	padding := make([]byte, recordBytes)
	rand.Read(padding)
	return &sequence{benchCluster: c, topic: topic, partitions: int(partitions), producer: producer, padding: padding}
}

// send produces the next record. It blocks while the buffer is full.
func (s *sequence) send(due time.Duration) {
	s.recordsMu.Lock()
	n := len(s.records)
	s.records = append(s.records, timing{due, never})
	s.recordsMu.Unlock()
	defer time.AfterFunc(settleTimeout, s.producer.Close).Stop()
	s.producer.Produce(s.ctx, &kgo.Record{
		Topic: s.topic, Partition: int32(n % s.partitions), Key: binary.BigEndian.AppendUint64(nil, uint64(n)), Value: s.padding,
	}, func(_ *kgo.Record, err error) {
		s.recordsMu.Lock()
		defer s.recordsMu.Unlock()
		if s.records[n].took = s.chronicle.now() - due; err != nil {
			s.failure = err
		}
	})
}

// flush waits until all records are acknowledged.
func (s *sequence) flush() {
	ctx, cancel := context.WithTimeout(s.ctx, settleTimeout)
	defer cancel()
	s.must(s.producer.Flush(ctx))
	s.recordsMu.Lock()
	defer s.recordsMu.Unlock()
	s.must(s.failure)
}

// fill writes a number of bytes as fast as possible.
func (s *sequence) fill(bytes int64) {
	for range bytes / int64(len(s.padding)) {
		s.send(s.chronicle.now())
	}
	s.flush()
}

// start sends a record at every interval, or as fast as possible if that is 0. stop also flushes.
func (s *sequence) start(every time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(s.ctx)
	s.working.Go(func() {
		for due := s.chronicle.now(); ctx.Err() == nil; due += every {
			if wait := due - s.chronicle.now(); wait > 0 {
				sleep(ctx, wait)
			}
			s.send(due)
		}
	})
	return func() {
		cancel()
		s.working.Wait()
		s.flush()
	}
}

// maxRate returns how many bytes per second the topic acknowledges at most.
func (s *sequence) maxRate() float64 {
	stop := s.start(0)
	sleep(s.ctx, rampUp)
	start := s.usage(s.brokers)
	sleep(s.ctx, steadyTime)
	end := s.usage(s.brokers)
	stop()
	bytes := 0
	for _, r := range s.records {
		if acknowledged := r.sent + r.took; acknowledged >= start.at && acknowledged < end.at {
			bytes += len(s.padding)
		}
	}
	if bytes == 0 {
		s.t.Fatalf("no record was acknowledged in %v", steadyTime)
	}
	rate := float64(bytes) / (end.at - start.at).Seconds()
	s.t.Logf("%d brokers take %.1f MB/s: %v", len(s.brokers), rate/1e6, end.since(start))
	return rate
}

// checkLatency compares p99 from start to end with that from earlier to start.
func (s *sequence) checkLatency(earlier, start, end time.Duration) {
	all := s.records
	before, during := all.percentile(99, earlier, start), all.percentile(99, start, end)
	s.t.Logf("p99 %v before, %v meanwhile: %.1f times; p50 %v and %v", before, during, float64(during)/float64(before),
		all.percentile(50, earlier, start), all.percentile(50, start, end))
	var worst []int64
	for at := start; at < all[len(all)-1].sent; at += time.Second {
		worst = append(worst, all.percentile(100, at, at+time.Second).Milliseconds())
	}
	s.t.Logf("longest latency of each second, in ms: %v", worst)
	if during > maxLatencyFactor*before {
		s.t.Errorf("p99 must stay within %d times its earlier value", maxLatencyFactor)
	}
}

// verify reads the topic to its end, and requires every record once and in order.
func (s *sequence) verify() {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(s.kafkaListeners()...), kgo.ConsumeTopics(s.topic),
		kgo.FetchMaxWait(windowStep))
	s.must(err)
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(s.ctx, balanceTimeout)
	defer cancel()
	counts := make([]int, s.partitions)
	for read := 0; read < len(s.records); {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			s.t.Fatalf("read %d of %d records: %v", read, len(s.records), err)
		}
		fetches.EachPartition(func(p kgo.FetchTopicPartition) {
			for _, r := range p.Records {
				got, want := int(binary.BigEndian.Uint64(r.Key)), counts[p.Partition]*s.partitions+int(p.Partition)
				if got != want {
					s.t.Fatalf("partition %d has record %d at offset %d, want %d", p.Partition, got, r.Offset, want)
				}
				if last := want+s.partitions >= len(s.records); last && p.HighWatermark != r.Offset+1 {
					s.t.Fatalf("partition %d ends at offset %d, want %d", p.Partition, p.HighWatermark, r.Offset+1)
				}
				counts[p.Partition]++
				read++
			}
		})
	}
	s.t.Logf("read back all %d records, once and in order", len(s.records))
}
