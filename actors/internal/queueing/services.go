package queueing

import (
	"sync/atomic"
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Router is what queues need from the broker's router.
type Router interface {
	Catalog() *catalog.State
	Now() partitions.Moment
	InitProducer(done func(id.Producer, int16, error))
	Produce(p id.Partition, q partitions.Produce, done func(partitions.ProduceAnswer))
}

// Config is what the partitions of one broker share for their queues.
type Config struct {
	Broker env.Broker
	Router Router
	// CacheBytes bounds the records that queues keep in memory, and separately the scheduled ones.
	CacheBytes int64
	// Lend calls f with a decompressor.
	Lend func(f func(*batch.Decompressor))
	// Elapsed and CountRead measure the reads.
	Elapsed   func() time.Duration
	CountRead func(took time.Duration)
}

// Services divides a broker's memory among its queues. It is safe for concurrent use.
type Services struct {
	Config
	cached  atomic.Int64 // the cached bytes of the partitions that have queues
	holders atomic.Int64 // partitions that have the next records of scheduled queues in memory
}

// CachedBytes returns the size of the caches of the partitions that have queues.
func (s *Services) CachedBytes() int64 { return s.cached.Load() }

// ScheduleCacheBytes is replica.Options.ScheduleCacheBytes. These records are not part of the tail
// caches, which a busy broker drops all the time.
func (s *Services) ScheduleCacheBytes() int { return int(s.CacheBytes / max(s.holders.Load(), 1)) }
