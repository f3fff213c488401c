package actors

import (
	"errors"

	"troupe/partitions"
)

// carryOutCompaction carries out the part of an Outbox that concerns a leader's compaction points.
func (p *partition) carryOutCompaction(out *partitions.Outbox) {
	for _, a := range out.Compacted {
		if q, ok := p.finish(a.Request).(*compactRequest); ok {
			q.answer(a)
		}
	}
	for _, follower := range out.Polls {
		p.pollCompactedEnd(follower)
	}
	if plan := out.Plan; plan != nil {
		p.runJob(WorkBackground, "plan compaction", func(j job) error { return plan.Run(j.log) }, func(err error) {
			p.note(err)
			p.countPlanError(err)
			switch {
			case !p.running():
			case err == nil && plan.Proposes():
				p.confirmPlan(plan)
			default:
				p.planned(plan, err)
			}
		})
	}
}

// planErrors counts the plans in a row that could not read the log. A single one is normal, because
// a trim may drop the entries that it reads.
type planErrors struct {
	count    int
	reported string
}

const maxPlanErrors = 10

func (p *partition) countPlanError(err error) {
	e := &p.compaction.planErrors
	if err == nil {
		*e = planErrors{}
	} else if e.count++; e.count == maxPlanErrors {
		e.reported = "cannot determine the offset to compact up to: " + err.Error()
		p.log.Warn("compaction failed and will be retried", "partition", p.title(p.partition), "error", e.reported)
	}
}

func (p *partition) tickCompaction() {
	p.life.replica.TickCompaction(p.seams.Clock.Now(), p.clocks.agrees())
}

func (p *partition) pollCompactedEnd(follower partitions.Placed) {
	s, self, instance := p.shared, p.self, p.instance
	p.router.DescribeReplica(p.partition, follower, func(status partitions.Status) {
		s.send(self, resume{instance: instance, do: func() { p.life.replica.Polled(follower.Replica, status.Compaction.End) }})
	})
}

var errSettingsChanged = errors.New("the topic's settings have changed")

// confirmPlan checks the plan's settings against a catalog that is newer than the plan. This broker
// may not have heard yet that compaction was turned off, while producers already rely on it.
func (p *partition) confirmPlan(plan *partitions.CompactionPlan) {
	s, self, instance, topicID := p.shared, p.self, p.instance, p.partition.Topic
	s.router.Refresh(func(err error) {
		if topic := s.router.Catalog().Topics.At(topicID); err == nil && (topic == nil || topic.Effective().Compaction != plan.Settings) {
			err = errSettingsChanged
		}
		s.send(self, resume{instance: instance, do: func() { p.planned(plan, err) }})
	})
}

func (p *partition) planned(plan *partitions.CompactionPlan, err error) {
	p.life.replica.Planned(plan, err, p.seams.Clock.Now())
}
