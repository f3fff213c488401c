package tiering

import (
	"sync"

	"troupe/actors/internal/bucket"
	"troupe/actors/internal/downloads"
	"troupe/actors/internal/env"
	"troupe/actors/internal/slots"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Router is what tiering needs from the broker's router.
type Router interface {
	Catalog() *catalog.State
	Refresh(done func(error))
	ListOffsets(p id.Partition, q partitions.ListOffsets, done func(partitions.OffsetAnswer))
}

// Config is what the partitions of one broker share for tiered storage.
type Config struct {
	Broker  env.Broker
	Router  Router
	Store   env.Store
	Access  *bucket.Access
	Limits  bucket.Limits
	Cache   *downloads.Cache
	Uploads *slots.Slots
}

// Services is a broker's state of tiered storage. It is safe for concurrent use.
type Services struct {
	config Config
	puts   runningPuts
}

// NewServices returns the services of a broker.
func NewServices(c Config) *Services { return &Services{config: c} }

// runningPuts counts each replica's calls of Store.Put that have not completed. They outlive the
// replica's actor. A doomed replica is not reported as erased while it has one, so that the purge of a
// deleted topic (actors/internal/bucket/purge.go) sees the object.
type runningPuts struct {
	mu     sync.Mutex
	counts map[id.Replica]int
}

// IsUploading reports whether a replica has a call of Store.Put that has not completed.
func (s *Services) IsUploading(r id.Replica) bool { return s.puts.has(r) }

// track counts a Put, and returns the completion to pass to it.
func (p *runningPuts) track(r id.Replica, done func(error)) func(error) {
	p.add(r, 1)
	return func(err error) {
		p.add(r, -1)
		done(err)
	}
}

func (p *runningPuts) add(r id.Replica, n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.counts == nil {
		p.counts = map[id.Replica]int{}
	}
	if p.counts[r] += n; p.counts[r] == 0 {
		delete(p.counts, r)
	}
}

func (p *runningPuts) has(r id.Replica) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.counts[r] > 0
}
