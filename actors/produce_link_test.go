package actors

import (
	"errors"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// produceLinked appends a batch of stream 1 and returns the error. A negative sequence means a
// producer without idempotence.
func (b *testBroker) produceLinked(p id.Partition, number, after uint64, sequence int32, anySequence bool) error {
	t := b.cluster.t
	t.Helper()
	producer, epoch := batch.NoProducer, batch.NoEpoch
	if sequence >= 0 {
		producer, epoch = 77, 0
	}
	builder := batch.NewBuilder(batch.None)
	builder.Append(1, nil, []byte("value"), nil)
	data, err := builder.Build(producer, epoch, sequence)
	if err != nil {
		t.Fatal(err)
	}
	a := &responses[partitions.ProduceAnswer]{}
	b.node.Router().Produce(p, partitions.Produce{
		Batch: data, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation, AnySequence: anySequence,
		Link: partitions.Link{Stream: partitions.StreamID{Number: 1}, Number: number, After: after},
	}, a.take)
	b.cluster.until("answered", func() bool { return len(a.all) > 0 })
	return a.only(t).Err
}

// forwarding starts a cluster whose first broker forwards to the second, which leads the partition.
func forwarding(t *testing.T) (near, far *testBroker, p id.Partition) {
	c := newCluster(t, 2, Limits{})
	p = at(c.create(c.brokers[0], "orders", 1, c.brokers[1]), 0)
	c.until("led", func() bool { node, _ := leaderOf(c.brokers[0], p); return node == 2 })
	return c.brokers[0], c.brokers[1], p
}

func TestLinkedBatchNeedsItsPredecessor(t *testing.T) {
	near, far, p := forwarding(t)
	for _, step := range []struct {
		kindNumber    string
		through       *testBroker
		number, after uint64
		want          error
	}{
		{"first", near, 1, 0, nil},
		{"second", near, 2, 1, nil},
		{"behind a batch that never arrived", near, 4, 3, partitions.ErrThrottled},
		{"behind a refused batch", near, 5, 4, partitions.ErrThrottled},
		{"the same stream number on another broker", far, 3, 2, partitions.ErrThrottled},
		{"retry without a link", near, 6, 0, nil},
		{"behind the retry", near, 7, 6, nil},
	} {
		if err := step.through.produceLinked(p, step.number, step.after, -1, false); !errors.Is(err, step.want) {
			t.Errorf("%s: got %v, want %v", step.kindNumber, err, step.want)
		}
	}
}

func TestUnknownProducerStartsAtAnySequence(t *testing.T) {
	near, far, p := forwarding(t)
	if err := near.produceLinked(p, 1, 0, 40, false); !errors.Is(err, partitions.ErrUnknownProducer) {
		t.Errorf("without AnySequence: %v", err)
	}
	if err := near.produceLinked(p, 2, 0, 40, true); err != nil {
		t.Fatalf("with AnySequence: %v", err)
	}
	far.kill()
	far.start()
	far.cluster.leader(p)
	// After the replay the producer is known: a retry is recognized, and a gap is refused.
	if err := far.produceLinked(p, 3, 0, 42, true); !errors.Is(err, partitions.ErrOutOfOrderSequence) {
		t.Errorf("after a gap: %v", err)
	}
	for _, sequence := range []int32{40, 41} {
		if err := far.produceLinked(p, 4, 0, sequence, true); err != nil {
			t.Errorf("sequence %d: %v", sequence, err)
		}
	}
	if end := far.fetch(p, 0).HighWatermark; end != 2 {
		t.Errorf("the log has %d records, want 2", end)
	}
}
