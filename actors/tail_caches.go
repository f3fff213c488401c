package actors

// tailCaches bounds what all replicas of a broker together keep in memory for fetches. Each has a bound of its own, which suits a few busy partitions:
// thousands of them would keep gigabytes. Above the common bound they drop their caches in turn, so each holds at most what was written to it in one
// round, and a busy one more than a quiet one. It belongs to the ticker.
type tailCaches struct {
	*shared
	next int // whose turn it is, as an index into the order of addresses
}

// dropCache tells a partition that it is its turn.
type dropCache struct{ unlogged }

// shrink has partitions drop their caches, which hold so many bytes in all, until the rest is within the bound.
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
