package actors

// tailCaches limits the total size of the tail caches of a broker's replicas. Each cache has its
// own limit, which suits a few busy partitions, but thousands of them would hold gigabytes. Above
// the total limit, partitions drop their caches round-robin. Each then holds at most what was
// written to it in one round, so a busy one holds more than a quiet one. It belongs to the ticker.
type tailCaches struct {
	*shared
	next int // index of the next address to visit
}

// dropCache asks a partition to drop its tail cache.
type dropCache struct{ unlogged }

// shrink makes partitions drop their caches, whose total size is bytes, until the rest is within
// the limit.
func (c *tailCaches) shrink(all []*address, bytes int64) {
	for range all {
		if bytes <= c.limits.CacheBytes {
			return
		}
		a := all[c.next%len(all)]
		c.next = (c.next + 1) % len(all)
		if held := a.cached.Swap(0); held > 0 {
			bytes -= held
			c.send(a.pid, dropCache{})
		}
	}
}
