package wal

import (
	"encoding/binary"
	"sort"

	"troupe/partitions"
	"troupe/partitions/id"
)

// retentionScanBytes is how much one call of StartKeeping scans before it returns ErrIndexing.
const retentionScanBytes = 16 << 20

// StartKeeping implements partitions.Log. A segment whose bounds are unknown may be full of queue
// entries, so it scans those first, unless the cluster is known not to have queues yet.
func (l *Log) StartKeeping(bytes int64) (id.Offset, error) {
	if l.level.reached(QueueLevel) || !l.level.reached(1) {
		if err := l.index.scanUnknown(retentionScanBytes); err != nil {
			return 0, err
		}
		if !l.index.Complete() {
			return 0, partitions.ErrIndexing
		}
	}
	if err := l.beginRead(); err != nil {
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

// batchBytes returns MinBatchBytes of a segment without its queue entries. The caller holds l.mu.
func (l *Log) batchBytes(segment int) int64 {
	next := l.last + 1
	if segment+1 < len(l.segments) {
		next = l.segments[segment+1].first
	}
	s := l.segments[segment]
	return MinBatchBytes(s.size-s.queueBytes(), int64(next-s.first))
}

// maxEntryOverhead is what MinBatchBytes subtracts for each entry.
const maxEntryOverhead = binary.MaxVarintLen32 + FrameOverhead + 8

// MinBatchBytes estimates from below the bytes of the batches in a segment, without reading it. Each
// entry has a length, a frame and, if it is no batch, usually a payload of at most 8 bytes. The
// arguments must not include queue entries.
func MinBatchBytes(segmentBytes, entries int64) int64 {
	return max(0, segmentBytes-entries*maxEntryOverhead)
}
