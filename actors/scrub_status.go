package actors

import (
	"sync/atomic"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// scrubState is what the scrubber shares with other goroutines.
type scrubState struct {
	// Before the node has started and while it stops, partitions are missing. A pass must not advance
	// then, because it would skip them.
	started, stopping atomic.Bool

	completed atomic.Int64                  // see ScrubProgress.Completed
	beganAt   atomic.Pointer[time.Duration] // see scrubber.beganAt; nil between passes
}

// noteStart wraps the callback of Node.Start.
func (s *scrubState) noteStart(ready func(error)) func(error) {
	return func(err error) {
		s.started.Store(true)
		ready(err)
	}
}

// ScrubStatus returns when the scrub last completed a pass, or 0, and by how much the current pass has
// exceeded Limits.ScrubEvery.
func (n *Node) ScrubStatus() (completed id.Timestamp, overdue time.Duration) {
	return id.Timestamp(n.shared.scrubState.completed.Load()), n.shared.scrubOverdue()
}

func (s *shared) scrubOverdue() time.Duration {
	beganAt := s.scrubState.beganAt.Load()
	if beganAt == nil {
		return 0
	}
	return max(s.seams.Clock.Now().Elapsed-*beganAt-s.limits.ScrubEvery, 0)
}

// appendScrubUsage reports a pass only once it is overdue. Every pass comes near its limit by design.
func (s *shared) appendScrubUsage(all []partitions.LimitUsage) []partitions.LimitUsage {
	overdue, period := s.scrubOverdue(), s.limits.ScrubEvery
	if overdue == 0 || s.level() < catalog.SteadyState {
		return all
	}
	return append(all, partitions.LimitUsage{
		Limit: partitions.LimitScrubSeconds, Used: int64((period + overdue).Seconds()), Max: int64(period.Seconds()),
	})
}
