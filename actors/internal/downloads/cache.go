package downloads

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"troupe/partitions/id"
	"troupe/partitions/tier"
)

const (
	maxActive = 8    // downloads that run at once
	maxQueued = 1024 // downloads that wait for their turn
	// maxSpan is how many chunks one download fetches, and maxAhead how many are read ahead. Both
	// shrink when there are many readers, so that chunks stay in the cache until they are read.
	maxSpan  = 4
	maxAhead = 12
	// failureTime is how long the error of a download is returned without another attempt.
	failureTime = time.Second
	// slowTime is the age of a download from which readers get an error instead of waiting.
	slowTime = 10 * time.Second
	// idleTime is how long an unused chunk stays in the cache.
	idleTime = time.Minute
)

var errBusy = fmt.Errorf("%d downloads are already waiting", maxQueued)

// Getter is actors.Store.Get.
type Getter func(bucket, key string, offset int64, into [][]byte, done func(error))

// Cache is the broker's tier.Cache. It is safe for concurrent use.
type Cache struct {
	get        Getter
	chunkBytes int

	mu  sync.Mutex
	now time.Duration // monotonic, as of the last Tick
	// Manifests have their own space, so that reads do not evict those that uploads and retention need.
	manifests, data lru
	// pending has the download of each part that is queued, running, or has failed recently.
	pending map[tier.PartID]*download
	queue   []*download
	failed  []*download // oldest first
	active  int
	readers readers
}

// download fetches consecutive parts of one object.
type download struct {
	parts   []*tier.Miss
	since   time.Duration // when it was created, or failed
	waiters []*waiter
	err     error
}

type waiter struct {
	id   tier.PartID
	done func(*tier.Part, error)
}

// New returns a cache with space for the given bytes of segments, and a quarter of that for manifests.
func New(get Getter, bytes int64, chunkBytes int) *Cache {
	return &Cache{
		get: get, chunkBytes: chunkBytes, manifests: lru{limit: bytes / 4}, data: lru{limit: bytes},
		pending: map[tier.PartID]*download{},
	}
}

// View returns a view of a state that reads this cache.
func (c *Cache) View(at tier.Location, s tier.State) tier.View {
	return tier.View{Location: at, State: s, Cache: c, ChunkBytes: c.chunkBytes}
}

func (c *Cache) space(id tier.PartID) *lru {
	if id.IsManifest() {
		return &c.manifests
	}
	return &c.data
}

// Get implements tier.Cache.
func (c *Cache) Get(id tier.PartID) *tier.Part {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.space(id).get(id, c.now)
}

// ReplaceManifest caches a manifest that was just committed, in place of its predecessor.
func (c *Cache) ReplaceManifest(old, committed *tier.Manifest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.manifests.remove(tier.ManifestPart(old).ID)
	c.manifests.add(tier.ManifestPart(committed), c.now)
}

// Bytes returns the memory that cached parts take.
func (c *Cache) Bytes() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.manifests.size + c.data.size
}

// Tick advances the monotonic time, and releases what has expired.
func (c *Cache) Tick(now time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = now
	c.data.expire(now - idleTime)
	for len(c.failed) > 0 && now-c.failed[0].since >= failureTime {
		c.forget(c.failed[0])
		c.failed = slices.Delete(c.failed, 0, 1)
	}
	c.readers.tick(now)
}

func (c *Cache) forget(d *download) {
	for _, m := range d.parts {
		if c.pending[m.ID] == d {
			delete(c.pending, m.ID)
		}
	}
}

// Wait downloads a part, and calls done with it on any goroutine, possibly before it returns. The
// part may already be evicted by then. cancel makes the call of done unlikely; the download continues.
func (c *Cache) Wait(m *tier.Miss, done func(*tier.Part, error)) (cancel func()) {
	w := &waiter{m.ID, done}
	part, d, err := c.join(m, w)
	if d == nil {
		done(part, err)
		return func() {}
	}
	c.start()
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		d.waiters = slices.DeleteFunc(d.waiters, func(other *waiter) bool { return other == w })
	}
}

