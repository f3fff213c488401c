package keys

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions/batch"
	"troupe/partitions/keyindex"
)

// Config is what the indexes of one broker share.
type Config struct {
	Broker env.Broker
	Limits keyindex.Limits
	// MemoryBytes is the size above which runs in memory are saved early.
	MemoryBytes int64
	// Requests is how many may be in progress in one partition.
	Requests int
	// Room returns how many bytes background work may still write to the disk, and Spent counts those that it has.
	Room  func() int64
	Spent func(bytes int64)
	// Pause returns how long background work waits after so many bytes of I/O, which took a given time.
	Pause func(bytes int64, took time.Duration) time.Duration
	// Delay returns the back-off before attempt n, counted from 1.
	Delay func(n int) time.Duration
}

const (
	// largeScans is how many partitions of a broker may build a whole run in memory at once.
	largeScans = 4
	// decompressors is how many batches a broker's indexes hold decompressed at once.
	decompressors = 2
)

// Services bounds the memory of a broker's indexes. It is safe for concurrent use.
type Services struct {
	Config
	inflate chan *batch.Decompressor
	memory  atomic.Int64 // of all runs in memory, and all keyindex.Recents

	mu      sync.Mutex
	scans   int       // permits that are granted
	waiting []*permit // in the order of their turns
}

// NewServices returns the services of a broker.
func NewServices(c Config) *Services {
	c.Limits = c.Limits.OrDefaults()
	s := &Services{Config: c, inflate: make(chan *batch.Decompressor, decompressors)}
	for range decompressors {
		s.inflate <- new(batch.Decompressor)
	}
	return s
}

// lend implements keyindex.Config.Lend. In a simulation, where one goroutine does all the work, it never waits.
func (s *Services) lend(f func(*batch.Decompressor)) {
	d := <-s.inflate
	defer func() { s.inflate <- d }()
	f(d)
}

func (s *Services) shortOfMemory() bool { return s.memory.Load() > s.MemoryBytes }

// permit allows a large scan. It lasts until the resulting run is saved, or counted as memory.
type permit struct {
	wake    func() // called on any goroutine once it is granted
	granted atomic.Bool
	urgent  bool // guarded by Services.mu
	used    bool // its scan has ended; only the holder uses this
}

// request queues a permit, or moves it ahead of those that no client waits for.
func (s *Services) request(p *permit, queued, urgent bool) {
	s.mu.Lock()
	if !queued {
		s.waiting = append(s.waiting, p)
	}
	p.urgent = urgent
	s.grantAndUnlock()
}

// release returns a permit, or withdraws its request.
func (s *Services) release(p *permit) {
	s.mu.Lock()
	if p.granted.Load() {
		s.scans--
	}
	s.waiting = slices.DeleteFunc(s.waiting, func(q *permit) bool { return q == p })
	s.grantAndUnlock()
}

func (s *Services) grantAndUnlock() {
	if s.scans == largeScans || len(s.waiting) == 0 {
		s.mu.Unlock()
		return
	}
	i := max(slices.IndexFunc(s.waiting, func(p *permit) bool { return p.urgent }), 0)
	p := s.waiting[i]
	s.waiting, s.scans = slices.Delete(s.waiting, i, i+1), s.scans+1
	p.granted.Store(true)
	s.mu.Unlock()
	p.wake()
}
