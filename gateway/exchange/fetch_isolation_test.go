package exchange

import (
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// scriptedBroker responds to each read with the result of a function, and records the requests.
type scriptedBroker struct {
	unwatched
	resp     func(partitions.Fetch) partitions.FetchAnswer
	requests []partitions.Fetch
}

func (b *scriptedBroker) Catalog() *catalog.State { return &catalog.State{} }

func (b *scriptedBroker) Fetch(_ id.Partition, q partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	b.requests = append(b.requests, q)
	done(b.resp(q))
	return func() {}
}

// fetch reads one partition from offset 0.
func (b *scriptedBroker) fetch(req FetchRequest) (got FetchPart, total int) {
	parking := newTestParking()
	req.MaxBytes, req.Hold, req.Parts = 1<<20, parking.shared.Bytes.Hold(), []FetchPart{{MostBytes: 1 << 20}}
	defer req.Hold.Release()
	Start(b, parking, req, func(f *Fetch, _ error) { got, total = f.Parts[0], f.Total() })
	return got, total
}

func TestFetchWaitsForMinBytesAtTheStableOffset(t *testing.T) {
	for isolation, wantWait := range map[partitions.Isolation]bool{
		partitions.ReadCommitted: true, partitions.ReadUncommitted: false,
	} {
		withheld := partitions.Withheld{Unstable: 9, Unreadable: 9}
		b := &scriptedBroker{resp: func(q partitions.Fetch) partitions.FetchAnswer {
			a := partitions.FetchAnswer{HighWatermark: 10, Withheld: withheld}
			if q.Offset == 0 {
				a.Batches = [][]byte{batchOf(t, batch.None, []byte("v"), 1)}
			}
			return a
		}}
		got, _ := b.fetch(FetchRequest{Isolation: isolation, MinBytes: 1000, Until: time.Second})
		if got.Withheld != withheld || got.Next != 1 {
			t.Errorf("isolation %d: got %+v up to offset %d", isolation, got.Withheld, got.Next)
		}
		if second := b.requests[1]; (second.Until > 0) != wantWait || second.Isolation != isolation {
			t.Errorf("isolation %d: the second read is %+v, want waiting = %v", isolation, second, wantWait)
		}
	}
}

func TestFetchEndsInsideALongAbortedTransaction(t *testing.T) {
	b := &scriptedBroker{resp: func(q partitions.Fetch) partitions.FetchAnswer {
		return partitions.FetchAnswer{Batches: [][]byte{batch.Hole(q.Offset, q.Offset+10)}, HighWatermark: 1 << 30}
	}}
	got, _ := b.fetch(FetchRequest{Sparse: true, MinBytes: 1 << 19, Until: time.Second})
	if len(b.requests) != maxFetchPasses || got.Next != 10*maxFetchPasses || len(got.Batches) == 0 {
		t.Errorf("%d reads returned %d batches up to offset %d", len(b.requests), len(got.Batches), got.Next)
	}
}
