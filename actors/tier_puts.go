package actors

import (
	"sync"

	"troupe/partitions/id"
)

// runningPuts counts each replica's calls of Store.Put that have not completed. They outlive the
// replica's actor. A doomed replica is not reported as erased while it has one, so that the purge of a
// deleted topic (catalog_purge.go) sees the object.
type runningPuts struct {
	mu     sync.Mutex
	counts map[id.Replica]int
}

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
