package wal

import (
	"bytes"
	"errors"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

// queueEntries returns n queue entries with payloads of the given size, which wal does not decode.
func (s *story) queueEntries(n, size int) []partitions.Entry {
	from, payload := len(s.entries), make([]byte, size)
	for range n {
		s.entries = append(s.entries, partitions.Entry{
			Index: s.next, Term: s.term, Type: partitions.EntryQueue, Payload: payload,
		})
		s.next++
	}
	return slices.Clip(s.entries[from:])
}

const queueSegmentBytes = 8 * pointBytes

func newQueueLog(t testing.TB, segmentBytes int) *timedLog {
	k := &timedLog{story: newStory(), commit: bornAt}
	k.bench = newBench(t, Options{SegmentBytes: segmentBytes})
	k.directory.SetFeatureLevel(QueueLevel)
	k.log = k.open()
	return k
}

func TestQueueIndexRecordGolden(t *testing.T) {
	r := goldenIndexRecord
	r.end, r.bounds.queueBytes = r.first+0x11121314, -0x01020304
	b := r.appendTo(nil, testReplica)
	golden(t, "index_queue", b)
	if got, ok := parseIndexRecord(b, testReplica); !ok || got != r {
		t.Errorf("decoded %+v, %v", got, ok)
	}
}

func TestLookupsAmongQueueEntries(t *testing.T) {
	for seed := range uint64(4) {
		r, k := rand.New(rand.NewPCG(seed, 0)), newQueueLog(t, queueSegmentBytes)
		for range 14 {
			k.batches(r.IntN(4), 100+r.IntN(2)*r.IntN(2*pointBytes))
			k.queueEntries(r.IntN(1<<(3*r.IntN(5))), 1+r.IntN(200))
		}
		k.write(k.entries)
		k.commitAll()
		if seed%2 == 1 {
			k.reopen(nil)
		}
		for range 40 {
			from, index := id.Offset(r.IntN(int(k.offset))), r.IntN(len(k.entries))
			k.checkTime(id.Timestamp(r.IntN(10*int(k.offset))), from, k.offset)
			k.checkBatches(from, 1<<r.IntN(22))
			k.checkSkip(index)
			got, err := k.log.Entries(k.entries[index].Index, k.next, 1)
			must(t, err)
			if got[0].Index != k.entries[index].Index {
				t.Fatalf("read entry %d, want %d", got[0].Index, k.entries[index].Index)
			}
		}
		k.checkSegments()
		must(t, k.log.Close())
	}
}

// checkBatches reads from an offset to the end.
func (k *timedLog) checkBatches(from id.Offset, maxBytes int) {
	k.t.Helper()
	for from -= from % 2; from < k.offset; {
		batches, err := k.log.ReadBatches(from, k.offset, maxBytes)
		if err != nil || len(batches) == 0 {
			k.t.Fatalf("read from offset %d: %d batches, %v", from, len(batches), err)
		}
		for _, b := range batches {
			if !bytes.Equal(b, k.batchAt(from)) {
				k.t.Fatalf("wrong batch at offset %d", from)
			}
			from += 2
		}
	}
}

// checkSkip searches for the next batch from a position in the story, with SkipToOffsets.
func (k *timedLog) checkSkip(at int) {
	k.t.Helper()
	isBatch := func(e partitions.Entry) bool { return e.Type == partitions.EntryBatch }
	for read := 0; at < len(k.entries) && !isBatch(k.entries[at]); at++ {
		from := k.entries[at].Index
		to, err := k.log.SkipToOffsets(from)
		if err != nil || to < from || to > k.next || slices.ContainsFunc(k.entries[at:at+int(to-from)], isBatch) {
			k.t.Fatalf("SkipToOffsets(%d) = %d, %v", from, to, err)
		}
		if to > from {
			at += int(to-from) - 1
		} else if read += ReadCost(&k.entries[at]); read > 2*pointBytes {
			k.t.Fatalf("read %d bytes of queue entries up to entry %d", read, from)
		}
	}
}

// The runs are overwritten on disk, so a lookup that reads them fails.
func TestLookupsDoNotReadRunsOfQueueEntries(t *testing.T) {
	k := newQueueLog(t, queueSegmentBytes)
	defer func() { must(t, k.log.Discard()) }()
	for _, run := range []int{500, 6000, 700, 3000} {
		k.batches(2, 300)
		k.queueEntries(run, 55)
	}
	k.write(k.entries)
	k.commitAll()
	for i, s := range k.log.segments {
		v, _ := k.log.viewAt(i)
		b, err := os.ReadFile(k.log.path(s))
		must(t, err)
		kept := make([]byte, len(b))
		for _, p := range v.index.points {
			copy(kept[p.at:], b[p.at:min(p.at+pointBytes+200, s.size)])
		}
		must(t, os.WriteFile(k.log.path(s), kept, 0o640))
		if !v.bounds.hasOffsets {
			s.cached.Store(nil)
		}
	}
	if batches, err := k.log.ReadBatches(0, math.MaxInt64, 1<<20); err != nil || len(batches) != 8 {
		t.Errorf("read %d batches, want 8: %v", len(batches), err)
	}
	for from := range k.offset {
		k.checkBatches(from, 400)
		k.checkTime(0, from, k.offset)
	}
	for at := 0; at < len(k.entries); at += 97 {
		k.checkSkip(at)
	}
}

func TestReadKeepsFewQueueEntriesInMemory(t *testing.T) {
	k := newQueueLog(t, 0)
	defer func() { must(t, k.log.Discard()) }()
	const runBytes = 10_000
	for range 300 {
		k.batch(100)
		k.queueEntries(10, runBytes/10)
	}
	k.write(k.entries)
	batches, err := k.log.ReadBatches(0, k.offset, 1<<20)
	if n := len(batches); err != nil || n < 50 || n > 2*minReadSlack/runBytes {
		t.Errorf("read %d batches: %v", n, err)
	}
}

// Tiny queue entries must not make a message to a follower far larger than its limit.
func TestEntriesCountsTheFramesOfQueueEntries(t *testing.T) {
	k := newQueueLog(t, 0)
	defer func() { must(t, k.log.Discard()) }()
	const payload, want = 4, 10
	all := k.queueEntries(100, payload)
	k.write(all)
	got, err := k.log.Entries(all[0].Index, k.next, want*(FrameOverhead+payload))
	if err != nil || len(got) != want {
		t.Errorf("got %d entries, %v; want %d", len(got), err, want)
	}
}

func TestQueueEntriesDoNotCountForRetention(t *testing.T) {
	k := newQueueLog(t, 4*timedBatchBytes)
	defer func() { must(t, k.log.Close()) }()
	k.add(make([]id.Timestamp, 42)...)
	starts := func() (all []id.Offset) {
		for bytes := int64(1); bytes < 50*timedBatchBytes; bytes += 67 {
			start, err := k.log.StartKeeping(bytes)
			for errors.Is(err, partitions.ErrIndexing) {
				start, err = k.log.StartKeeping(bytes)
			}
			must(t, err)
			all = append(all, start)
		}
		return all
	}
	want := starts()
	check := func(when string) {
		t.Helper()
		if got := starts(); !slices.Equal(got, want) {
			t.Errorf("%s: the log starts are\n%v, want\n%v", when, got, want)
		}
	}
	k.write(k.queueEntries(20, 3))
	k.write(k.queueEntries(30, 300))
	check("after the append")
	k.rewind(k.next - 4)
	k.write(k.queueEntries(1, 300))
	check("after a truncation")
	k.commitAll()
	k.reopen(nil)
	k.directory.SetFeatureLevel(QueueLevel)
	if !k.log.Index().Complete() {
		t.Error("the index file lacks segments")
	}
	check("after a restart")
	k.reopen(func() { must(t, os.Remove(k.indexPath())) })
	k.directory.SetFeatureLevel(QueueLevel)
	check("without the index file")
}

func TestTimeTreeLast(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	for range 200 {
		times := make([]id.Timestamp, 1+r.IntN(40))
		for i := range times {
			times[i] = id.Timestamp(r.IntN(20))
		}
		var tree timeTree
		tree.build(len(times), func(i int) id.Timestamp { return times[i] })
		dropped := r.IntN(len(times))
		tree.dropFirst(dropped)
		times = times[dropped:]
		stamp, want := id.Timestamp(r.IntN(21)), -1
		for i, at := range times {
			if at >= stamp {
				want = i
			}
			if got := tree.last(i, stamp); got != want {
				t.Fatalf("last(%d, %d) of %v = %d, want %d", i, stamp, times, got, want)
			}
		}
	}
}

// BenchmarkReadAcrossQueueEntries reads two batches that have a million queue entries between them.
func BenchmarkReadAcrossQueueEntries(b *testing.B) {
	k := newQueueLog(b, 0)
	defer func() { must(b, k.log.Discard()) }()
	k.write(k.batches(1, 1000))
	for range 10 {
		k.write(k.queueEntries(100_000, 25))
		k.entries = nil
	}
	k.write(k.batches(1, 1000))
	b.ReportAllocs()
	for b.Loop() {
		if batches, err := k.log.ReadBatches(0, k.offset, 1<<20); len(batches) != 2 {
			b.Fatalf("%d batches: %v", len(batches), err)
		}
	}
}
