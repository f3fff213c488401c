package actors

// tailCaches limits the total size of the tail caches of a broker's replicas. Each cache has its
// own limit, which suits a few busy partitions, but thousands of them would hold gigabytes. Above
// the total limit, partitions drop their caches round-robin. Each then holds at most what was
// written to it in one round, so a busy one holds more than a quiet one. It belongs to the ticker.
type tailCaches struct {
	*shared
	next  int   // index of the next address to visit
	bytes int64 // the sum of schedule.cached
}

// dropCache asks a partition to drop its tail cache.
type dropCache struct{ unlogged }

// reset starts the total over, with other partitions.
func (c *tailCaches) reset(all []*address) {
	c.bytes = 0
	for _, a := range all {
		a.schedule.cached = 0
	}
}

// count updates the total after a partition's turn.
func (c *tailCaches) count(a *address) {
	cached := a.cached.Load()
	c.bytes, a.schedule.cached = c.bytes+cached-a.schedule.cached, cached
}

// shrink makes partitions drop their caches until the rest is within the limit.
func (c *tailCaches) shrink(all []*address) {
	for range all {
		if c.bytes <= c.limits.CacheBytes {
			return
		}
		a := all[c.next%len(all)]
		c.next = (c.next + 1) % len(all)
		if a.cached.Swap(0) > 0 {
			c.send(a.pid, dropCache{})
		}
		c.count(a)
	}
}
