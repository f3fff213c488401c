package actors

import (
	"errors"
	"fmt"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/scrub"
	"troupe/partitions"
	"troupe/partitions/id"
)

func (p *partition) measureLog() {
	if p.running() {
		size := p.current.log.Size()
		p.logBytes.Store(size.Bytes)
		p.segments.Store(int64(size.Segments))
	}
}

// scrubbed reports the result of a scrub. As after a failed read, a sole replica keeps serving the
// rest of its log, and one with peers steps aside to be repaired.
func (p *partition) scrubbed(bytes int64, err error) {
	damaged := errors.Is(err, partitions.ErrDamaged)
	p.meter.Scrubbed(bytes, damaged)
	if p.rebuildAborted(err) {
		return
	}
	if err != nil && p.running() && p.readProblem() == "" {
		what := "serving, but its old segments cannot be read: "
		if damaged {
			what = "serving, but the scrub found damaged data: "
		}
		p.reportProblem(fmt.Sprint(what, err))
	}
	if damaged {
		p.stepAside(err)
	}
}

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
	limits := scrub.Limits{Bytes: l.ScrubBytes, Auto: l.ScrubAuto, Every: l.ScrubEvery, Patience: l.ScrubPatience, Delay: l.RestAfter}
	return scrub.New(brokerHost{r.shared}, limits, &r.scrubState, r.seams.Disk, func() []*address {
		return r.routing.published.Load().addresses()
	})
}

// appendScrubUsage reports a pass only once it is overdue. Every pass comes near its limit by design.
func (s *shared) appendScrubUsage(all []partitions.LimitUsage) []partitions.LimitUsage {
	overdue, period := s.scrubOverdue(), s.limits.ScrubEvery
	if overdue == 0 {
		return all
	}
	return append(all, partitions.LimitUsage{
		Limit: partitions.LimitScrubSeconds, Used: int64((period + overdue).Seconds()), Max: int64(period.Seconds()),
	})
}
