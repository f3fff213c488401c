package topic

import (
	"context"
	"fmt"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/batch"
)

// A sample has the records at the last sampleOffsets of samplePartitions partitions.
const (
	samplePartitions = 16
	sampleOffsets    = 100
	sampleBytes      = 256 << 10 // for each partition
)

// keySample counts the keys that each partitioner would have put into another partition.
type keySample struct {
	keys      int
	misplaced map[batch.Partitioner]int
}

// sampleKeys reads a topic's newest keys. It leaves out the partitions that it cannot read.
func sampleKeys(ctx context.Context, broker *client.Client, topic *protocol.DescribeTopicResponse) keySample {
	s, left := keySample{misplaced: map[batch.Partitioner]int{}}, samplePartitions
	var scanner batch.Scanner
	for _, p := range topic.Partitions {
		if left == 0 || p.HighWatermark <= p.LogStart {
			continue
		}
		left--
		from := max(p.LogStart, p.HighWatermark-sampleOffsets)
		fetched, err := broker.FetchUncommittedBatches(ctx, topic.Topic, topic.TopicID, p.Partition, from, sampleBytes)
		if err != nil {
			continue
		}
		for _, b := range fetched.Batches {
			if batch.HasData(b) {
				_ = scanner.Scan(b, func(r batch.RawRecord) bool {
					if r.Offset >= from && len(r.Key) > 0 {
						s.add(r.Key, p.Partition, int32(len(topic.Partitions)))
					}
					return true
				})
			}
		}
	}
	return s
}

func (s *keySample) add(key []byte, partition, partitions int32) {
	s.keys++
	for p := batch.Java; p <= batch.Sarama; p++ {
		if p.Partition(key, partitions) != partition {
			s.misplaced[p]++
		}
	}
}

// checkPartitioner returns an error if a topic's producers do not seem to use the given partitioner.
func checkPartitioner(ctx context.Context, broker *client.Client, topic *protocol.DescribeTopicResponse, chosen batch.Partitioner) error {
	s := sampleKeys(ctx, broker, topic)
	if s.misplaced[chosen] == 0 {
		return nil
	}
	remedy := "no partitioner fits all of them, so copy the records to a new indexed topic"
	for p := batch.Sarama; p >= batch.Java; p-- {
		if s.misplaced[p] == 0 {
			remedy = fmt.Sprintf("use --set key.index=%v, which fits all of them", p)
		}
	}
	return fmt.Errorf("nothing was changed, because %d of the %d newest keys of topic %s are not where the %v partitioner puts "+
		"them, so reads would miss them and their producers would be refused; %s, or add --allow-misplaced",
		s.misplaced[chosen], s.keys, topic.Topic, chosen, remedy)
}
