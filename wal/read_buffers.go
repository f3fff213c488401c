package wal

import (
	"math/bits"
	"sync"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/fsys"
)

// Reading into new memory costs more than the read: the runtime zeroes it, the kernel faults its
// pages in, and the collector frees it again. So fetches read into pooled buffers.
//
// Buffer sizes are 2^k times 1, 1.25, 1.5 or 1.75, so less than a fifth of a buffer is unused.
const (
	minBufferBits = 12 // 4 KiB
	maxBufferBits = 27 // 128 MiB, which holds the largest batch
)

// bufferPools has the free buffers of each class. Those of large buffers stay empty: see largeBuffers.
var bufferPools [4*(maxBufferBits-minBufferBits) + 1]sync.Pool

// readBuffer is a pooled buffer, and the head of a list of those that one read has used.
type readBuffer struct {
	bytes []byte
	class int // index in bufferPools
	next  *readBuffer
}

// bufferClass returns the pool and the size of the smallest buffer for n bytes.
func bufferClass(n int) (class, size int) {
	if n <= 1<<minBufferBits {
		return 0, 1 << minBufferBits
	}
	shift := bits.Len(uint(n-1)) - 3
	quarters := (n-1)>>shift + 1 // 5 to 8
	return 4*(shift+2-minBufferBits) + quarters - 4, quarters << shift
}

// lease collects the buffers of one read.
type lease struct{ buffers *readBuffer }

// take returns n bytes with arbitrary content.
func (l *lease) take(n int) []byte {
	if n > 1<<maxBufferBits {
		return fsys.Allocate(n)
	}
	class, size := bufferClass(n)
	var b *readBuffer
	if size > fsys.LargeBufferBytes {
		b = largeBuffers.get(n)
	} else {
		b, _ = bufferPools[class].Get().(*readBuffer)
	}
	if b == nil {
		b = &readBuffer{bytes: fsys.Allocate(size), class: class}
	}
	b.next, l.buffers = l.buffers, b
	return b.bytes[:n:n]
}

// Release implements partitions.Lease.
func (l *lease) Release() {
	for b := l.buffers; b != nil; b = l.buffers {
		l.buffers, b.next = b.next, nil
		if len(b.bytes) > fsys.LargeBufferBytes {
			largeBuffers.put(b)
		} else {
			bufferPools[b.class].Put(b)
		}
	}
}

// LeaseBatches implements partitions.Log.
func (l *Log) LeaseBatches(from, until id.Offset, maxBytes int) ([][]byte, partitions.Lease, error) {
	buffers := new(lease)
	batches, err := l.readBatches(from, until, maxBytes, buffers)
	if len(batches) == 0 || buffers.buffers == nil {
		buffers.Release()
		return batches, nil, err
	}
	return batches, buffers, err
}
