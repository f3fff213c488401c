package actors

import (
	"math/bits"
	"sync"
	"sync/atomic"

	"troupe/partitions"
)

// Entries above 1<<minBufferBits bytes, and up to 1<<maxBufferBits, get pooled buffers. Each doubling
// has 1<<bufferStepBits sizes, so a buffer wastes at most an eighth, like Go's allocator.
const (
	minBufferBits  = 12
	maxBufferBits  = 21
	bufferStepBits = 3
)

// bufferPools has the free buffers of each size. The garbage collector frees those that stay unused.
var bufferPools [(maxBufferBits - minBufferBits) << bufferStepBits]sync.Pool

// entryBuffer implements partitions.Buffer.
type entryBuffer struct {
	bytes      []byte
	references atomic.Int32
	pool       *sync.Pool // nil: it is poisoned instead of reused
}

// entryBuffers returns the source of a replica's buffers.
func (s *shared) entryBuffers() func(size int) partitions.Buffer {
	if s.check {
		return poisoningBuffer
	}
	return pooledBuffer
}

// poolFor returns the pool for buffers of at least size bytes, and their size. It returns nil if that size is
// not pooled.
func poolFor(size int) (pool *sync.Pool, pooledSize int) {
	if size <= 1<<minBufferBits || size > 1<<maxBufferBits {
		return nil, 0
	}
	doubling := bits.Len(uint(size-1)) - 1
	shift := doubling - bufferStepBits
	steps := (size - 1) >> shift
	return &bufferPools[(doubling-minBufferBits-1)<<bufferStepBits+steps], (steps + 1) << shift
}

// pooledBuffer returns a buffer of at least size bytes, or nil if that size is not pooled.
func pooledBuffer(size int) partitions.Buffer {
	pool, size := poolFor(size)
	if pool == nil {
		return nil
	}
	b, ok := pool.Get().(*entryBuffer)
	if !ok {
		b = &entryBuffer{bytes: make([]byte, size), pool: pool}
	}
	b.references.Store(1)
	return b
}

// AllocateFrame returns the memory for a frame that Node.Receive will get. It is not zeroed. A large append
// returns to its pool once the follower has stored and evicted it.
func AllocateFrame(size int) []byte {
	if b := pooledBuffer(size); b != nil {
		return b.Bytes()[:size]
	}
	return make([]byte, size)
}

// frameBuffer returns a Buffer that puts a frame into a pool, or nil if its memory fits none. The caller must
// own the frame.
func frameBuffer(frame []byte) partitions.Buffer {
	pool, size := poolFor(cap(frame))
	if pool == nil || size != cap(frame) {
		return nil
	}
	b := &entryBuffer{bytes: frame[:size], pool: pool}
	b.references.Store(1)
	return b
}

// poisoningBuffer returns a buffer that is overwritten when it is released, so that a simulation
// detects any later use.
func poisoningBuffer(size int) partitions.Buffer {
	b := &entryBuffer{bytes: make([]byte, size)}
	b.references.Store(1)
	return b
}

// poison is the content of a released poisoningBuffer.
const poison = 0xdb

// Bytes implements partitions.Buffer.
func (b *entryBuffer) Bytes() []byte { return b.bytes }

// Retain implements partitions.Buffer.
func (b *entryBuffer) Retain() { b.references.Add(1) }

// Release implements partitions.Buffer.
func (b *entryBuffer) Release() {
	switch left := b.references.Add(-1); {
	case left > 0:
	case left < 0:
		panic("actors: an entry's buffer was released too often")
	case b.pool != nil:
		b.pool.Put(b)
	default:
		for i := range b.bytes {
			b.bytes[i] = poison
		}
	}
}
