package actors

import (
	"sync"
	"time"
)

const (
	// yieldTime is how long deleted topics wait after a live one has asked to copy.
	yieldTime = time.Second
	// trickleEvery is how often they get one read all the same. A decommission purges topics that
	// make no progress.
	trickleEvery = 5 * time.Second
)

// copyPrecedence makes this broker's bulk reads for deleted topics yield to those for live ones,
// with which they share throttles, links and disks. The zero value is ready for concurrent use.
type copyPrecedence struct {
	mu                   sync.Mutex
	liveUntil, trickleAt time.Duration
}

// admits takes a partition's request to read, and reports whether it may. ready says that no
// throttle holds it back.
func (p *copyPrecedence) admits(deleted, ready bool, now time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case !deleted:
		p.liveUntil = now + yieldTime
	case !ready || now < p.liveUntil && now < p.trickleAt:
		return false
	default:
		p.trickleAt = now + trickleEvery
	}
	return ready
}

// hasTurn is copyPrecedence.admits for the partition.
func (q partitionQuota) hasTurn(ready bool) bool {
	s := q.shared
	state := s.newest.Load()
	if state == nil || state.Deleted.Len() == 0 {
		return ready
	}
	return s.throttle.precedence.admits(state.Deleted.At(q.partition.Topic) != nil, ready, s.seams.Clock.Now().Elapsed)
}
