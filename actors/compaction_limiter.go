package actors

import (
	"fmt"
	"sync/atomic"
	"time"

	"troupe/actors/internal/env"
	"troupe/actors/internal/slots"
	"troupe/partitions"
)

// compactionLimiter limits how many compaction passes a broker runs at once, and their I/O rate.
type compactionLimiter struct {
	// large and small are separate, so that a long pass does not hold up small partitions.
	large, small *slots.Slots

	passes  atomic.Int64 // that are running; they share the rate limit
	written atomic.Int64 // bytes of batches that were appended since the last tick, on any replica
	// recent is the max bytes appended in one tick, decaying by an eighth per tick.
	recent atomic.Int64
}

const (
	// costlyPassBytes is how much a pass must have read before it failed, for its retry to wait for space.
	costlyPassBytes = 64 << 20
	// concurrentSpaceFactor times the size of their partitions must be free for passes to run together.
	// A pass writes up to a copy of the records and a file of keys, and as much is left for producers.
	concurrentSpaceFactor = 4
	// exclusiveWeight exceeds the space of any disk, so a pass with this weight runs alone.
	exclusiveWeight = 1 << 60
	// compactionFactor times the write rate is always allowed, so that compaction keeps up. At the
	// default dirty ratio a pass reads and writes about 7 bytes for each byte that was appended.
	compactionFactor = 8
	// compactionMargin is the space that a pass leaves for producers above the disk reserve.
	compactionMargin = 16 << 20
)

func (s *shared) initCompactionSlots() {
	l := &s.compactions
	l.large = slots.New(s.limits.Compactions, s.seams.Clock, s.send)
	l.small = slots.New(env.SmallCompactions(s.limits.Compactions), s.seams.Clock, s.send)
	capacity := func() int64 {
		free, _ := s.checkCompactionSpace(s.compactionFloor())
		return free / concurrentSpaceFactor
	}
	l.large.SetCapacity(capacity)
	l.small.SetCapacity(capacity)
}

func (l *compactionLimiter) tick() {
	recent := l.recent.Load()
	l.recent.Store(max(l.written.Swap(0), recent-(recent+7)/8))
}

// compactionPause returns how long to wait after a step that did so many bytes of I/O in a given
// time. There is no limit while no producer writes to the broker.
func (s *shared) compactionPause(bytes int64, took time.Duration) time.Duration {
	recent := s.compactions.recent.Load()
	if recent == 0 {
		return 0
	}
	rate := max(s.limits.CompactionBytes, compactionFactor*recent*int64(time.Second/tickTime))
	share := float64(rate) / float64(max(1, s.compactions.passes.Load()))
	return max(0, time.Duration(float64(bytes)/share*float64(time.Second))-took)
}

// compactionFloor returns the free space below which a pass that starts now must stop. Normally a
// pass stays clear of the disk reserve. Once producers are rejected anyway it may use half of the
// reserve, because it may be what frees the disk.
func (s *shared) compactionFloor() int64 {
	_, reserve := s.space.space()
	if s.space.err() != nil {
		return reserve / 2
	}
	return reserve + min(compactionMargin, reserve)
}

// checkCompactionSpace returns the free space above a floor, and an error if there is none.
func (s *shared) checkCompactionSpace(floor int64) (int64, error) {
	space, _ := s.space.space()
	if space.Total == 0 || space.Free > floor {
		return space.Free - floor, nil
	}
	return 0, fmt.Errorf("%w: writing the compacted segments would use up the disk reserve of %s",
		partitions.ErrDiskFull, space.Directory)
}
