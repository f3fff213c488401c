package wal

import (
	"flag"
	"runtime"
	"testing"

	"troupe/partitions/id"
)

var manySegments = flag.Int("segments", 10_000, "segments in BenchmarkManySegments; 1 TB has 500,000")

// BenchmarkManySegments measures a log with very many small segments. Only opening it may depend on their number.
func BenchmarkManySegments(b *testing.B) {
	k := newTimedLog(b, IndexLevel)
	for range *manySegments / 100 {
		k.rising(100)
		k.entries, k.disk.Trace = nil, nil
	}
	heap := func() float64 {
		runtime.GC()
		runtime.GC() // empties the pools
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc)
	}
	run := func(name string, op func(i int)) {
		b.Run(name, func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				op(i)
			}
			b.ReportMetric(heap()/(1<<20), "heap-MiB")
		})
	}
	run("restart", func(int) { k.reopen(nil) })
	run("size", func(int) { k.log.Size() })
	run("find time", func(i int) {
		_, _, _, err := k.log.FindTime(id.Timestamp(i*7919%int(k.offset)), 0, k.offset)
		must(b, err)
	})
	run("read", func(i int) {
		_, err := k.log.ReadBatches(id.Offset(i*7919%int(k.offset)), k.offset, 1)
		must(b, err)
	})
	run("retention by size", func(i int) {
		_, err := k.log.StartKeeping(k.log.Size().Bytes / 2)
		must(b, err)
	})
	write := func(int) {
		k.rising(1)
		k.entries, k.disk.Trace = nil, nil
	}
	run("write a segment", write)
	run("write a segment and rest", func(i int) {
		write(i)
		must(b, k.log.Rest())
	})
	run("drop a segment", func(i int) {
		write(i)
		base := initialCheckpoint()
		base.Index = k.log.segments[1].first - 1
		base.NextOffset, base.LogStart = k.log.front+8, k.log.front+8
		must(b, k.log.DropFront(&base))
	})
	must(b, k.log.Close())
}
