package queues

import (
	"fmt"
	"sort"
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// admission moves the Next of a scheduled queue. Each record becomes available or waits in the open zone.
type admission struct {
	*schedule
	update Update
	cutoff id.Timestamp
	free   int64 // how many more records may become available
	// parks makes due records wait too.
	parks bool
	// added has the records that were put into the open zone, but not yet into its upcoming.
	added []timedRecord
}

// admit is queue.admitChunks for a scheduled queue. With a want of 0, it parks the records.
func (s *schedule) admit(c *chunk, want int64) error {
	q := s.queue
	free := MaxUnfinished - q.unfinished()
	a := admission{schedule: s, update: q.update(), cutoff: s.cutoff(), free: free, parks: want == 0}
	for c != nil && a.update.Next < q.end() && (a.parks || free-a.free < want) && a.addChunk(c) {
		c = q.window.find(a.update.Next)
	}
	a.flush()
	switch {
	case a.update.Next == q.Next:
		q.startRead([]Span{{q.Next, q.end()}}, largeReadBytes)
		return errReading
	case len(a.update.Ranges) == 0:
		q.moveNext(a.update.Next)
		return nil
	}
	return s.commit(&a.update)
}

// addChunk admits the rest of a chunk, unless that needs its timestamps and they are not decoded.
func (a *admission) addChunk(c *chunk) bool {
	u := &a.update
	span := Span{u.Next, min(c.Next, a.queue.end())}
	switch {
	case c.batch == nil:
		c.skip(span, u)
	case a.allAvailable(c, span):
	case c.timed == nil:
		return false
	default:
		i := sort.Search(len(c.timed), func(i int) bool { return c.timed[i].Offset >= span.First })
		unavailable := span.First // the offsets from here to the current record
		for ; i < len(c.timed) && c.timed[i].Offset < span.Next; i++ {
			if r := &c.timed[i]; !a.addRecord(r) {
				u.finish(Span{unavailable, r.Offset})
				unavailable = r.Offset + 1
			}
		}
		u.finish(Span{unavailable, span.Next})
	}
	u.Next = span.Next
	a.logBytes += len(c.batch)
	if a.open != nil && (a.logBytes >= maxZoneLogBytes || u.Next-a.open.First >= maxZoneOffsets) {
		a.flush()
		a.open = nil
	}
	return true
}

// finish adds a span to the update as Finished, unless it is empty.
func (u *Update) finish(s Span) {
	if s.First < s.Next {
		u.set(Range{Span: s})
	}
}

// allAvailable admits the records of a batch at once, if its header shows that none of them waits.
func (a *admission) allAvailable(c *chunk, s Span) bool {
	h, _ := batch.ParseHeader(c.batch)
	last := Cursor{h.MaxTimestamp, s.Next - 1}
	waits := a.parks || last.Time > a.cutoff || a.open != nil && !last.less(a.open.Cursor)
	if waits || h.Compacted() || a.free < int64(s.Len()) {
		return false
	}
	a.free, a.floor = a.free-int64(s.Len()), maxCursor(a.floor, last)
	return true
}

// addRecord admits a record, and reports whether it waits.
func (a *admission) addRecord(r *timedRecord) bool {
	z := a.open
	fits := z != nil && a.floor.less(r.Cursor)
	// A due record that does not fit the open zone is not parked, because it would end that zone.
	parked := a.parks && (z == nil || fits)
	covered := z != nil && !r.less(z.Cursor)
	if r.Time <= a.cutoff && a.free > 0 && !parked && !covered {
		a.free, a.floor = a.free-1, maxCursor(a.floor, r.Cursor)
		return false
	}
	if !fits {
		a.flush()
		z = &zone{upcoming: newUpcoming(lastCursor)}
		z.First, z.Cursor, z.Latest = r.Offset, r.Cursor, r.Time
		a.zones, a.open, a.floor, a.logBytes = append(a.zones, z), z, firstCursor, 0
	}
	z.Next, z.Count, z.Cursor, z.Latest = r.Offset+1, z.Count+1, minCursor(z.Cursor, r.Cursor), max(z.Latest, r.Time)
	a.added = append(a.added, *r)
	return true
}

// flush completes the change of the open zone.
func (a *admission) flush() {
	if len(a.added) == 0 {
		return
	}
	z := a.open
	if z.First >= a.queue.Next {
		z.stored = z.Cursor
	}
	if l := a.loadOf(z); l != nil {
		l.arrive(a.added, a.limit())
	}
	z.add(a.added, a.budget(z.bytes))
	a.change(z)
	a.added = a.added[:0]
}

// park admits a backlog that the workers do not take, and returns when to call it again at the latest.
func (s *schedule) park() time.Duration {
	q, now := s.queue, s.queue.leader.view.Now
	// Half of the state is left for records that are not due, and for the other queues.
	for q.config.Scheduled && q.Next < q.end() && q.leader.size() < MaxStateBytes/2 {
		if s.parkAt == Never {
			s.parkAt = q.used + parkAfter
		}
		if now < s.parkAt {
			return s.parkAt
		}
		switch err := s.admit(q.chunkAt(q.Next), 0); {
		case err == errReading:
			return Never
		case err != nil:
			return now
		}
	}
	s.parkAt = Never
	return Never
}

// decodeTimes sets c.timed. Records above horizon get no fields.
func (c *chunk) decodeTimes(d *batch.Decompressor, horizon id.Timestamp) error {
	h, _ := batch.ParseHeader(c.batch)
	t := timedRecords{records: make([]timedRecord, 0, min(h.Records, maxZoneOffsets))}
	err := d.Scan(c.batch, func(r batch.RawRecord) bool {
		t.add(&h, &r, r.Timestamp <= horizon && t.bytes < maxLoadBytes)
		return true
	})
	if err != nil {
		return fmt.Errorf("%w at offset %d: %v", ErrUndecodable, c.First, err)
	}
	c.timed, c.timedBytes = t.records, t.bytes
	return nil
}
