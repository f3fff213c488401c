package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/id"
)

// acksRecorder records what each batch waits for.
type acksRecorder struct {
	instantBroker
	acks []partitions.Acks
}

func (b *acksRecorder) Produce(p id.Partition, r partitions.Produce, done func(partitions.ProduceAnswer)) {
	b.acks = append(b.acks, r.Acks)
	b.instantBroker.Produce(p, r, done)
}

func TestEveryBatchWaitsForAQuorum(t *testing.T) {
	for _, acks := range []int16{-1, 0, 1} {
		b := &acksRecorder{instantBroker: instantBroker{stubBroker: newStubBroker(t, nil)}}
		s, shared, _ := newTestSession(b)
		r := &kmsg.ProduceRequest{Version: 9, Acks: acks, Topics: []kmsg.ProduceRequestTopic{
			{Topic: "ab", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batchOf(t, 1)}}},
		}}
		_, err := s.Take(kmsg.NewRequestFormatter().AppendRequest(nil, r, 1)[4:], shared.Bytes.Hold(), time.Time{})
		if err != nil || len(b.acks) != 1 || b.acks[0] != partitions.AcksQuorum {
			t.Errorf("acks=%d: appended with %v (%v), want one batch that waits for a quorum", acks, b.acks, err)
		}
	}
}
