package wal

import (
	"math/rand/v2"
	"slices"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

func TestBufferClasses(t *testing.T) {
	sizes := map[int]int{}
	for edge := 1 << 10; edge <= 1<<maxBufferBits; edge += 1 << 10 {
		for _, n := range []int{edge - 1023, edge} {
			class, size := bufferClass(n)
			if known, ok := sizes[class]; ok && known != size || size < n || size > max(n+n/4, 1<<minBufferBits) {
				t.Fatalf("%d bytes get class %d with %d bytes", n, class, size)
			}
			sizes[class] = size
		}
	}
	if _, last := sizes[len(bufferPools)-1]; !last || len(sizes) != len(bufferPools) {
		t.Errorf("%d classes for %d pools", len(sizes), len(bufferPools))
	}
}

// Leased batches are those that fit, stay intact while other reads reuse buffers, and take little
// more memory than their own size, even if the next batch is large.
func TestLeaseBatches(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	l, s := newBench(t, Options{SegmentBytes: 1 << 20}).open(), newStory()
	var all [][]byte
	for range 120 {
		e := s.batch([]int{100, 3000, 20_000, 300_000}[random.IntN(4)])
		s.commit(t, l, e)
		all = append(all, e.Payload)
	}
	var held, wantHeld [][]byte
	var heldLease partitions.Lease
	for range 500 {
		first, maxBytes := random.IntN(len(all)), random.IntN(1<<random.IntN(21))
		end, size := first+1, len(all[first])
		for ; end < len(all) && size+len(all[end]) <= maxBytes; end++ {
			size += len(all[end])
		}
		got, buffers, err := l.LeaseBatches(id.Offset(2*first), s.offset, maxBytes)
		must(t, err)
		if !slices.EqualFunc(got, all[first:end], slices.Equal) || !slices.EqualFunc(held, wantHeld, slices.Equal) {
			t.Fatalf("%d bytes from batch %d: got %d batches, want %d", maxBytes, first, len(got), end-first)
		}
		used := 0
		for b := buffers.(*lease).buffers; b != nil; b = b.next {
			used += len(b.bytes)
		}
		// At worst, the read includes one batch that narrowly fails to fit.
		if limit := (max(size, maxBytes) + 6*pointBytes) * 5 / 4; used > limit {
			t.Fatalf("%d bytes from batch %d: %d bytes of batches took %d of buffers", maxBytes, first, size, used)
		}
		if heldLease != nil {
			heldLease.Release()
		}
		held, wantHeld, heldLease = got, all[first:end], buffers
	}
}

func TestLookupOfFullJavaBatchReadsOnlyThatBatch(t *testing.T) {
	const batches, size = 20, 16<<10 - 200
	l, s := newBench(t, Options{SegmentBytes: 1 << 20}).open(), newStory()
	s.commit(t, l, s.batches(batches, size)...)
	for i := range id.Offset(batches - 1) {
		got, buffers, err := l.LeaseBatches(2*i, s.offset, 1)
		must(t, err)
		if b := buffers.(*lease).buffers; len(got) != 1 || b.next != nil || len(b.bytes) > 16<<10 {
			t.Fatalf("batch %d: got %d batches, from a buffer of %d bytes and then %v", i, len(got), len(b.bytes), b.next != nil)
		}
		buffers.Release()
	}
}

func TestLeasedSmallBatchesAdjoin(t *testing.T) {
	l, s := newBench(t, Options{SegmentBytes: 1 << 20}).open(), newStory()
	var all [][]byte
	for i := range 40 {
		e := s.batch(100 + i*40)
		s.commit(t, l, e)
		all = append(all, e.Payload)
	}
	const first = 3
	got, _, err := l.LeaseBatches(2*first, s.offset, 1<<20)
	must(t, err)
	if !slices.EqualFunc(got, all[first:], slices.Equal) {
		t.Fatal("the batches differ from those written")
	}
	if want := slices.Concat(all[first+1:]...); cap(got[1]) < len(want) || !slices.Equal(got[1][:len(want)], want) {
		t.Error("the batches do not adjoin")
	}
}
