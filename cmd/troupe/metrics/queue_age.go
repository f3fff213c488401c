package metrics

import (
	"maps"
	"slices"
	"sync"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// position is an offset in a partition.
type position struct {
	partition id.Partition
	offset    id.Offset
}

// fetchFunc is actors.Router.Fetch.
type fetchFunc func(id.Partition, partitions.Fetch, func(partitions.FetchAnswer)) (stop func())

// maxStampReads bounds the batches that one scrape reads at a time.
const maxStampReads = 8

// stampCache finds the timestamps of batches. It keeps the results of one scrape for the next, so a
// queue that does not advance costs no read.
type stampCache struct {
	mu    sync.Mutex
	known map[position]id.Timestamp // replaced, and never modified
}

// lookup returns the timestamp of the batch at each position, or a negative one if it has none. It
// leaves out the positions that cannot be read within patience.
func (c *stampCache) lookup(positions []position, fetch fetchFunc) map[position]id.Timestamp {
	c.mu.Lock()
	known := c.known
	c.mu.Unlock()
	stamps, unknown := map[position]id.Timestamp{}, map[position]bool{}
	for _, p := range positions {
		if stamp, ok := known[p]; ok {
			stamps[p] = stamp
		} else {
			unknown[p] = true
		}
	}
	readStamps(slices.Collect(maps.Keys(unknown)), fetch, stamps)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.known = stamps
	return stamps
}

func readStamps(positions []position, fetch fetchFunc, stamps map[position]id.Timestamp) {
	type result struct {
		position
		stamp id.Timestamp
		err   error
	}
	results, timeout := make(chan result, maxStampReads), time.After(patience)
	for started, ended := 0, 0; ended < len(positions); ended++ {
		for ; started < min(len(positions), ended+maxStampReads); started++ {
			p := positions[started]
			fetch(p.partition, partitions.Fetch{Offset: p.offset, MaxBytes: 1}, func(a partitions.FetchAnswer) {
				r := result{p, -1, a.Err}
				if len(a.Batches) > 0 {
					h, err := batch.ParseHeader(a.Batches[0])
					r.stamp, r.err = h.MaxTimestamp, err
				}
				if a.Lease != nil {
					a.Lease.Release()
				}
				results <- r
			})
		}
		select {
		case r := <-results:
			if r.err == nil {
				stamps[r.position] = r.stamp
			}
		case <-timeout:
			return
		}
	}
}

// oldestAge returns the highest age among the batches at some positions. ok is false if none of them
// could be read.
func oldestAge(positions []position, stamps map[position]id.Timestamp, now time.Time) (age time.Duration, ok bool) {
	for _, p := range positions {
		stamp, read := stamps[p]
		if ok = ok || read; read && stamp >= 0 {
			age = max(age, now.Sub(time.UnixMilli(int64(stamp))))
		}
	}
	return age, ok || len(positions) == 0
}
