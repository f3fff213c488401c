package downloads

import (
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// A reader's window is how many chunks may be downloaded before it reads them. It starts at minWindow and
// grows by one for each chunk that the reader passes, so a short read wastes little. It is limited to the
// reader's share of the cache, so that chunks stay there until they are read.
//
// A request fetches half a window, up to maxSpan. Stores charge per request, and reach their throughput
// only with ranges of 8 MiB or more.
const (
	minWindow = 8
	maxWindow = 64
	maxSpan   = 16
)

// ReadAhead downloads what a consumer will need after it has read the offsets from first up to next.
func (c *Cache) ReadAhead(v *tier.View, first, next id.Offset) {
	partition := v.Location.Partition
	c.mu.Lock()
	previous := c.readers.find(partition, first, next)
	c.mu.Unlock()
	// Chunks count as passed only at the next read, because a response may leave out its last batches.
	passed := v.Passed(previous.first, first)
	c.mu.Lock()
	for _, part := range passed {
		c.data.demote(part)
	}
	r := reader{ // it never moves back, because reads may complete out of order
		first: max(first, previous.first), next: max(next, previous.next),
		passed: min(previous.passed+len(passed), maxWindow), readAt: c.now,
	}
	c.readers.advance(partition, r)
	window := min(minWindow+r.passed, maxWindow, c.share())
	span := c.span(window)
	c.mu.Unlock()
	if window <= span {
		return
	}
	misses := v.Ahead(next, window-span, window)
	if r.passed > 0 { // chunks can be requested only once their index has arrived
		misses = append(misses, v.IndexesAhead(next, window)...)
	}
	c.prefetch(misses, span)
}

// prefetch downloads parts that no request waits for, as far as there is spare capacity.
func (c *Cache) prefetch(misses []*tier.Miss, span int) {
	c.mu.Lock()
	for _, m := range misses {
		// Some downloads are left for the parts that a request waits for.
		if c.active+len(c.queue) < c.maxActive*3/4 && !c.space(m.ID).has(m.ID) {
			c.request(m, span)
		}
	}
	c.mu.Unlock()
	c.start()
}

// share returns how many unread chunks each reader may have. A quarter of the cache is left for indexes,
// and for the chunks that are being read. Readers that have not read anything yet show in the queue.
func (c *Cache) share() int {
	return int(c.data.limit * 3 / 4 / int64(c.chunkBytes*max(1, c.readers.count, len(c.queue))))
}

// span returns how many chunks one request fetches for a reader with the given window.
func (c *Cache) span(window int) int { return min(max((min(window, c.share())+1)/2, 1), maxSpan) }
