package wal

import (
	"sort"

	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

// FindTime implements partitions.Log. It returns ErrDamaged if bytes that do not verify may have held the batch.
func (l *Log) FindTime(t id.Timestamp, from, until id.Offset) (at id.Offset, stamp id.Timestamp, found bool, err error) {
	return l.findTime(t, from, until, unlimited(), l.timeInSegment)
}

// FindTime implements partitions.SegmentIndex.
func (x *segmentIndex) FindTime(
	t id.Timestamp, from, until id.Offset, maxBytes int64,
) (at id.Offset, stamp id.Timestamp, found bool, err error) {
	return x.log.findTime(t, from, until, &scanBudget{bytes: maxBytes}, x.log.timeInSegment)
}

// findTime reads only the segment with the result, and those before it whose bounds are unknown.
func (l *Log) findTime(
	t id.Timestamp, from, until id.Offset, budget *scanBudget,
	inSegment func(i int, t id.Timestamp, from id.Offset) (format.Span, bool, error),
) (at id.Offset, stamp id.Timestamp, found bool, err error) {
	if err := l.beginRead(); err != nil {
		return 0, 0, false, err
	}
	defer l.fileLock.RUnlock()
	if at, stamp, found, err = l.compacted.findTime(t, from); found || err != nil {
		return at, stamp, found && at < until, err
	}
	from = at
	if lost := l.lostFront(); lost != nil {
		v, _, err := l.bounded(0, budget)
		if err != nil {
			return 0, 0, false, err
		}
		if !v.bounds.hasOffsets || v.bounds.base > from {
			return 0, 0, false, lost
		}
	}
	for i := 0; ; i++ {
		l.mu.Lock()
		i = l.nextCandidate(i, t)
		l.mu.Unlock()
		v, ok, err := l.bounded(i, budget)
		if err != nil || !ok {
			return 0, 0, false, err
		}
		switch b := v.bounds; {
		case b.hasOffsets && b.next <= from && !b.damagedEnd:
			last, err := l.lastBefore(i, from, budget)
			if err != nil {
				return 0, 0, false, err
			}
			i = max(i, last-1) // damage at the end of that one may have held the offset
		case b.damaged:
			return 0, 0, false, l.damaged(v, 0, v.first)
		case b.hasOffsets && b.base >= until:
			return 0, 0, false, nil
		case b.hasOffsets && b.newest >= t:
			if s, ok, err := inSegment(i, t, from); err != nil || ok {
				return max(s.Base, from), s.Newest, ok && s.Next <= until, err
			}
		}
	}
}

// lastBefore returns the position of the last segment that has offsets and only such below from. Segment i
// must be one. The log start is usually near it, so the search doubles its stride from there.
func (l *Log) lastBefore(i int, from id.Offset, budget *scanBudget) (last int, err error) {
	l.mu.Lock()
	n := len(l.segments)
	l.mu.Unlock()
	last = i
	reaches := func(j int) bool {
		if j >= n || err != nil {
			return true
		}
		next, place, failed := l.nextOffset(j, budget)
		if err = failed; err != nil || next > from {
			return true
		}
		last = max(last, place)
		return false
	}
	stride := 1
	for !reaches(i + stride) {
		i, stride = i+stride, 2*stride
	}
	sort.Search(stride-1, func(j int) bool { return reaches(i + 1 + j) })
	return last, err
}

// firstBatch returns the first batch of segment i, if that may spare a search from an offset the scan
// of the segment. After a start, retention looks up the oldest batch of every log. Errors are left
// to the scan.
func (l *Log) firstBatch(i int, from id.Offset) (s format.Span, ok bool) {
	v, _ := l.viewAt(i)
	if v.index != nil || v.bounds.base != from || v.size <= pointBytes {
		return format.Span{}, false
	}
	c, err := l.open(v, 0, v.first, 0)
	if err != nil {
		return format.Span{}, false
	}
	defer c.close()
	for !ok && c.base+int64(c.At) < pointBytes {
		st, more, err := c.next()
		if err != nil || !more || st.Bad {
			break
		}
		s, ok = format.BatchSpan(&st.Frame.Entry)
	}
	return s, ok
}

// timeInSegment finds the first batch that is young enough and ends above from, if segment i has one.
func (l *Log) timeInSegment(i int, t id.Timestamp, from id.Offset) (s format.Span, found bool, err error) {
	if s, ok := l.firstBatch(i, from); ok && s.Newest >= t {
		return s, true, nil
	}
	v, _, err := l.indexed(i)
	if err != nil {
		return format.Span{}, false, err
	}
	if v.index.damaged {
		return format.Span{}, false, l.damaged(v, 0, v.first)
	}
	l.mu.Lock()
	at, index, _ := v.index.atTime(t)
	l.mu.Unlock()
	if later, i := v.index.atOffset(v.first, from); later > at {
		at, index = later, i
	}
	c, err := l.open(v, at, index, pointBytes)
	if err != nil {
		return format.Span{}, false, err
	}
	defer c.close()
	for {
		c.skipRun(&v)
		st, ok, err := c.next()
		if st.Bad && err == nil {
			err = l.damaged(v, c.base+int64(st.At), c.Expect)
		}
		if err != nil || !ok {
			return format.Span{}, false, err
		}
		if s, ok := format.BatchSpan(&st.Frame.Entry); ok && s.Newest >= t && s.Next > from {
			return s, true, nil
		}
	}
}
