package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// sizedLogs is a leader whose partitions have one record in each batch, with a value of a given size.
type sizedLogs struct {
	*leader
	sizes [][]int // by partition and offset
}

func newSizedLogs(t *testing.T, sizes ...[]int) sizedLogs {
	b := sizedLogs{newLeader(t, len(sizes)), sizes}
	for n := range sizes {
		b.ends[int32(n)] = id.Offset(len(sizes[n]))
	}
	return b
}

func (b sizedLogs) Fetch(p id.Partition, q partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	a := b.bounds(p).FetchAnswer(0, nil)
	if q.Offset < a.HighWatermark {
		builder := batch.NewBuilder(batch.None)
		builder.Append(1, nil, make([]byte, b.sizes[p.Number][q.Offset]), nil)
		one, _ := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
		batch.Stamp(one, q.Offset, 1)
		a.Batches = [][]byte{one}
	}
	done(a)
	return func() {}
}

// partitionLimit is what consumer.send asks for.
const partitionLimit = 1 << 20

func TestOnlyTheFirstBatchExceedsThePartitionLimit(t *testing.T) {
	const small, large = 10, partitionLimit + 1
	for _, epoch := range []int32{initialEpoch, finalEpoch} { // with and without a session
		c := connect(t, newSizedLogs(t, []int{small, large}, []int{small, large}), newCache(8), "ann")
		c.epoch = epoch
		c.send(false, 0, 0, 1)
		for _, p := range read[*kmsg.FetchResponse](t, c.request, (*c.frames)[0]).Topics[0].Partitions {
			if n := len(p.RecordBatches); n == 0 || n > partitionLimit {
				t.Errorf("session epoch %d: partition %d has %d bytes", epoch, p.Partition, n)
			}
		}
	}
}

// The client never advances, so all partitions have records in every fetch.
func TestPartitionsWithOversizedBatchesTakeTurns(t *testing.T) {
	const small, large = 10, partitionLimit + 1
	for _, session := range []bool{true, false} {
		c := connect(t, newSizedLogs(t, []int{small}, []int{large}, []int{large}), newCache(8), "ann")
		var served [3]int
		for range 6 {
			if !session {
				c.id, c.epoch = noSession, finalEpoch
			}
			c.send(false, 0, 0, 1, 2)
			before := served[1] + served[2]
			for _, p := range read[*kmsg.FetchResponse](t, c.request, (*c.frames)[0]).Topics[0].Partitions {
				served[p.Partition] += min(len(p.RecordBatches), 1)
			}
			c.receive()
			if served[1]+served[2] > before+1 {
				t.Errorf("session %v: a response has two oversized batches", session)
			}
		}
		if served[0] != 6 || served[1] < 2 || served[2] < 2 {
			t.Errorf("session %v: 6 fetches served the partitions %v times", session, served)
		}
	}
}
