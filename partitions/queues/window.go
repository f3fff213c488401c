package queues

import (
	"iter"
	"slices"
	"sort"

	"troupe/partitions/id"
)

// chunk is a batch, or a span of offsets without deliverable records.
type chunk struct {
	Span
	batch []byte // nil if there are no records
	gap   bool   // no batch covers the offsets, so their records are lost
	// records is nil if every offset has a record, unless the keys were read.
	records []record
	// timed is set if a scheduled queue has read the batch in order to admit it.
	timed      []timedRecord
	timedBytes int
}

type record struct {
	offset id.Offset
	key    uint64 // see hashKey
}

func (c *chunk) size() int { return len(c.batch) + 16*cap(c.records) + c.timedBytes + 64 }

// within returns the decoded records in a span.
func (c *chunk) within(s Span) []record {
	search := func(offset id.Offset) int {
		return sort.Search(len(c.records), func(i int) bool { return c.records[i].offset >= offset })
	}
	return c.records[search(s.First):search(s.Next)]
}

// split divides a span of the chunk into parts, and reports for each whether its offsets have records.
func (c *chunk) split(s Span) iter.Seq2[Span, bool] {
	return func(yield func(Span, bool) bool) {
		if c.records == nil || len(c.records) == c.Len() {
			yield(s, c.batch != nil)
			return
		}
		for rest := c.within(s); s.First < s.Next; {
			part, present := s, len(rest) > 0 && rest[0].offset == s.First
			if present {
				for part.Next = s.First; len(rest) > 0 && rest[0].offset == part.Next; part.Next++ {
					rest = rest[1:]
				}
			} else if len(rest) > 0 {
				part.Next = rest[0].offset
			}
			s.First = part.Next
			if !yield(part, present) {
				return
			}
		}
	}
}

// skip adds to an update that a span of the chunk has no records. Those of a gap count as lost, unless it is the
// distance that a recovery keeps from an unknown number of them.
func (c *chunk) skip(s Span, u *Update) {
	if c.gap && c.Len() < id.RecoveryGap/2 {
		u.Totals.Trimmed += int64(s.Len())
	}
	u.set(Range{Span: s})
}

// windowBytes bounds the admitted batches that a queue keeps in memory, unless there are only two.
const windowBytes = 2 << 20

// window caches the batches that a queue is about to deliver, so that workers which take a few
// records each share one read.
type window struct {
	chunks []chunk // ascending and disjoint
	bytes  int     // the sum of their sizes
	// ahead is the second half of the last read of new records. The next one starts when State.Next
	// enters it, and reads aheadBytes.
	ahead      Span
	aheadBytes int
}

// search returns the index of the first chunk that ends above an offset.
func (w *window) search(offset id.Offset) int {
	return sort.Search(len(w.chunks), func(i int) bool { return w.chunks[i].Next > offset })
}

// find returns the chunk with an offset, or nil. It is valid until the window changes.
func (w *window) find(offset id.Offset) *chunk {
	if i := w.search(offset); i < len(w.chunks) && w.chunks[i].First <= offset {
		return &w.chunks[i]
	}
	return nil
}

// insert adds a chunk in place of those that it overlaps. Compaction changes batch boundaries.
func (w *window) insert(c chunk) {
	lo := w.search(c.First)
	hi := lo
	for ; hi < len(w.chunks) && w.chunks[hi].First < c.Next; hi++ {
		w.bytes -= w.chunks[hi].size()
	}
	w.chunks, w.bytes = slices.Replace(w.chunks, lo, hi, c), w.bytes+c.size()
}

// evict drops the chunks below start, and the oldest ones below next while the window is too large.
func (w *window) evict(start, next id.Offset) {
	for len(w.chunks) > 0 {
		c := &w.chunks[0]
		if c.Next > start && (c.Next > next || w.bytes <= windowBytes || len(w.chunks) <= 2) {
			return
		}
		w.bytes -= c.size()
		*c, w.chunks = chunk{}, w.chunks[1:]
	}
	w.chunks = nil
}
