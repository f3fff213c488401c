package downloads

import (
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"troupe/partitions"
	"troupe/partitions/tier"
)

const (
	// failureTime is how long the error of a download is returned without another attempt.
	failureTime = time.Second
	// slowTime is how long a download may deliver no part before readers get an error instead of waiting.
	slowTime = 10 * time.Second
	// idleTime is how long an unused chunk stays in the cache.
	idleTime = time.Minute
)

var errBusy = fmt.Errorf("%d downloads are already waiting", maxQueued)

// Getter is actors.Store.Get.
type Getter func(bucket, key string, offset, length int64, read func(io.Reader) error, done func(error))

// Cache is the broker's tier.Cache. It is safe for concurrent use.
type Cache struct {
	get        Getter
	buffers    func(size int) partitions.Buffer // may return nil
	chunkBytes int
	maxActive  int // downloads that run at once; each holds one part that the cache does not count yet

	mu  sync.Mutex
	now time.Duration // monotonic, as of the last Tick
	// Manifests have their own space, so that reads do not evict those that uploads and retention need.
	manifests, data lru
	// pending has the download of each part that is queued, has not arrived yet, or has failed recently.
	pending map[tier.PartID]*download
	queue   []*download
	failed  []*download // oldest first
	active  int
	readers readers
}

// New returns a cache with space for the given bytes of segments, and a quarter of that for manifests.
// Chunks are downloaded into the memory that buffers returns.
func New(get Getter, buffers func(size int) partitions.Buffer, bytes int64, chunkBytes, maxActive int) *Cache {
	return &Cache{
		get: get, buffers: buffers, chunkBytes: chunkBytes, manifests: lru{limit: bytes / 4}, data: lru{limit: bytes},
		pending: map[tier.PartID]*download{}, maxActive: maxActive,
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

// Wait downloads a part, and calls done with it on any goroutine, possibly before it returns. done gets
// its own reference, because the part may already be evicted by then. cancel makes the call of done
// unlikely; the download continues.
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
	switch d := c.request(m, c.span(minWindow)); {
	case d == nil:
		return nil, nil, errBusy
	case d.err != nil:
		return nil, nil, d.err
	case c.now-d.since >= slowTime:
		return nil, nil, fmt.Errorf("the download of %s has made no progress for %v", m.Location.URL(m.Key()), slowTime)
	default:
		d.waiters = append(d.waiters, w)
		return nil, d, nil
	}
}
