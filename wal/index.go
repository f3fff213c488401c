package wal

import (
	"sort"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

// pointBytes is the min distance between two points of a sparse index. A lookup reads and discards
// up to about this much. It is below the 16 KiB of a full batch from Kafka's Java producer, so that each of those
// has a point.
const pointBytes = 14 << 10

// sparse locates an entry, an offset or a time within a segment, approximately. It is built while appending or
// by a scan of the segment, and only its bounds are stored. A lookup returns the last point at or before its
// target, so a reader only walks forward.
type sparse struct {
	points []point
	marks  []mark
	expiry expiryTable
	// firstAppended is the append time of the first batch, or 0.
	firstAppended id.Timestamp
	bounds
}

// bounds are the offsets and times in one segment.
type bounds struct {
	// The offsets range from base to below next, and newest is the largest timestamp. All are zero unless
	// hasOffsets is set.
	base, next id.Offset
	newest     id.Timestamp
	hasOffsets bool
	// damaged is set if some bytes do not verify or entries are missing at the end, and damagedEnd if that is
	// so after the last batch.
	damaged, damagedEnd bool
	// queueBytes is the part of MinBatchBytes that is due to queue entries: their size on disk, less
	// maxEntryOverhead for each. It may be negative.
	queueBytes int64
}

// point is the position of one batch.
type point struct {
	at     int64
	index  id.Index
	base   id.Offset
	newest id.Timestamp // of this batch and the following ones before the next point
}

// add indexes a batch. Batches must be added in segment order.
func (x *sparse) add(at int64, index id.Index, s format.Span) {
	n := len(x.points)
	if n == 0 || at-x.points[n-1].at >= pointBytes {
		x.points = append(x.points, point{at: at, index: index, base: s.Base, newest: s.Newest})
	} else {
		x.points[n-1].newest = max(x.points[n-1].newest, s.Newest)
	}
	if n == 0 {
		x.base, x.newest, x.hasOffsets = s.Base, s.Newest, true
	}
	x.next, x.newest = s.Next, max(x.newest, s.Newest)
	if x.firstAppended == 0 {
		x.firstAppended = s.Appended
	}
	x.damagedEnd = false
	x.expiry.add(s)
}

// scan indexes a whole segment. want is the index that must follow its last entry, 0 when that is not known.
func scan(owner id.Replica, s SegmentBytes, want id.Index) (*sparse, error) {
	x := &sparse{}
	w := format.NewWalker(owner, s.Bytes, s.First)
	for {
		st, ok, err := w.Next()
		if err != nil {
			return nil, err
		}
		if !ok {
			break
		}
		if st.Bad {
			x.damaged, x.damagedEnd = true, true
			continue
		}
		if sp, ok := format.SpanOf(&st.Frame.Entry); ok {
			x.add(int64(st.At), st.Index, sp)
		} else if st.Frame.Entry.Type == partitions.EntryQueue {
			x.addQueueEntry(int64(st.At), st.Index, int64(st.End-st.At))
		}
	}
	if want != 0 && w.Expect != want {
		x.damaged, x.damagedEnd = true, true
	}
	return x, nil
}

// atIndex returns the last indexed position at or before an entry. first is the segment's first
// index.
func (x *sparse) atIndex(first, index id.Index) (at int64, from id.Index) {
	i := sort.Search(len(x.points), func(i int) bool { return x.points[i].index > index })
	at, from = 0, first
	if i > 0 {
		at, from = x.points[i-1].at, x.points[i-1].index
	}
	if m := x.markAt(index); m.index > from {
		return m.at, m.index
	}
	return at, from
}

// atOffset is like atIndex, for the batch that holds an offset.
func (x *sparse) atOffset(first id.Index, offset id.Offset) (at int64, from id.Index) {
	i := sort.Search(len(x.points), func(i int) bool { return x.points[i].base > offset })
	if i == 0 {
		return 0, first
	}
	return x.points[i-1].at, x.points[i-1].index
}

// readSize returns how many bytes to read at a position of a segment, to get batches of up to
// maxBytes. It stops shortly after the last point in range, because the rest of the range may be
// the start of a large batch that does not fit. It extends to a point that is near, so that a batch a
// little above pointBytes takes one read.
func (x *sparse) readSize(at, segmentSize int64, maxBytes int) int {
	end := at + min(int64(max(maxBytes, 0)), segmentSize) + pointBytes
	if end >= segmentSize && len(x.marks) == 0 {
		return int(segmentSize - at)
	}
	limit := segmentSize
	if i := sort.Search(len(x.marks), func(i int) bool { return x.marks[i].at > at }); i < len(x.marks) {
		limit = x.marks[i].at // a run of queue entries is skipped from there
	}
	end = min(end, limit)
	if i := sort.Search(len(x.points), func(i int) bool { return x.points[i].at > end }); i > 0 {
		end = min(end, max(x.points[i-1].at, at)+pointBytes)
		if i < len(x.points) && x.points[i].at <= end+pointBytes/4 {
			end = x.points[i].at
		}
	}
	return int(min(end, limit) - at)
}

// atTime returns the first point with a batch whose largest timestamp is at or after t.
func (x *sparse) atTime(t id.Timestamp) (at int64, from id.Index, ok bool) {
	for _, p := range x.points {
		if p.newest >= t {
			return p.at, p.index, true
		}
	}
	return 0, 0, false
}
