package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// repaired is a leader whose partitions hold nothing but a gap.
type repaired struct{ *leader }

func (b repaired) Fetch(p id.Partition, q partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	a := b.bounds(p).FetchAnswer(0, nil)
	if q.Offset < a.HighWatermark {
		a.Skip = a.HighWatermark
	}
	done(a)
	return func() {}
}

func TestOneFetchPassesAGap(t *testing.T) {
	const end = 1 << 53
	for _, epoch := range []int32{initialEpoch, finalEpoch} { // with and without a session
		b := repaired{newLeader(t, 1)}
		b.ends[0] = end
		c := connect(t, b, newCache(8), "ann")
		c.epoch = epoch
		c.send(true, 3, 0)
		if len(*c.frames) == 0 {
			t.Fatalf("session epoch %d: the fetch waits", epoch)
		}
		records := read[*kmsg.FetchResponse](t, c.request, (*c.frames)[0]).Topics[0].Partitions[0].RecordBatches
		h, err := batch.Verify(records)
		if err != nil || h.Size() != len(records) || !h.Control() || h.Records != 1 || h.NextOffset() != end {
			t.Errorf("session epoch %d: got %+v, %v; want one marker before offset %d", epoch, h, err, end)
		}
	}
}
