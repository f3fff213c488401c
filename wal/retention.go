package wal

import (
	"encoding/binary"

	"troupe/partitions/id"
)

// StartKeeping implements partitions.Log. It may read a segment that was not read since the log was opened.
func (l *Log) StartKeeping(bytes int64) (id.Offset, error) {
	if err := l.reading(); err != nil {
		return 0, err
	}
	defer l.fileLock.RUnlock()
	l.mu.Lock()
	first := len(l.segments) - 1
	for left := bytes - l.batchBytes(first); first > 0 && left > 0; left -= l.batchBytes(first) {
		first--
	}
	l.mu.Unlock()
	next, err := l.nextOffset(first - 1)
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
