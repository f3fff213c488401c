package exchange

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// compactingBroker has offsets 0 to 3. It serves the first two as they were written, and then all
// four as one batch, as if a compaction pass had ended between the reads.
type compactingBroker struct {
	unwatched
	original, compacted []byte
}

func (b *compactingBroker) Catalog() *catalog.State { return &catalog.State{} }

func (b *compactingBroker) Fetch(_ id.Partition, q partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	served := b.original
	if q.Offset > 0 {
		served = b.compacted
	}
	done(partitions.FetchAnswer{Batches: [][]byte{served}, HighWatermark: 4})
	return func() {}
}

func TestFetchDoesNotRepeatOffsetsAfterAPass(t *testing.T) {
	b := &compactingBroker{
		original:  batchOf(t, batch.None, []byte("v"), 1, 1),
		compacted: batchOf(t, batch.None, []byte("v"), 1, 1, 1, 1),
	}
	parking := newTestParking()
	req := FetchRequest{MaxBytes: 1 << 20, Hold: parking.shared.Bytes.Hold(), Parts: []FetchPart{{MostBytes: 1 << 20}}}
	defer req.Hold.Release()
	var got FetchPart
	Start(b, parking, req, func(f *Fetch, _ error) { got = f.Parts[0] })
	if len(got.Batches) != 1 || got.Next != 2 || got.Err != nil {
		t.Errorf("got %d batches up to offset %d and error %v, want only the first batch", len(got.Batches), got.Next, got.Err)
	}
}
