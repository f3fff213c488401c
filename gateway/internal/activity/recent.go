package activity

import "time"

// Limits for each generation of a recentSet.
const (
	maxRecent  = 16_384
	recentSpan = 24 * time.Hour
)

// recentSet has the time at which each key was last added. When the first generation is full or old, it
// replaces the second. The zero value is empty.
type recentSet[K comparable] struct {
	generations [2]map[K]time.Duration
	began       time.Duration // of the first generation
}

func (s *recentSet[K]) add(key K, now time.Duration) {
	if first := s.generations[0]; first == nil || len(first) == maxRecent || now-s.began >= recentSpan {
		s.generations, s.began = [2]map[K]time.Duration{{}, first}, now
	}
	s.generations[0][key] = now
}
