package queues

import (
	"slices"
	"sort"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// An available record can be not due: it was admitted before the queue was scheduled, or under a lower
// delay. The state does not say so, and the leader may have changed since. So a first delivery checks the
// batch's timestamps, and puts such records into a zone.

// premature returns a zone for the first available records in a span of a chunk that may not all be due.
// It ignores those within zones, which have released them.
func (s *schedule) premature(c *chunk, span Span) (Zone, bool) {
	q, cutoff := s.queue, s.cutoff()
	h, _ := batch.ParseHeader(c.batch)
	if h.MaxTimestamp <= cutoff {
		return Zone{}, false
	}
	for i := q.searchZones(span.First); span.First < span.Next; i++ {
		outside, next := span, span.Next
		if i < len(q.Zones) {
			outside.Next, next = min(span.Next, q.Zones[i].First), q.Zones[i].Next
		}
		if outside.First < outside.Next && !c.allDue(outside, cutoff) {
			return Zone{outside, int64(outside.Len()), firstCursor, h.MaxTimestamp}, true
		}
		span.First = next
	}
	return Zone{}, false
}

// allDue reports whether the timestamps of a span are decoded, and none is above cutoff.
func (c *chunk) allDue(s Span, cutoff id.Timestamp) bool {
	search := func(offset id.Offset) int {
		return sort.Search(len(c.timed), func(i int) bool { return c.timed[i].Offset >= offset })
	}
	return c.timed != nil &&
		!slices.ContainsFunc(c.timed[search(s.First):search(s.Next)], func(r timedRecord) bool { return r.Time > cutoff })
}

// recall makes the records of a zone from premature wait. The zone's first load releases the due ones.
func (s *schedule) recall(z Zone) error {
	u := s.queue.update()
	u.finish(z.Span)
	u.Zones = &ZoneUpdate{Changes: additions([]Zone{z})}
	if err := s.queue.commit(&u, nil); err != nil {
		return err
	}
	released := s.released // without them, their records would look premature too
	s.rebuild()
	s.released = released
	return nil
}
