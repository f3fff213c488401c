package compacting

import (
	"errors"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/replica"
)

// CarryOut carries out the part of an Outbox that concerns a leader's compaction points.
func (c *Runner) CarryOut(out *replica.Outbox) {
	for _, a := range out.Compacted {
		c.host.Compacted(a)
	}
	for _, follower := range out.Polls {
		c.pollEnd(follower)
	}
	if plan := out.Plan; plan != nil {
		c.host.RunJob(env.WorkBackground, "plan compaction", func(j env.Job) error { return plan.Run(j.Log) }, func(err error) {
			c.host.NoteDamage(err)
			c.countPlanError(err)
			switch {
			case !c.host.Running():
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

func (c *Runner) countPlanError(err error) {
	e := &c.planErrors
	if err == nil {
		*e = planErrors{}
	} else if e.count++; e.count == maxPlanErrors {
		e.reported = "cannot determine the offset to compact up to: " + err.Error()
		c.services.Broker.Logger().Warn("compaction failed and will be retried", "partition", c.title(), "error", e.reported)
	}
}

// CheckDue lets a leader decide whether a compaction point is due.
func (c *Runner) CheckDue() {
	agreed := c.services.ClocksAgree() // before the clock is read
	c.host.Replica().Compaction().Tick(c.services.Broker.Now(), agreed)
}

func (c *Runner) pollEnd(follower partitions.Placed) {
	resume := c.host.Resumer()
	c.services.Router.DescribeReplica(c.partition, follower, func(status partitions.Status) {
		resume(func() { c.host.Replica().Compaction().Polled(follower.Replica, status.Compaction.End) })
	})
}

var errSettingsChanged = errors.New("the topic's settings have changed")

// confirmPlan checks the plan's settings against a catalog that is newer than the plan. This broker
// may not know yet that compaction was turned off, while producers already rely on that.
func (c *Runner) confirmPlan(plan *replica.CompactionPlan) {
	s, resume, topicID := c.services, c.host.Resumer(), c.partition.Topic
	s.Router.Refresh(func(err error) {
		if topic := s.Router.Catalog().StoredTopic(topicID); err == nil && (topic == nil || topic.Effective().Compaction != plan.Settings) {
			err = errSettingsChanged
		}
		resume(func() { c.planned(plan, err) })
	})
}

func (c *Runner) planned(plan *replica.CompactionPlan, err error) {
	c.host.Replica().Compaction().Planned(plan, err, c.services.Broker.Now())
}
