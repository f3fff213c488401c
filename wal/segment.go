package wal

import (
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"troupe/partitions/id"
	"troupe/wal/internal/device"
	"troupe/wal/internal/format"
)

// segment is the in-memory state of one segment file.
type segment struct {
	first id.Index
	// size grows while the segment is the last one, and shrinks on truncation. Guarded by Log.mu.
	size int64
	// clean is where the pages begin that are neither on the device nor queued for writeback. It is only
	// a hint. Guarded by Log.writing.
	clean int64
	// generation is the newest one of the journal that has bytes of the segment, since the log opened.
	generation atomic.Uint64
	// bytesBefore and batchBytesBefore are running totals over the earlier segments, including dropped ones.
	// Guarded by Log.mu.
	bytesBefore, batchBytesBefore int64

	// index is set only in the last segment; in a damaged log, not before it is read. Guarded by Log.mu.
	index *sparse
	// cached is the index of a closed segment while the directory's indexCache holds it.
	cached atomic.Pointer[sparse]

	// bounds are valid if known is set, which it never is in the last segment. stored is set if the index
	// file has them. All are guarded by Log.mu.
	bounds        bounds
	known, stored bool
}

// newest returns the latest time for which a lookup must examine the segment. The caller holds Log.mu.
func (s *segment) newest() id.Timestamp {
	switch {
	case !s.known || s.bounds.damaged:
		return math.MaxInt64
	case !s.bounds.hasOffsets:
		return math.MinInt64
	}
	return max(s.bounds.newest, anyOffsets)
}

// queueBytes returns bounds.queueBytes, or 0 if it is not known. The caller holds Log.mu.
func (s *segment) queueBytes() int64 {
	switch {
	case s.index != nil:
		return s.index.queueBytes
	case s.known:
		return s.bounds.queueBytes
	}
	return 0
}

// readStart reads up to n bytes from the start of a segment file. It uses buffer if that is large enough.
func readStart(p *device.Pacer, directory string, first id.Index, n int64, buffer []byte) ([]byte, error) {
	f, err := os.Open(filepath.Join(directory, format.SegmentName(first)))
	if err != nil {
		return buffer[:0], err
	}
	defer f.Close()
	buffer = slices.Grow(buffer[:0], int(n))[:n]
	read, err := p.ReadAt(f, buffer, 0)
	if err == io.EOF {
		err = nil
	}
	return buffer[:read], err
}
