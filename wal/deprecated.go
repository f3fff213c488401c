package wal

import "troupe/partitions/id"

// StartWithin returns the offset from which the log's segment files take at most bytes. The last
// segment is always kept.
//
// Deprecated: Use StartKeeping, which never deletes more than Kafka's retention.bytes does.
func (l *Log) StartWithin(bytes int64) (id.Offset, error) {
	if err := l.beginRead(); err != nil {
		return 0, err
	}
	defer l.fileLock.RUnlock()
	l.mu.Lock()
	first := len(l.segments) - 1
	for left := bytes - l.segments[first].size; first > 0 && left >= l.segments[first-1].size; first-- {
		left -= l.segments[first-1].size
	}
	l.mu.Unlock()
	next, _, err := l.nextOffset(first-1, unlimited())
	return max(next, 0), err
}
