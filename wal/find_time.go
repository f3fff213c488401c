package wal

import (
	"sort"

	"troupe/partitions/id"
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
	inSegment func(i int, t id.Timestamp, from id.Offset) (span, bool, error),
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
				return max(s.base, from), s.newest, ok && s.next <= until, err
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
func (l *Log) firstBatch(i int, from id.Offset) (s span, ok bool) {
	v, _ := l.viewAt(i)
	if v.index != nil || v.bounds.base != from || v.size <= pointBytes {
		return span{}, false
	}
	c, err := l.open(v, 0, v.first, 0)
	if err != nil {
		return span{}, false
	}
	defer c.close()
	for !ok && c.base+int64(c.at) < pointBytes {
		st, more, err := c.next()
		if err != nil || !more || st.bad {
			break
		}
		s, ok = batchSpan(&st.frame.Entry)
	}
	return s, ok
}

// timeInSegment finds the first batch that is young enough and ends above from, if segment i has one.
func (l *Log) timeInSegment(i int, t id.Timestamp, from id.Offset) (s span, found bool, err error) {
	if s, ok := l.firstBatch(i, from); ok && s.newest >= t {
		return s, true, nil
	}
	v, _, err := l.indexed(i)
	if err != nil {
		return span{}, false, err
	}
	if v.index.damaged {
		return span{}, false, l.damaged(v, 0, v.first)
	}
	l.mu.Lock()
	at, index, _ := v.index.atTime(t)
	l.mu.Unlock()
	if later, i := v.index.atOffset(v.first, from); later > at {
		at, index = later, i
	}
	c, err := l.open(v, at, index, pointBytes)
	if err != nil {
		return span{}, false, err
	}
	defer c.close()
	for {
		c.skipRun(&v)
		st, ok, err := c.next()
		if st.bad && err == nil {
			err = l.damaged(v, c.base+int64(st.at), c.expect)
		}
		if err != nil || !ok {
			return span{}, false, err
		}
		if s, ok := batchSpan(&st.frame.Entry); ok && s.newest >= t && s.next > from {
			return s, true, nil
		}
	}
}
