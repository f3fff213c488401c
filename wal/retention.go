package wal

import (
	"encoding/binary"
	"sort"

	"troupe/partitions/id"
)

// StartKeeping implements partitions.Log. It may read a segment whose bounds are unknown.
func (l *Log) StartKeeping(bytes int64) (id.Offset, error) {
	if err := l.reading(); err != nil {
		return 0, err
	}
	defer l.fileLock.RUnlock()
	l.mu.Lock()
	first := sort.Search(len(l.segments)-1, func(i int) bool { return l.batchBytesFrom(i+1) < bytes })
	l.mu.Unlock()
	next, _, err := l.nextOffset(first-1, unlimited())
	if err == nil && max(next, 0) < l.compacted.Manifest().Through {
		return l.compacted.startKeeping(bytes)
	}
	return max(next, 0), err
}

// batchBytes returns MinBatchBytes of a segment. The caller holds l.mu.
func (l *Log) batchBytes(segment int) int64 {
	next := l.last + 1
	if segment+1 < len(l.segments) {
		next = l.segments[segment+1].first
	}
	return MinBatchBytes(l.segments[segment].size, int64(next-l.segments[segment].first))
}

// MinBatchBytes estimates from below the bytes of the batches in a segment, without reading it. Each
// entry has a length, a frame and, if it is no batch, usually a payload of at most 8 bytes.
func MinBatchBytes(segmentBytes, entries int64) int64 {
	return max(0, segmentBytes-entries*(binary.MaxVarintLen32+FrameOverhead+8))
}
