package downloads

import (
	"slices"
	"time"

	"troupe/partitions/id"
)

const (
	// readerTime is about how long a reader counts after its last read.
	readerTime = 2 * time.Second
	// maxReaders limits the positions that are tracked. So many leave no space to read ahead.
	maxReaders = 256
)

// readers counts the consumers of tiered records by their positions. One that moves on counts once,
// however many segments it passes, and those at the same position share their chunks.
type readers struct {
	// positions has the offsets at which reads have ended since rotated, and current counts them.
	positions         map[id.Partition][]id.Offset
	current, previous int
	rotated           time.Duration
}

// advance records a read of the offsets from first up to next.
func (r *readers) advance(p id.Partition, first, next id.Offset) {
	others := slices.DeleteFunc(r.positions[p], func(at id.Offset) bool { return first <= at && at <= next })
	if r.current -= len(r.positions[p]) - len(others); r.current == maxReaders {
		return
	}
	if r.positions == nil {
		r.positions = map[id.Partition][]id.Offset{}
	}
	r.positions[p] = append(others, next)
	r.current++
}

func (r *readers) count() int { return max(r.current, r.previous) }

func (r *readers) tick(now time.Duration) {
	if now-r.rotated >= readerTime {
		*r = readers{previous: r.current, rotated: now}
	}
}
