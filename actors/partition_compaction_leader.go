package actors

import (
	"errors"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/replica"
)

// carryOut carries out the part of an Outbox that concerns a leader's compaction points.
func (c *compactionRunner) carryOut(out *replica.Outbox) {
	for _, a := range out.Compacted {
		if q, ok := c.host.finish(a.Request).(*compactRequest); ok {
			q.respond(a)
		}
	}
	for _, follower := range out.Polls {
		c.pollEnd(follower)
	}
	if plan := out.Plan; plan != nil {
		c.host.runJob(env.WorkBackground, "plan compaction", func(j env.Job) error { return plan.Run(j.Log) }, func(err error) {
			c.host.noteDamage(err)
			c.countPlanError(err)
			switch {
			case !c.host.running():
			case err == nil && plan.Proposes():
				c.confirmPlan(plan)
			default:
				c.planned(plan, err)
			}
		})
	}
}

// planErrors counts the consecutive plans that could not read the log. A single one is normal,
// because a trim may drop the entries that it reads.
type planErrors struct {
	count    int
	reported string
}

const maxPlanErrors = 10

func (c *compactionRunner) countPlanError(err error) {
	e := &c.planErrors
	if err == nil {
		*e = planErrors{}
	} else if e.count++; e.count == maxPlanErrors {
		e.reported = "cannot determine the offset to compact up to: " + err.Error()
		c.log.Warn("compaction failed and will be retried", "partition", c.title(c.partition), "error", e.reported)
	}
}

func (c *compactionRunner) checkDue() {
	agreed := c.clocks.agrees() // first, as in retain
	c.host.active().replica.Compaction().Tick(c.seams.Clock.Now(), agreed)
}

func (c *compactionRunner) pollEnd(follower partitions.Placed) {
	resume := c.host.resumer()
	c.router.DescribeReplica(c.partition, follower, func(status partitions.Status) {
		resume(func() { c.host.active().replica.Compaction().Polled(follower.Replica, status.Compaction.End) })
	})
}

var errSettingsChanged = errors.New("the topic's settings have changed")

// confirmPlan checks the plan's settings against a catalog that is newer than the plan. This broker
// may not know yet that compaction was turned off, while producers already rely on that.
func (c *compactionRunner) confirmPlan(plan *replica.CompactionPlan) {
	s, resume, topicID := c.shared, c.host.resumer(), c.partition.Topic
	s.router.Refresh(func(err error) {
		if topic := s.router.Catalog().StoredTopic(topicID); err == nil && (topic == nil || topic.Effective().Compaction != plan.Settings) {
			err = errSettingsChanged
		}
		resume(func() { c.planned(plan, err) })
	})
}

func (c *compactionRunner) planned(plan *replica.CompactionPlan, err error) {
	c.host.active().replica.Compaction().Planned(plan, err, c.seams.Clock.Now())
}
