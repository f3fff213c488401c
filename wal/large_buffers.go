package wal

import (
	"runtime"
	"runtime/metrics"
	"slices"
	"sync"
	"weak"
)

// A read learns the size of a batch only from the log, so no budget has counted a large one when its buffer is
// allocated. The broker bounds how many reads run at once. This file keeps finished ones from adding to that.

// largeBufferBytes is the size above which a buffer is large.
const largeBufferBytes = 4 << 20

// largeBuffers has the free large buffers. A sync.Pool would keep one of each size for each processor, and for two
// collections. These serve any read that they suit, and the next collection frees them.
var largeBuffers freeBuffers

type freeBuffers struct {
	mu   sync.Mutex
	free []weak.Pointer[readBuffer]
}

// get returns a buffer of n bytes or up to a third more, or nil.
func (f *freeBuffers) get(n int) *readBuffer {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i, w := range slices.Backward(f.free) {
		b := w.Value()
		if b != nil && (len(b.bytes) < n || len(b.bytes) > n+n/3) {
			continue
		}
		if f.free = slices.Delete(f.free, i, i+1); b != nil {
			return b
		}
	}
	return nil
}

func (f *freeBuffers) put(b *readBuffer) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.free = append(f.free, weak.Make(b))
}

// allocate returns n new bytes. If they are many and would exceed Go's memory limit, it first waits for a
// collection. The runtime does not: it slows a goroutine down by the pointers that it has to scan, and batches have
// none.
func allocate(n int) []byte {
	if n > largeBufferBytes && exceedsMemoryLimit(n) {
		runtime.GC()
	}
	return make([]byte, n)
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
