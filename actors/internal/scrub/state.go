package scrub

import (
	"sync/atomic"
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions/id"
)

// State is what the scrubber shares with other goroutines.
type State struct {
	// Before the node has started and while it stops, partitions are missing. A pass must not advance
	// then, because it would skip them.
	started, stopping atomic.Bool

	completed atomic.Int64                  // see ScrubProgress.Completed
	beganAt   atomic.Pointer[time.Duration] // see scrubber.beganAt; nil between passes
}

// NoteStart wraps the callback of Node.Start.
func (s *State) NoteStart(ready func(error)) func(error) {
	return func(err error) {
		s.started.Store(err == nil)
		ready(err)
	}
}

// Stop keeps the pass from advancing.
func (s *State) Stop() { s.stopping.Store(true) }

// LastCompleted returns when the last pass ended, or 0.
func (s *State) LastCompleted() id.Timestamp { return id.Timestamp(s.completed.Load()) }

// Overdue returns by how much the current pass has exceeded its period.
func (s *State) Overdue(b env.Broker, period time.Duration) time.Duration {
	beganAt := s.beganAt.Load()
	if beganAt == nil {
		return 0
	}
	return max(b.Now().Elapsed-*beganAt-period, 0)
}
