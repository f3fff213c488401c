package downloads

import (
	"slices"
	"time"

	"troupe/partitions/id"
)

const (
	// readerTime is how long a reader counts after its last read.
	readerTime = 3 * time.Second
	// maxReaders limits the positions that are tracked. So many leave no space to read ahead.
	maxReaders = 256
)

// reader is a consumer of tiered records.
type reader struct {
	first, next id.Offset // of its last read
	passed      int       // chunks that it has read in sequence
	readAt      time.Duration
}

// touches reports whether a read of the offsets from first up to next repeats or continues the reader's.
func (r reader) touches(first, next id.Offset) bool { return r.first <= next && first <= r.next }

// readers tracks consumers by their positions. One that moves on counts once, however many segments it
// passes, and those at the same position share their chunks.
type readers struct {
	byPartition map[id.Partition][]reader
	count       int
}

// find returns the reader that a read belongs to, or a new one.
func (rs *readers) find(p id.Partition, first, next id.Offset) reader {
	for _, r := range rs.byPartition[p] {
		if r.touches(first, next) {
			return r
		}
	}
	return reader{first: first, next: next}
}

// advance records a read, in place of those that it touches.
func (rs *readers) advance(p id.Partition, r reader) {
	rs.remove(p, func(other reader) bool { return other.touches(r.first, r.next) })
	if rs.count == maxReaders {
		return
	}
	if rs.byPartition == nil {
		rs.byPartition = map[id.Partition][]reader{}
	}
	rs.byPartition[p] = append(rs.byPartition[p], r)
	rs.count++
}

func (rs *readers) remove(p id.Partition, matches func(reader) bool) {
	others := slices.DeleteFunc(rs.byPartition[p], matches)
	rs.count -= len(rs.byPartition[p]) - len(others)
	if len(others) == 0 {
		delete(rs.byPartition, p)
	} else {
		rs.byPartition[p] = others
	}
}

func (rs *readers) tick(now time.Duration) {
	for p := range rs.byPartition { // any order: each is removed on its own
		rs.remove(p, func(r reader) bool { return now-r.readAt >= readerTime })
	}
}
