package compacting

import (
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/env"
	"troupe/actors/internal/slots"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Router is what compaction needs from the broker's router.
type Router interface {
	Catalog() *catalog.State
	Refresh(done func(error))
	DescribeReplica(p id.Partition, replica partitions.Placed, done func(partitions.Status))
}

// Disk is the broker's view of its free space.
type Disk interface {
	Space() (space partitions.Space, reserve int64)
	// Full reports whether producers are rejected.
	Full() bool
	// Spent counts bytes that were written since the last measurement.
	Spent(bytes int64)
}

// Limits configure compaction. [troupe/actors.Limits] describes them.
type Limits struct {
	Compactions                          int
	CompactionBytes, SmallPartitionBytes int64
	CompactionRetry, SpaceEvery          time.Duration
	// Delay returns the back-off before attempt n, counted from 1.
	Delay func(n int) time.Duration
}

// Config is what the partitions of one broker share for compaction.
type Config struct {
	Broker env.Broker
	Router Router
	Disk   Disk
	Limits Limits
	// ClocksAgree reports whether this broker's wall clock agrees with those of the others.
	ClocksAgree func() bool
}

// Services limits how many compaction passes a broker runs at once, and their I/O rate. It is safe for
// concurrent use.
type Services struct {
	Config
	// Large and Small are separate, so that a long pass does not hold up small partitions.
	Large, Small *slots.Slots

	passes  atomic.Int64 // that are running; they share the rate limit
	written atomic.Int64 // bytes of batches that were appended since the last tick, on any replica
	// recent is the max bytes appended in one tick, decaying by an eighth per tick.
	recent atomic.Int64
}

const (
	// costlyPassBytes is how much a pass must have read before it failed, for its retry to wait for space.
	costlyPassBytes = 64 << 20
	// ConcurrentSpaceFactor times the size of their partitions must be free for passes to run together.
	// A pass writes up to a copy of the records and a file of keys, and as much is left for producers.
	ConcurrentSpaceFactor = 4
	// exclusiveWeight exceeds the space of any disk, so a pass with this weight runs alone.
	exclusiveWeight = 1 << 60
	// compactionFactor times the write rate is always allowed, so that compaction keeps up. At the
	// default dirty ratio a pass reads and writes about 7 bytes for each byte that was appended.
	compactionFactor = 8
	// Margin is the space that a pass leaves for producers above the disk reserve.
	Margin = 16 << 20
)

// NewServices returns the services of a broker.
func NewServices(c Config, clock env.Clock, send func(to *actor.PID, message any)) *Services {
	s := &Services{
		Config: c,
		Large:  slots.New(c.Limits.Compactions, clock, send),
		Small:  slots.New(env.SmallCompactions(c.Limits.Compactions), clock, send),
	}
	capacity := func() int64 {
		free, _ := s.checkSpace(s.Floor())
		return free / ConcurrentSpaceFactor
	}
	s.Large.SetCapacity(capacity)
	s.Small.SetCapacity(capacity)
	return s
}

// CountAppended counts the bytes of batches that any replica has appended.
func (s *Services) CountAppended(bytes int64) { s.written.Add(bytes) }

// Tick updates the write rate, and reports whether producers have written recently.
func (s *Services) Tick() (writing bool) {
	recent := s.recent.Load()
	recent = max(s.written.Swap(0), recent-(recent+7)/8)
	s.recent.Store(recent)
	return recent > 0
}

// Pause returns how long to wait after a step that did so many bytes of I/O in a given
// time. There is no limit while no producer writes to the broker.
func (s *Services) Pause(bytes int64, took time.Duration) time.Duration {
	recent := s.recent.Load()
	if recent == 0 {
		return 0
	}
	rate := max(s.Limits.CompactionBytes, compactionFactor*recent*int64(time.Second/env.TickTime))
	share := float64(rate) / float64(max(1, s.passes.Load()))
	return max(0, time.Duration(float64(bytes)/share*float64(time.Second))-took)
}

// Floor returns the free space below which a pass that starts now must stop. Normally a
// pass stays clear of the disk reserve. Once producers are rejected anyway it may use half of the
// reserve, because it may be what frees the disk.
func (s *Services) Floor() int64 {
	_, reserve := s.Disk.Space()
	if s.Disk.Full() {
		return reserve / 2
	}
	return reserve + min(Margin, reserve)
}

// Room returns the free space above Floor, which is unlimited while the disk's size is unknown.
func (s *Services) Room() int64 {
	if space, _ := s.Disk.Space(); space.Total != 0 {
		return space.Free - s.Floor()
	}
	return math.MaxInt64
}

// checkSpace returns the free space above a floor, and an error if there is none.
func (s *Services) checkSpace(floor int64) (int64, error) {
	space, _ := s.Disk.Space()
	if space.Total == 0 || space.Free > floor {
		return space.Free - floor, nil
	}
	return 0, fmt.Errorf("%w: writing the compacted segments would use up the disk reserve of %s",
		partitions.ErrDiskFull, space.Directory)
}
