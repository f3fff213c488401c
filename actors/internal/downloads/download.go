package downloads

import (
	"io"
	"math/bits"
	"slices"
	"time"

	"troupe/partitions/tier"
)

// maxQueued is how many downloads may wait for their turn.
const maxQueued = 1024

// download fetches consecutive parts of one object with one request. Each part is cached as soon as it
// has arrived, so a large request delays no reader.
type download struct {
	parts   []*tier.Miss  // that have not arrived yet
	since   time.Duration // when it was created, last delivered a part, or failed
	waiters []*waiter
	err     error
}

type waiter struct {
	id   tier.PartID
	done func(*tier.Part, error)
}

// request returns the download of a part that is not cached. If there is none, it queues one of up to
// span chunks. It returns nil if the queue is full.
func (c *Cache) request(m *tier.Miss, span int) *download {
	if d := c.pending[m.ID]; d != nil || len(c.queue) >= maxQueued {
		return d
	}
	d := &download{since: c.now}
	for ; m != nil; m = m.Following() {
		if span -= m.Weight(); len(d.parts) > 0 && (span < 0 || c.pending[m.ID] != nil || c.data.has(m.ID)) {
			break
		}
		d.parts, c.pending[m.ID] = append(d.parts, m), d
	}
	c.queue = append(c.queue, d)
	return d
}

// start starts queued downloads while there is capacity.
func (c *Cache) start() {
	for d := c.next(); d != nil; d = c.next() {
		first := d.parts[0]
		offset, _ := first.Range()
		last, size := d.parts[len(d.parts)-1].Range()
		c.get(first.Location.Bucket, first.Key(), offset, last+int64(size)-offset,
			func(body io.Reader) error { return c.receive(d, body) }, func(err error) { c.finish(d, err) })
	}
}

func (c *Cache) next() *download {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.queue) == 0 || c.active == c.maxActive {
		return nil
	}
	d := c.queue[0]
	c.queue = slices.Delete(c.queue, 0, 1)
	c.active++
	return d
}

// receive reads, verifies and delivers the parts of a download. A corrupt part does not affect the others.
func (c *Cache) receive(d *download, body io.Reader) error {
	for _, m := range d.parts {
		data, buffer := c.allocate(m)
		if _, err := io.ReadFull(body, data); err != nil {
			return err
		}
		part, err := m.Decode(data, buffer)
		c.deliver(d, part, err, true)
	}
	return nil
}

// allocate returns memory for a part, and its buffer if it is reusable. Usual sizes are rounded up to
// a power of two, so that an evicted chunk's buffer fits the next chunk, and few are spare.
func (c *Cache) allocate(m *tier.Miss) ([]byte, tier.Buffer) {
	_, size := m.Range()
	if m.ID.IsChunk() {
		if buffer := c.buffers(max(size, min(1<<bits.Len(uint(size-1)), c.chunkBytes))); buffer != nil {
			return buffer.Bytes()[:size], buffer
		}
	}
	return make([]byte, size), nil
}

// deliver passes the result for a download's next part to the cache and to its waiters. The cache takes
// over the caller's reference. If remember is set, an error is also returned to later readers.
func (c *Cache) deliver(d *download, part *tier.Part, err error, remember bool) {
	c.mu.Lock()
	m := d.parts[0]
	d.parts, d.since = d.parts[1:], c.now
	delete(c.pending, m.ID)
	var served []*waiter
	d.waiters = slices.DeleteFunc(d.waiters, func(w *waiter) bool {
		if w.id == m.ID {
			served = append(served, w)
		}
		return w.id == m.ID
	})
	if err == nil {
		for range served {
			part.Retain()
		}
		c.space(m.ID).add(part, c.now)
	} else if remember {
		failed := &download{parts: []*tier.Miss{m}, since: c.now, err: err}
		c.pending[m.ID], c.failed = failed, append(c.failed, failed)
	}
	c.mu.Unlock()
	for _, w := range served {
		w.done(part, err)
	}
}

// finish ends a download. Its error applies to the parts that have not arrived. Only the first of them
// remembers it, because the object may be truncated or unreadable just there.
func (c *Cache) finish(d *download, err error) {
	for i := range d.parts {
		c.deliver(d, nil, err, i == 0)
	}
	c.mu.Lock()
	c.active--
	c.mu.Unlock()
	c.start()
}