// join adds a waiter to the download of a part, unless the result is already known.
func (c *Cache) join(m *tier.Miss, w *waiter) (*tier.Part, *download, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.space(m.ID).get(m.ID, c.now); p != nil {
		return p, nil, nil
	}
	switch d := c.request(m); {
	case d == nil:
		return nil, nil, errBusy
	case d.err != nil:
		return nil, nil, d.err
	case c.now-d.since >= slowTime:
		return nil, nil, fmt.Errorf("the download of %s has not finished after %v", m.Location.URL(m.Key()), slowTime)
	default:
		d.waiters = append(d.waiters, w)
		return nil, d, nil
	}
}

// fetch downloads parts that no request waits for.
func (c *Cache) fetch(misses []*tier.Miss) {
	c.mu.Lock()
	for _, m := range misses {
		if c.space(m.ID).byID[m.ID] == nil {
			c.request(m)
		}
	}
	c.mu.Unlock()
	c.start()
}

// ReadAhead downloads what a consumer will need after it has read the offsets from first up to next,
// unless downloads are queued.
func (c *Cache) ReadAhead(v *tier.View, first, next id.Offset) {
	c.mu.Lock()
	c.readers.advance(v.Location.Partition, first, next)
	ahead := min(c.share()-c.span(), maxAhead)
	if len(c.queue) > 0 {
		ahead = 0
	}
	c.mu.Unlock()
	if ahead > 0 {
		c.fetch(v.Ahead(next, ahead))
	}
}

// share returns how many unread chunks each reader may have. Half of the cache is left for the chunks
// that were read, because those are the more recently used. Readers that have not read anything yet
// show in the queue.
func (c *Cache) share() int {
	return int(c.data.limit / int64(2*c.chunkBytes*max(1, c.readers.count(), len(c.queue))))
}

func (c *Cache) span() int { return min(max(c.share()/3, 1), maxSpan) }

// request returns the download of a part that is not cached, and queues one if necessary. It returns
// nil if the queue is full.
func (c *Cache) request(m *tier.Miss) *download {
	if d := c.pending[m.ID]; d != nil || len(c.queue) >= maxQueued {
		return d
	}
	d := &download{since: c.now}
	for span := c.span(); m != nil && len(d.parts) < span; m = m.Following() {
		if c.pending[m.ID] != nil || c.space(m.ID).byID[m.ID] != nil {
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
		buffers := make([][]byte, len(d.parts))
		for i, m := range d.parts {
			_, size := m.Range()
			buffers[i] = make([]byte, size)
		}
		first := d.parts[0]
		offset, _ := first.Range()
		c.get(first.Location.Bucket, first.Key(), offset, buffers, func(err error) { c.finish(d, buffers, err) })
	}
}

func (c *Cache) next() *download {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.queue) == 0 || c.active == maxActive {
		return nil
	}
	d := c.queue[0]
	c.queue = slices.Delete(c.queue, 0, 1)
	c.active++
	return d
}

// finish verifies and caches the parts of a download, and calls its waiters. A corrupt part does not
// affect the others.
func (c *Cache) finish(d *download, buffers [][]byte, err error) {
	parts, errs := make([]*tier.Part, len(d.parts)), make([]error, len(d.parts))
	for i, m := range d.parts {
		if errs[i] = err; err == nil {
			parts[i], errs[i] = m.Decode(buffers[i])
		}
	}
	c.mu.Lock()
	c.active--
	c.forget(d)
	for i, m := range d.parts {
		if errs[i] == nil {
			c.space(m.ID).add(parts[i], c.now)
		} else if i == 0 || errors.Is(errs[i], tier.ErrCorrupt) {
			failed := &download{parts: d.parts[i : i+1], since: c.now, err: errs[i]}
			c.pending[m.ID], c.failed = failed, append(c.failed, failed)
		}
	}
	waiters := d.waiters
	d.waiters = nil
	c.mu.Unlock()
	for _, w := range waiters {
		i := w.id.Number - d.parts[0].ID.Number
		w.done(parts[i], errs[i])
	}
	c.start()
}
