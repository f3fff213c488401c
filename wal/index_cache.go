package wal

import (
	"sync"
	"unsafe"
)

// indexCacheBytes holds the sparse indexes of about 5 GiB of closed segments.
const indexCacheBytes = 16 << 20

// indexCache limits the memory of the sparse indexes of closed segments, for all logs of a directory.
// It evicts the oldest first, and the next read of that segment scans it again. A nil cache evicts nothing.
type indexCache struct {
	maxBytes int

	mu    sync.Mutex // no other lock is taken while it is held
	queue []cachedIndex
	bytes int
}

type cachedIndex struct {
	segment *segment
	index   *sparse
}

// size includes the segment, which the cache keeps in memory after its log has dropped it.
func (c cachedIndex) size() int {
	return int(unsafe.Sizeof(c)+unsafe.Sizeof(*c.segment)+unsafe.Sizeof(*c.index)) + cap(c.index.expiry.closed) +
		cap(c.index.points)*int(unsafe.Sizeof(point{})) + cap(c.index.marks)*int(unsafe.Sizeof(mark{}))
}

// add makes x the cached index of s. Nothing may change x afterwards.
func (c *indexCache) add(s *segment, x *sparse) {
	s.cached.Store(x)
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	added := cachedIndex{s, x}
	c.queue, c.bytes = append(c.queue, added), c.bytes+added.size()
	for c.bytes > c.maxBytes {
		oldest := c.queue[0]
		oldest.segment.cached.CompareAndSwap(oldest.index, nil)
		c.queue[0], c.queue, c.bytes = cachedIndex{}, c.queue[1:], c.bytes-oldest.size()
	}
}
