package wal

import (
	"runtime"
	"runtime/debug"
	"testing"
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
		allocate(n)
		runtime.ReadMemStats(&after)
		return after.NumForcedGC - before.NumForcedGC
	}
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 40))
	below := forced(2 * largeBufferBytes)
	debug.SetMemoryLimit(largeBufferBytes)
	if small, large := forced(largeBufferBytes), forced(2*largeBufferBytes); below != 0 || small != 0 || large != 1 {
		t.Errorf("%d collections below the limit; at the limit %d for a small buffer and %d for a large one", below, small, large)
	}
}
