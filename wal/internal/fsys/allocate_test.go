package fsys

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
)

func TestAwaitHeapCollectsWhileTheHeapIsFull(t *testing.T) {
	collections := func(n int) uint64 {
		s := []metrics.Sample{{Name: "/gc/cycles/forced:gc-cycles"}}
		metrics.Read(s)
		before := s[0].Value.Uint64()
		AwaitHeap(n)
		metrics.Read(s)
		return s[0].Value.Uint64() - before
	}
	const limit = 1 << 30
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(limit))
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	runtime.GC()
	held := make([]byte, limit/2) // never touched
	if n := collections(limit / 8); n != 0 {
		t.Errorf("%d collections with room to spare, want none", n)
	}
	if n := collections(limit / 2); n != maxCollections {
		t.Errorf("%d collections while the memory is held, want %d", n, maxCollections)
	}
	runtime.KeepAlive(held)
	if n := collections(limit / 2); n != 1 {
		t.Errorf("%d collections once it is garbage, want 1", n)
	}
}
