package wal

import (
	"fmt"
	"sort"

	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

// This file has what compaction needs to know about the log's own segments.

// Roll implements partitions.CompactedStore.
func (s *compactedStore) Roll(below id.Offset) error {
	l := s.log
	l.writing.Lock()
	defer l.unlock()
	if err := l.writable(); err != nil {
		return err
	}
	last := l.segments[len(l.segments)-1]
	if last.index == nil || len(last.index.points) == 0 || last.index.points[0].base >= below {
		return nil
	}
	if err := l.rest(); err != nil || l.segments[len(l.segments)-1] != last {
		return err
	}
	return l.beginEmptySegment()
}

// FrontIndex implements partitions.CompactedStore.
func (s *compactedStore) FrontIndex(bytes int64) id.Index {
	l := s.log
	l.mu.Lock()
	defer l.mu.Unlock()
	closed, total := len(l.segments)-1, l.bytesFrom(0)
	if i := sort.Search(closed, func(i int) bool { return total-l.bytesFrom(i+1) >= bytes }); i < closed {
		return l.segments[i+1].first - 1
	}
	return l.last
}

// LogBytes implements partitions.CompactedStore.
func (s *compactedStore) LogBytes() int64 {
	s.log.mu.Lock()
	defer s.log.mu.Unlock()
	return s.log.bytesFrom(0)
}

// BytesFrom implements partitions.CompactedStore.
func (s *compactedStore) BytesFrom(index id.Index) (bytes int64, err error) {
	l := s.log
	if err := l.beginRead(); err != nil {
		return 0, err
	}
	defer l.fileLock.RUnlock()
	l.mu.Lock()
	i := l.segmentOf(index)
	bytes = l.bytesFrom(max(i, 0))
	atEnd, atStart := index > l.last, i < 0 || l.segments[i].first == index
	l.mu.Unlock()
	switch {
	case atEnd:
		return 0, nil
	case atStart:
		return bytes, nil
	}
	at, err := l.position(i, index)
	return bytes - at, err
}

// position returns where an entry begins in segment i.
func (l *Log) position(i int, index id.Index) (int64, error) {
	v, _, err := l.indexed(i)
	if err != nil {
		return 0, err
	}
	at, from := v.index.atIndex(v.first, index)
	c, err := l.open(v, at, from, pointBytes)
	if err != nil {
		return 0, err
	}
	defer c.close()
	for {
		st, ok, err := c.next()
		switch {
		case err != nil:
			return 0, fmt.Errorf("segment %s: %w", format.SegmentName(v.first), err)
		case !ok:
			return 0, l.damaged(v, v.size, index)
		case !st.Bad && st.Index >= index:
			return c.base + int64(st.At), nil
		}
	}
}

// batchBytesAbove returns MinBatchBytes of the segments that have no record below an offset. The
// caller holds fileLock.
func (l *Log) batchBytesAbove(offset id.Offset) (bytes int64, err error) {
	v, ok, _, err := l.find(offset)
	if err != nil || !ok {
		return 0, err
	}
	first := v.pos
	if len(v.index.points) > 0 && v.index.points[0].base < offset {
		first++
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.batchBytesFrom(first), nil
}
