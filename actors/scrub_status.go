package actors

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/scrub"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// ScrubStatus returns when the scrub last completed a pass, or 0, and by how much the current pass has
// exceeded Limits.ScrubEvery.
func (n *Node) ScrubStatus() (completed id.Timestamp, overdue time.Duration) {
	return n.shared.scrubState.LastCompleted(), n.shared.scrubOverdue()
}

func (s *shared) scrubOverdue() time.Duration {
	return s.scrubState.Overdue(brokerHost{s}, s.limits.ScrubEvery)
}

// newScrubber returns the actor that verifies old segments.
func (r *root) newScrubber() actor.Actor {
	l := &r.limits
	disk, _ := r.seams.Disk.(scrub.Disk)
	limits := scrub.Limits{Bytes: l.ScrubBytes, Auto: l.ScrubAuto, Every: l.ScrubEvery, Patience: l.ScrubPatience, Delay: l.RestAfter}
	return scrub.New(brokerHost{r.shared}, limits, &r.scrubState, disk, func() []*address {
		return r.routing.published.Load().addresses()
	})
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
