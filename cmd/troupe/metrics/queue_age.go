package metrics

import (
	"maps"
	"slices"
	"sync"
	"time"

	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// position is an offset in a partition.
type position struct {
	partition id.Partition
	offset    id.Offset
	// In a scheduled queue, a record's age counts from delay after its timestamp.
	scheduled bool
	delay     time.Duration
}

// status returns that of a queue whose oldest record is at the position.
func (p position) status() *queues.Status {
	s := &queues.Status{Start: p.offset, Waiting: 1}
	if p.scheduled {
		s.Schedule = &queues.ScheduleStatus{Head: p.offset, Delay: p.delay}
	}
	return s
}

// oldestFunc is exchange.Queues.Oldest.
type oldestFunc func(id.Partition, *queues.Status, func(id.Timestamp))

// maxStampReads bounds the batches that one scrape reads at a time.
const maxStampReads = 8

// stampCache finds the timestamps of batches. It keeps the results of one scrape for the next, so a
// queue that does not advance costs no read.
type stampCache struct {
	mu    sync.Mutex
	known map[position]id.Timestamp // replaced, and never modified
}

// lookup returns the timestamp of the batch at each position. It leaves out those that have none,
// or cannot be read within observeTimeout.
func (c *stampCache) lookup(positions []position, oldest oldestFunc) map[position]id.Timestamp {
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
	readStamps(slices.Collect(maps.Keys(unknown)), oldest, stamps)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.known = stamps
	return stamps
}

func readStamps(positions []position, oldest oldestFunc, stamps map[position]id.Timestamp) {
	type result struct {
		position
		stamp id.Timestamp
	}
	results, timeout := make(chan result, maxStampReads), time.After(observeTimeout)
	for started, ended := 0, 0; ended < len(positions); ended++ {
		for ; started < min(len(positions), ended+maxStampReads); started++ {
			p := positions[started]
			oldest(p.partition, p.status(), func(t id.Timestamp) { results <- result{p, t} })
		}
		select {
		case r := <-results:
			if r.stamp >= 0 {
				stamps[r.position] = r.stamp
			}
		case <-timeout:
			return
		}
	}
}

// oldestAge returns the highest age among the batches at some positions. ok is false if none of them
// has a known timestamp.
func oldestAge(positions []position, stamps map[position]id.Timestamp, now time.Time) (age time.Duration, ok bool) {
	for _, p := range positions {
		if stamp, found := stamps[p]; found {
			age, ok = max(age, now.Sub(time.UnixMilli(int64(stamp)))), true
		}
	}
	return age, ok || len(positions) == 0
}
