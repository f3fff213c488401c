package wal

import (
	"runtime"
	"runtime/debug"
	"testing"

	"troupe/wal/internal/fsys"
)

func TestLargeBuffersAreSharedUntilACollection(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	runtime.GC()
	var l lease
	first := &l.take(20 << 20)[0]
	l.Release()
	if largeBuffers.get(10<<20) != nil {
		t.Error("a read gets a buffer of twice its size")
	}
	if &l.take(16 << 20)[0] != first {
		t.Error("a somewhat smaller read does not reuse the buffer")
	}
	l.Release()
	first = nil
	if runtime.GC(); largeBuffers.get(20<<20) != nil {
		t.Error("the buffer has survived a collection")
	}
}

func TestLargeAllocationWaitsForACollectionAtTheLimit(t *testing.T) {
	forced := func(n int) uint32 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		fsys.Allocate(n)
		runtime.ReadMemStats(&after)
		return after.NumForcedGC - before.NumForcedGC
	}
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 40))
	below := forced(2 * fsys.LargeBufferBytes)
	debug.SetMemoryLimit(fsys.LargeBufferBytes)
	if small, medium := forced(64<<10), forced(1<<20); below != 0 || small != 0 || medium == 0 {
		t.Errorf("%d collections below the limit; at the limit %d for a small buffer and %d for a medium one", below, small, medium)
	}
	for range 20 { // the heap stays above the limit
		forced(1 << 20)
	}
	if medium, large := forced(1<<20), forced(2*fsys.LargeBufferBytes); medium != 0 || large != 1 {
		t.Errorf("after futile waits, %d collections for a medium buffer and %d for a large one", medium, large)
	}
}

func TestLargeWriteLeavesNothingInPools(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	live := func() int {
		var stats runtime.MemStats
		runtime.GC() // pools survive one collection
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	l, s := newBench(t, Options{}).open(), newStory()
	e := s.batch(20 << 20)
	live()
	before := live()
	s.commit(t, l, e)
	if kept := live() - before; kept > 10<<20 {
		t.Errorf("%d MiB are kept", kept>>20)
	}
	runtime.KeepAlive(e)
}
