package wal

import (
	"math"
	"sort"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

// A log may hold millions of small queue entries in a row. This file lets lookups by index, offset
// and time pass over such a run without reading it: within a segment by its marks, and from segment to
// segment by the tree of timestamps.

// mark is the position of a queue entry that lies at least pointBytes after the previous point or
// mark. The next batch or gap therefore is a point, and no entry before that one has offsets.
type mark struct {
	at    int64
	index id.Index
}

// addQueueEntry notes a queue entry of the given size on disk.
func (x *sparse) addQueueEntry(at int64, index id.Index, size int64) {
	x.queueBytes += size - maxEntryOverhead
	var previous int64
	if n := len(x.points); n > 0 {
		previous = x.points[n-1].at
	}
	if n := len(x.marks); n > 0 {
		previous = max(previous, x.marks[n-1].at)
	}
	if at-previous >= pointBytes {
		x.marks = append(x.marks, mark{at, index})
	}
}

// markAt returns the last mark at or before an entry, or the zero mark.
func (x *sparse) markAt(index id.Index) mark {
	if i := sort.Search(len(x.marks), func(i int) bool { return x.marks[i].index > index }); i > 0 {
		return x.marks[i-1]
	}
	return mark{}
}

// skipRun returns the position of the next entry that may have offsets, if the index shows that the
// given entry has none. That is the end of the segment if no such entry follows.
func (v *view) skipRun(index id.Index) (next mark, ok bool) {
	x := v.index
	if x.queueBytes == 0 && len(x.marks) == 0 || x.damaged {
		return mark{}, false
	}
	i := sort.Search(len(x.points), func(i int) bool { return x.points[i].index > index })
	switch {
	case i > 0 && x.markAt(index).index < x.points[i-1].index:
		return mark{}, false
	case i == len(x.points):
		return mark{v.size, v.want}, true
	}
	return mark{x.points[i].at, x.points[i].index}, true
}

// skipRun moves the cursor over the run of queue entries that it is in, if there is one. It returns
// how many of the skipped bytes had already been read.
func (c *cursor) skipRun(v *view) (wasted int) {
	to, ok := v.skipRun(c.Expect)
	if !ok || to.at > c.size {
		return 0
	}
	if at := to.at - c.base; at <= int64(len(c.Bytes)) {
		wasted = int(at) - c.At
		c.At, c.Expect = int(at), to.index
		return wasted
	}
	wasted = len(c.Bytes) - c.At
	c.base, c.Walker = to.at, format.NewWalker(c.Owner, nil, to.index)
	return wasted
}

// anyOffsets is a time that a segment's newest reaches unless it is known to have no offsets.
const anyOffsets id.Timestamp = math.MinInt64 + 1

// nextWithOffsets returns the position of the first segment from i on that may have offsets.
func (l *Log) nextWithOffsets(i int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i >= len(l.segments) || l.segments[i].newest() >= anyOffsets {
		return i
	}
	return l.nextCandidate(i, anyOffsets)
}

// previousWithOffsets returns the position of the last segment up to i that may have offsets, or -1.
func (l *Log) previousWithOffsets(i int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i < 0 || l.segments[i].newest() >= anyOffsets {
		return i
	}
	return l.times().last(i, anyOffsets)
}

// SkipToOffsets implements partitions.Log.
func (l *Log) SkipToOffsets(from id.Index) (id.Index, error) {
	if err := l.beginRead(); err != nil {
		return 0, err
	}
	defer l.fileLock.RUnlock()
	l.mu.Lock()
	i, last := l.segmentOf(from), l.last
	l.mu.Unlock()
	for i >= 0 && from <= last {
		i = l.nextWithOffsets(i)
		if v, _ := l.viewAt(i); v.index == nil && v.known && v.bounds.queueBytes == 0 {
			return max(from, v.first), nil // a scan would find nothing to skip
		}
		v, ok, err := l.indexed(i)
		if !ok {
			return from, err
		}
		from = max(from, v.first)
		to, ok := v.skipRun(from)
		if !ok {
			break
		}
		from, i = to.index, i+1
		if from < v.want {
			break
		}
	}
	return from, nil
}

// ReadCost returns how much of the maxBytes of Log.Entries an entry uses. A queue entry may be much
// smaller than the header that a message between brokers gives it, so its frame counts too.
func ReadCost(e *partitions.Entry) int {
	if e.Type == partitions.EntryQueue {
		return FrameOverhead + len(e.Payload)
	}
	return len(e.Payload)
}
