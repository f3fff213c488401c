package fsys

import (
	"runtime"
	"runtime/metrics"
	"sync"
	"sync/atomic"
)

// LargeBufferBytes is the size above which a buffer is large.
const LargeBufferBytes = 4 << 20

// mediumBufferBytes is the size above which a buffer waits if the heap is beyond its limit.
const mediumBufferBytes = 256 << 10

// Allocate returns n new bytes. If they are many, it first waits as AwaitHeap does.
func Allocate(n int) []byte {
	if n > LargeBufferBytes || n > mediumBufferBytes && mediumMustWait(n) {
		heapTurn.Lock()
		defer heapTurn.Unlock()
		collectFor(n)
	}
	return make([]byte, n)
}

func mediumMustWait(n int) bool {
	if exceedsMemoryLimit(n, true) {
		return futileWaits.Load() < maxFutileWaits
	}
	futileWaits.Store(0)
	return false
}

// AwaitHeap waits while n more bytes would exceed Go's memory limit. The runtime does not: it slows a goroutine down
// by the pointers that it has to scan, and batches have none.
func AwaitHeap(n int) {
	heapTurn.Lock()
	defer heapTurn.Unlock()
	collectFor(n)
}

var (
	// heapTurn keeps two goroutines from taking the same free memory.
	heapTurn sync.Mutex
	// futileWaits counts the waits that have found no room, since there last was some.
	futileWaits atomic.Int64
)

const (
	// maxCollections bounds a wait, because the goroutine that waits may hold the memory.
	maxCollections = 4
	// After maxFutileWaits, the heap is taken to be above the limit for good, and waiting would only slow every read
	// down. A large buffer then waits for one collection, and a medium one for none.
	maxFutileWaits = 16
)

// collectFor collects garbage until the heap has room for n bytes. Other requests finish meanwhile, and free theirs.
func collectFor(n int) {
	for i := 0; exceedsMemoryLimit(n, i > 0); i++ {
		if i == maxCollections || i > 0 && futileWaits.Load() >= maxFutileWaits {
			futileWaits.Add(1)
			return
		}
		runtime.GC()
	}
	futileWaits.Store(0)
}

// exceedsMemoryLimit reports whether n more bytes would exceed the limit, if garbage counts as in use.
func exceedsMemoryLimit(n int, collected bool) bool {
	s := []metrics.Sample{
		{Name: "/gc/gomemlimit:bytes"}, {Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(s)
	limit, used := s[0].Value.Uint64(), s[1].Value.Uint64()-s[2].Value.Uint64()-s[3].Value.Uint64()
	if !collected {
		limit = limit / 8 * 7 // the rest is for the copy that may follow, and for other goroutines
	}
	return used+uint64(n) > limit
}
