package queues

import (
	"cmp"
	"slices"

	"troupe/partitions/batch"
)

const (
	// maxReleasedBytes bounds schedule.released, apart from one record.
	maxReleasedBytes = 4 << 20
	// maxRunBytes bounds a batch of released records, apart from one record.
	maxRunBytes = 256 << 10
)

// dueZone returns the first zone with a due record in memory, or nil.
func (s *schedule) dueZone() *zone {
	if z := s.loaded.top(); z != nil && z.Cursor.Time <= s.cutoff() && !s.blind() {
		return z
	}
	return nil
}

// ready returns how many records could be released at least.
func (s *schedule) ready() int {
	if z := s.dueZone(); z != nil {
		return z.due(s.cutoff())
	}
	return 0
}

// release makes up to want due records available, and reports whether there were any.
func (s *schedule) release(want int) (bool, error) {
	q, cutoff := s.queue, s.cutoff()
	want = min(want, int(MaxUnfinished-q.unfinished()))
	if q.leader.keptFull() { // any of the records could end up there
		want = 0
	}
	var records []timedRecord
	bytes := s.released.bytes
	more := func() bool { return len(records) < want && bytes < maxReleasedBytes }
	for z := s.dueZone(); z != nil && more(); z = s.dueZone() {
		for len(z.records) > 0 && z.records[0].Time <= cutoff && more() {
			r := z.take()
			records, bytes, z.Count = append(records, r), bytes+r.size(), z.Count-1
			if z == s.open {
				s.floor = maxCursor(s.floor, r.Cursor)
			}
		}
		s.change(z)
	}
	if len(records) == 0 {
		return false, nil
	}
	// After a redrive or a lost entry, a record can be unfinished already.
	records = slices.DeleteFunc(records, func(r timedRecord) bool { return q.at(r.Offset).Phase != Finished })
	slices.SortFunc(records, func(a, b timedRecord) int { return cmp.Compare(a.Offset, b.Offset) })
	u := q.update()
	for i := range records {
		u.set(Range{Span: Span{records[i].Offset, records[i].Offset + 1}, Phase: Available})
	}
	if q.keys != nil { // scheduling was replaced by key order, and an index cannot revive records
		q.keys = newKeyIndex()
	}
	if err := s.commit(&u); err != nil {
		return false, err
	}
	s.pack(records)
	return true, nil
}

// pack keeps ascending records for their delivery, which would otherwise read and send whole batches.
// Each batch has consecutive offsets, because a missing one would count as compacted.
func (s *schedule) pack(records []timedRecord) {
	var packer batch.Packer
	size := 0
	for i := range records {
		size += batch.HeaderSize + records[i].size()
	}
	block := make([]byte, 0, size)
	for len(records) > 0 {
		first, n := records[0].Offset, 0
		packer.Begin(first, &batch.Header{Term: records[0].term, Attributes: records[0].attributes})
		for ; n < len(records); n++ {
			r := &records[n]
			raw := batch.RawRecord{Offset: r.Offset, Timestamp: r.Time, Fields: r.fields}
			if n > 0 && (r.Offset != records[n-1].Offset+1 ||
				!packer.Accepts(&batch.Header{Term: r.term, Attributes: r.attributes}, &raw, maxRunBytes)) {
				break
			}
			packer.Add(&raw)
		}
		packed, _ := packer.Finish() // only compression can fail
		block = append(block, packed...)
		packed = slices.Clip(block[len(block)-len(packed):])
		s.released.insert(chunk{Span: Span{first, records[n-1].Offset + 1}, batch: packed})
		records = records[n:]
	}
}

// dropDelivered frees the released batches that have no available record.
func (s *schedule) dropDelivered() {
	w := &s.released
	w.chunks = slices.DeleteFunc(w.chunks, func(c chunk) bool {
		for r := range s.queue.cover(c.Span) {
			if r.Phase == Available {
				return false
			}
		}
		w.bytes -= c.size()
		return true
	})
	if len(w.chunks) == 0 && !s.busy {
		w.chunks = nil
	}
}
