package tier

import (
	"iter"
	"sort"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Cache holds downloaded parts.
type Cache interface {
	// Get returns a part with a reference for the caller, or nil.
	Get(PartID) *Part
}

// View reads the tiered records of one State from a cache. The only error of its methods is a
// *Miss: the caller downloads that part, and tries again.
type View struct {
	Location Location
	State    State
	Cache    Cache
	// ChunkBytes is the size of chunks. It must be the same for all users of the cache.
	ChunkBytes int
}

// get returns a part from the cache, or the miss that is passed in.
func (v *View) get(m Miss) (*Part, *Miss) {
	m.ID.Partition = v.Location.Partition
	if p := v.Cache.Get(m.ID); p != nil {
		return p, nil
	}
	missed := m
	missed.Location, missed.state, missed.chunkBytes = v.Location, v.State, v.ChunkBytes
	return nil, &missed
}

// Manifest returns the state's manifest. It needs no download if that has no segment.
func (v *View) Manifest() (*Manifest, *Miss) {
	if s := &v.State; s.Segments == 0 {
		return &Manifest{Partition: v.Location.Partition, Name: s.Name, Start: s.Start, End: s.End}, nil
	}
	p, miss := v.get(Miss{ID: PartID{Name: v.State.Name, Number: manifestPart}})
	if miss != nil {
		return nil, miss
	}
	return p.manifest, nil
}

func (v *View) index(s *Segment) (*Part, *Miss) {
	return v.get(Miss{ID: PartID{Name: s.Upload, Number: indexPart}, segment: s})
}

// chunk returns the description of a chunk, for get.
func chunk(s *Segment, index *Part, number int) Miss {
	return Miss{ID: PartID{Name: s.Upload, Number: number}, segment: s, index: index}
}

// chunks yields the descriptions of the chunks from the one that holds an offset on. If it lacks a
// manifest or an index, it ends with that miss.
func (v *View) chunks(from id.Offset) iter.Seq2[Miss, *Miss] {
	return func(yield func(Miss, *Miss) bool) {
		m, miss := v.Manifest()
		for i := 0; miss == nil && m.find(from)+i < len(m.Segments); i++ {
			s := &m.Segments[m.find(from)+i]
			var x *Part
			if x, miss = v.index(s); miss != nil {
				break
			}
			for n := x.chunkOf(x.index.Find(from)); n+1 < len(x.chunks); n++ {
				if !yield(chunk(s, x, n), nil) {
					return
				}
			}
		}
		if miss != nil {
			yield(Miss{}, miss)
		}
	}
}

// Lease holds references to the chunks of some batches.
type Lease struct{ chunks []*Part }

// Release drops the references. The batches must not be used afterwards. A second call does nothing.
func (l *Lease) Release() {
	for _, p := range l.chunks {
		p.Release()
	}
	l.chunks = nil
}

// ReadBatches returns the first batch that ends after offset from, and as many following ones as are
// in the cache and fit into maxBytes. It returns none if only a gap is left. from must not be below
// State.Start. The batches share memory with the cache, and stay valid until the lease is released.
func (v *View) ReadBatches(from id.Offset, maxBytes int) (batches [][]byte, lease Lease, miss *Miss) {
	size := 0
	for c, miss := range v.chunks(from) {
		var p *Part
		if miss == nil {
			p, miss = v.get(c)
		}
		switch {
		case miss != nil && len(batches) == 0:
			return nil, Lease{}, miss
		case miss != nil:
			return batches, lease, nil
		}
		rest := endingAfter(p.batches, from)
		if len(batches) > 0 && len(rest) > 0 && size+len(rest[0]) > maxBytes {
			p.Release()
			break
		}
		lease.chunks = append(lease.chunks, p)
		for _, b := range rest {
			if size += len(b); size > maxBytes && len(batches) > 0 {
				return batches, lease, nil
			}
			batches = append(batches, b)
		}
	}
	return batches, lease, nil
}

func endingAfter(batches [][]byte, offset id.Offset) [][]byte {
	return batches[sort.Search(len(batches), func(i int) bool {
		_, next, _ := batch.Offsets(batches[i])
		return next > offset
	}):]
}

// Ahead returns the parts that a reader at an offset would miss within the next count chunks. It also
// gets the others of the next keep chunks, so that the cache counts them as used. Chunks count by Weight.
func (v *View) Ahead(from id.Offset, count, keep int) (misses []*Miss) {
	at := 0
	for c, miss := range v.chunks(from) {
		if miss != nil {
			if at < count {
				misses = append(misses, miss)
			}
			break
		}
		c.chunkBytes = v.ChunkBytes
		if at += c.Weight(); at > max(count, keep) {
			break
		}
		if p, miss := v.get(c); miss == nil {
			p.Release()
		} else if at <= count {
			misses = append(misses, miss)
		}
	}
	return misses
}

// IndexesAhead returns the missing indexes of the segments that follow the one at an offset, until those
// segments have about count chunks.
func (v *View) IndexesAhead(from id.Offset, count int) (misses []*Miss) {
	m, miss := v.Manifest()
	if miss != nil {
		return nil
	}
	for i := m.find(from) + 1; i < len(m.Segments) && count > 0; i++ {
		if _, miss := v.index(&m.Segments[i]); miss != nil {
			misses = append(misses, miss)
		}
		count -= 1 + int(m.Segments[i].Size/int64(v.ChunkBytes))
	}
	return misses
}

// Passed returns the chunks and indexes that a reader leaves behind when it moves from one offset to
// another. It ends at the first index that is not cached.
func (v *View) Passed(from, to id.Offset) (passed []PartID) {
	for c, miss := range v.chunks(from) {
		if miss != nil || c.index.index.Blocks[c.index.chunks[c.ID.Number+1].block-1].Next > to {
			break
		}
		c.ID.Partition = v.Location.Partition
		if passed = append(passed, c.ID); c.Following() == nil {
			passed = append(passed, c.index.ID)
		}
	}
	return passed
}

// FindSegment returns the first segment that ends after offset from and has a record of time t or
// later, or nil. It needs no download if t is later than all records.
func (v *View) FindSegment(t id.Timestamp, from id.Offset) (*Segment, *Miss) {
	if v.State.Newest < t {
		return nil, nil
	}
	m, miss := v.Manifest()
	if miss != nil {
		return nil, miss
	}
	for i := m.find(from); i < len(m.Segments); i++ {
		if m.Segments[i].Newest >= t {
			return &m.Segments[i], nil
		}
	}
	return nil, nil
}

// FindTime returns the base offset and max timestamp of the first batch that ends after offset from
// and has a record of time t or later. If that batch starts below from, the offset is from.
func (v *View) FindTime(t id.Timestamp, from id.Offset) (at id.Offset, stamp id.Timestamp, found bool, miss *Miss) {
	for !found {
		var s *Segment
		if s, miss = v.FindSegment(t, from); s == nil {
			return 0, 0, false, miss
		}
		if at, stamp, found, miss = v.findInSegment(s, t, from); miss != nil {
			return 0, 0, false, miss
		}
		from = s.Next
	}
	return at, stamp, true, nil
}

func (v *View) findInSegment(
	s *Segment, t id.Timestamp, from id.Offset,
) (at id.Offset, stamp id.Timestamp, found bool, miss *Miss) {
	x, miss := v.index(s)
	if miss != nil {
		return 0, 0, false, miss
	}
	for i := x.index.Find(from); i < len(x.index.Blocks); i++ {
		block := &x.index.Blocks[i]
		if block.Newest < t {
			continue
		}
		p, miss := v.get(chunk(s, x, x.chunkOf(i))) // lookups are rare, so it is not released
		if miss != nil {
			return 0, 0, false, miss
		}
		for _, b := range endingAfter(p.batches, max(from, block.First)) {
			h, _ := batch.ParseHeader(b)
			if h.BaseOffset >= block.Next {
				break
			}
			if stamp = h.MaxTimestamp; stamp < 0 { // it counts by the time of its upload
				stamp = block.Newest
			}
			if h.Records > 0 && stamp >= t {
				return max(h.BaseOffset, from), stamp, true, nil
			}
		}
	}
	return 0, 0, false, nil
}

// StartKeeping returns the highest end of a segment after which the other segments take at least the
// given number of bytes, or 0 if there is none.
func (v *View) StartKeeping(bytes int64) (id.Offset, *Miss) {
	switch {
	case bytes <= 0:
		return v.State.End, nil
	case bytes >= v.State.Bytes:
		return 0, nil
	}
	m, miss := v.Manifest()
	if miss != nil {
		return 0, miss
	}
	start, rest := id.Offset(0), v.State.Bytes
	for i := range m.Segments {
		if rest -= m.Segments[i].Size; rest < bytes {
			break
		}
		start = m.Segments[i].Next
	}
	return start, nil
}
