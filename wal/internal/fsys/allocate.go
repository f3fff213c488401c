package fsys

import (
	"runtime"
	"runtime/metrics"
)

// LargeBufferBytes is the size above which a buffer is large.
const LargeBufferBytes = 4 << 20

// Allocate returns n new bytes. If they are many, it first calls AwaitHeap.
func Allocate(n int) []byte {
	if n > LargeBufferBytes {
		AwaitHeap(n)
	}
	return make([]byte, n)
}

// AwaitHeap waits for a collection if n more bytes would exceed Go's memory limit. The runtime does not: it slows a
// goroutine down by the pointers that it has to scan, and batches have none.
func AwaitHeap(n int) {
	if exceedsMemoryLimit(n) {
		runtime.GC()
	}
}

// exceedsMemoryLimit reports whether n more bytes would exceed the limit, if garbage counts as in use.
func exceedsMemoryLimit(n int) bool {
	s := []metrics.Sample{
		{Name: "/gc/gomemlimit:bytes"}, {Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(s)
	used := s[1].Value.Uint64() - s[2].Value.Uint64() - s[3].Value.Uint64()
	return used+uint64(n) > s[0].Value.Uint64()/8*7 // the rest is for the copy that may follow, and for other goroutines
}
