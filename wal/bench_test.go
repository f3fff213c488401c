package wal

import (
	"fmt"
	"sync"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

const benchBatch = 16 << 10

// realBench returns a log on a real disk, so that fsyncs take their real time.
func realBench(b *testing.B) (*Log, *story) {
	path := b.TempDir()
	bench := newBench(b, Options{})
	d, err := openDirectory(path+"/data", bench.options)
	must(b, err)
	must(b, d.Create(testPartition, testReplica, newInitial(), partitions.HardState{Term: 1, Commit: 1}))
	l, err := d.Open(testPartition, testReplica)
	must(b, err)
	b.Cleanup(func() { must(b, l.Close()); must(b, d.Close()) })
	return l.(*Log), newStory()
}

// BenchmarkGroupCommit appends some batches of 16 KiB and syncs once.
func BenchmarkGroupCommit(b *testing.B) {
	for _, n := range []int{1, 16, 64} {
		b.Run(fmt.Sprintf("%dx16KiB", n), func(b *testing.B) {
			l, s := realBench(b)
			entries := s.batches(n, benchBatch)
			write := []partitions.Write{{Entries: entries, Changed: true}}
			b.ReportAllocs()
			b.SetBytes(int64(n * benchBatch))
			for b.Loop() {
				write[0].HardState = partitions.HardState{Term: 1, Commit: l.last}
				for i := range entries {
					entries[i].Index = l.last + 1 + id.Index(i)
				}
				must(b, l.Append(write))
				must(b, l.Sync())
			}
		})
	}
}

// BenchmarkManyLogs appends small batches to 500 logs concurrently, so that syncfs replaces most of
// their fsyncs.
func BenchmarkManyLogs(b *testing.B) {
	const logs = 500
	bench := newBench(b, Options{})
	d, err := openDirectory(b.TempDir()+"/data", bench.options)
	must(b, err)
	b.Cleanup(func() { must(b, d.Close()) })
	var all [logs]*Log
	var group sync.WaitGroup
	for i := range all {
		group.Go(func() {
			r := id.Replica(1000 + i)
			p := id.Partition{Topic: id.TopicID(r)}
			must(b, d.Create(p, r, new(initialCheckpoint()), partitions.HardState{Term: 1, Commit: 1}))
			l, err := d.Open(p, r)
			must(b, err)
			all[i] = l.(*Log)
		})
	}
	group.Wait()
	b.Cleanup(func() {
		for _, l := range all {
			must(b, l.Close())
		}
	})
	b.ReportAllocs()
	b.ResetTimer()
	for i, l := range all {
		group.Go(func() {
			write := []partitions.Write{{Entries: newStory().batches(1, 100), Changed: true}}
			for range b.N/logs + min(1, max(0, b.N%logs-i)) {
				write[0].Entries[0].Index = l.last + 1
				write[0].HardState = partitions.HardState{Term: 1, Commit: l.last}
				must(b, l.Append(write))
				must(b, l.Sync())
			}
		})
	}
	group.Wait()
}

func BenchmarkAppendFrame(b *testing.B) {
	e := newStory().batch(benchBatch)
	var frame []byte
	b.ReportAllocs()
	b.SetBytes(benchBatch)
	for b.Loop() {
		frame = format.AppendFrame(frame[:0], testReplica, e, 1)
	}
}

func BenchmarkParseFrame(b *testing.B) {
	frame := format.AppendFrame(nil, testReplica, newStory().batch(benchBatch), 1)
	b.ReportAllocs()
	b.SetBytes(benchBatch)
	for b.Loop() {
		if _, err := format.ParseFrame(frame, testReplica); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkColdRead reads 1 MiB at a time through 64 MiB of segments.
func BenchmarkColdRead(b *testing.B) {
	l, s := realBench(b)
	for range 64 {
		s.commit(b, l, s.batches(64, benchBatch)...)
	}
	b.ReportAllocs()
	b.SetBytes(1 << 20)
	from := id.Offset(0)
	for b.Loop() {
		batches, err := l.ReadBatches(from, s.offset, 1<<20)
		must(b, err)
		from = (from + id.Offset(2*len(batches))) % s.offset
	}
}

// BenchmarkSmallBatchRead reads 1 MiB of 170-byte batches at a time, as a fetch does.
func BenchmarkSmallBatchRead(b *testing.B) {
	l, s := realBench(b)
	for range 64 {
		s.commit(b, l, s.batches(1024, 170)...)
	}
	b.ReportAllocs()
	from, total := id.Offset(0), 0
	for b.Loop() {
		batches, lease, err := l.LeaseBatches(from, s.offset, 1<<20)
		must(b, err)
		from, total = (from+id.Offset(2*len(batches)))%s.offset, total+len(batches)
		lease.Release()
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(total), "ns/batch")
}

// BenchmarkSurvey surveys a torn segment of 2 MiB.
func BenchmarkSurvey(b *testing.B) {
	s := newStory()
	var segment []byte
	for len(segment) < 2<<20 {
		segment = format.AppendEntry(segment, testReplica, s.batch(benchBatch), 1)
	}
	segment = segment[:len(segment)-100]
	b.ReportAllocs()
	b.SetBytes(int64(len(segment)))
	for b.Loop() {
		_, err := format.Survey(testReplica, []SegmentBytes{{First: 2, Bytes: segment}}, Known{})
		must(b, err)
	}
}
