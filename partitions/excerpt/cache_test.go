package excerpt

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/queues"

	"github.com/google/go-cmp/cmp"
)

const cacheBytes = 4 << 20

// jobBatch returns a batch of n records of about 250 bytes that compress to about half.
func jobBatch(t testing.TB, codec batch.Codec, base id.Offset, n int) []byte {
	builder, random := batch.NewBuilder(codec), rand.New(rand.NewPCG(1, uint64(base)))
	for i := range n {
		var value []byte
		for range 14 {
			value = fmt.Appendf(value, "%016x", random.Uint64())
		}
		builder.Append(id.Timestamp(5000-i), fmt.Append(nil, i), value, []batch.RecordHeader{{Key: "h", Value: value[:4]}})
	}
	b, err := builder.Build(7, 1, 0)
	if err != nil {
		t.Fatal(err)
	}
	batch.Stamp(b, base, 3)
	return b
}

func acquiredAt(offsets ...id.Offset) (all []queues.Acquired) {
	for _, o := range offsets {
		all = append(all, queues.Acquired{Span: queues.Span{First: o, Next: o + 1}})
	}
	return all
}

func decodeAll(t *testing.T, batches ...[]byte) (records []batch.Record) {
	for _, b := range batches {
		var err error
		if records, err = new(batch.Decompressor).Decode(records, b, batch.MaxBytes); err != nil {
			t.Fatal(err)
		}
	}
	return records
}

func TestExcerptsHoldExactlyTheAcquiredRecords(t *testing.T) {
	// The second batch is larger than what is kept decoded.
	batches := [][]byte{jobBatch(t, batch.Zstd, 100, 100), jobBatch(t, batch.None, 200, 20_000)}
	all, e := decodeAll(t, batches...), NewCache(cacheBytes)
	for _, offsets := range [][]id.Offset{{100}, {150, 151, 199, 200}, {20_199}, {201}, {7000, 9000}, {12_000, 12_002}} {
		var want []batch.Record
		for _, o := range offsets {
			want = append(want, all[o-100])
		}
		if diff := cmp.Diff(want, decodeAll(t, e.Cut(id.Partition{}, batches, acquiredAt(offsets...))...)); diff != "" {
			t.Errorf("offsets %v (-want +got):\n%s", offsets, diff)
		}
	}
	for name, acquired := range map[string][]queues.Acquired{
		"far apart":    acquiredAt(200, 20_199),
		"a large part": {{Span: queues.Span{First: 200, Next: 6000}}},
	} {
		if got := e.Cut(id.Partition{}, batches, acquired); len(got) != 1 || !slices.Equal(got[0], batches[1]) {
			t.Errorf("%s: the batch is not sent whole", name)
		}
	}
}

func TestExcerptsDecodeABatchOnce(t *testing.T) {
	e, batches := NewCache(cacheBytes), [][]byte{jobBatch(t, batch.Zstd, 0, 100)}
	for o := range id.Offset(100) {
		e.Cut(id.Partition{}, batches, acquiredAt(o))
	}
	if len(e.cached) != 1 {
		t.Errorf("the batch was decoded %d times", len(e.cached))
	}
	other := [][]byte{jobBatch(t, batch.Zstd, 1, 100)}
	batch.Stamp(other[0], 0, 3)
	if got := decodeAll(t, e.Cut(id.Partition{}, other, acquiredAt(5))...); !cmp.Equal(got[0], decodeAll(t, other...)[5]) {
		t.Error("another batch at the same offsets is served from the cache")
	}
	for n := range int32(2 * maxCached) {
		e.Cut(id.Partition{Number: n}, batches, acquiredAt(1))
	}
	if len(e.cached) > maxCached || e.bytes > cacheBytes {
		t.Errorf("the cache holds %d batches and %d bytes", len(e.cached), e.bytes)
	}
}

// A batch's checksum does not cover its base offset. A recovered partition can store the same batch
// again at offsets that overlap the old ones, where each offset then has another record.
func TestExcerptsOfTheSameBatchAtOtherOffsets(t *testing.T) {
	cache, b := NewCache(cacheBytes), jobBatch(t, batch.Zstd, 0, 100)
	for _, base := range []id.Offset{0, 10, 0} {
		batch.Stamp(b, base, 3)
		want := decodeAll(t, b)[50-base:][:1]
		if diff := cmp.Diff(want, decodeAll(t, cache.Cut(id.Partition{}, [][]byte{b}, acquiredAt(50))...)); diff != "" {
			t.Errorf("base offset %d (-want +got):\n%s", base, diff)
		}
	}
}

// BenchmarkExcerpt takes a compressed batch of 1 MiB one record at a time.
func BenchmarkExcerpt(b *testing.B) {
	const records = 4096
	e, batches := NewCache(cacheBytes), [][]byte{jobBatch(b, batch.Zstd, 0, records)}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		e.Cut(id.Partition{Number: int32(i / records)}, batches, acquiredAt(id.Offset(i%records)))
	}
}
