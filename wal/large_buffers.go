package wal

import (
	"slices"
	"sync"
	"weak"

	"troupe/wal/internal/fsys"
)

// A read learns the size of a batch only from the log, so no budget has counted a large one when its buffer is
// allocated. The broker bounds how many reads run at once. This file keeps finished ones from adding to that.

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

// AwaitHeap waits for collections while n more bytes would exceed Go's memory limit. Logs do that before they allocate a
// large buffer, and so should the code that fills them.
func AwaitHeap(n int) { fsys.AwaitHeap(n) }

// release returns the buffers of an Append to their pool, without any large one.
func (b *buffers) release() {
	fsys.DropLargeBuffer(&b.batch)
	bufferPool.Put(b)
}
