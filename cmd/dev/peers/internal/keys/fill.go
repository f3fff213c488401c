package keys

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/gateway/tools/task"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

const (
	valueBytes = 100
	batchBytes = 16 << 10
	maxKeys    = 1_000_000_000
)

// appendKey appends the name of key n, which is below maxKeys.
func appendKey(to []byte, n int) []byte {
	to = append(to, "k000000000"...)
	for i := len(to) - 1; n > 0; i, n = i-1, n/10 {
		to[i] = byte('0' + n%10)
	}
	return to
}

func randomValue(size int) []byte {
	value := make([]byte, size)
	for i := range value {
		value[i] = byte('a' + rand.IntN(26))
	}
	return value
}

// content describes the records of a topic. Record i has key i % keys, so those of a key are far apart.
type content struct{ records, keys, valueBytes int }

// fill writes records over Kafka's protocol, in uncompressed batches of up to batchBytes.
func (c *cluster) fill(ctx context.Context, t topic, what content) error {
	const senders, share = 48, 1024 // a sender takes that many records at a time
	m, err := c.describe(ctx, t)
	if err != nil {
		return err
	}
	var taken atomic.Int64
	value, now := randomValue(what.valueBytes), id.Timestamp(time.Now().UnixMilli())
	return task.Range(ctx, senders, senders, func(ctx context.Context, _ int) error {
		s := &sender{cluster: c, topic: t, topicID: m.Topics[t.name].ID}
		for p := range int32(t.partitions) {
			s.batches = append(s.batches, batch.NewBuilder(batch.None))
			s.leaders = append(s.leaders, m.Topics[t.name].Partitions[p].Leader)
		}
		var key []byte
		for end := int(taken.Add(share)); end-share < what.records; end = int(taken.Add(share)) {
			for i := end - share; i < min(end, what.records); i++ {
				key = appendKey(key[:0], i%what.keys)
				p := batch.PartitionFor(key, int32(t.partitions))
				if s.batches[p].Size()+batch.RecordBound(key, value, nil) > batchBytes {
					if err := s.flush(ctx, p); err != nil {
						return err
					}
				}
				s.batches[p].Append(now, key, value, nil)
			}
		}
		for p := range int32(t.partitions) {
			if err := s.flush(ctx, p); err != nil {
				return err
			}
		}
		return nil
	})
}

// sender has one request in flight, with one batch.
type sender struct {
	cluster *cluster
	topic   topic
	topicID [16]byte
	batches []*batch.Builder // by partition
	leaders []int32          // likewise
}

// flush sends a partition's batch. It follows a leader that has moved, and repeats nothing else.
func (s *sender) flush(ctx context.Context, p int32) (err error) {
	if s.batches[p].Count() == 0 {
		return nil
	}
	defer s.batches[p].Reset()
	records, err := s.batches[p].Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		return err
	}
	stalled := rig.AwaitFor(ctx, stallTimeout, "write to "+s.topic.name, func() error {
		if err = s.send(ctx, p, records); !errors.Is(err, kerr.NotLeaderForPartition) {
			return nil
		}
		if m, err := s.cluster.describe(ctx, s.topic); err == nil && m.Topics[s.topic.name].Partitions[p].Leader >= 0 {
			s.leaders[p] = m.Topics[s.topic.name].Partitions[p].Leader
		}
		return err
	})
	return errors.Join(stalled, err)
}

func (s *sender) send(ctx context.Context, p int32, records []byte) error {
	request := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: int32(stallTimeout.Milliseconds()), Topics: []kmsg.ProduceRequestTopic{{
		Topic: s.topic.name, TopicID: s.topicID, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p, Records: records}},
	}}}
	response, err := request.RequestWith(ctx, s.cluster.kafka.Broker(int(s.leaders[p])))
	if err != nil {
		return err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return fmt.Errorf("no result for partition %d of %s", p, s.topic.name)
	}
	return kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
}

// prepare creates and fills a topic, and waits until it is indexed.
func (c *cluster) prepare(ctx context.Context, t topic, what content) error {
	if err := c.create(ctx, t); err != nil {
		return err
	}
	if err := c.fill(ctx, t, what); err != nil {
		return err
	}
	_, err := c.settle(ctx, t)
	return err
}
