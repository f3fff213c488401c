package actors

import (
	"troupe/actors/internal/demotion"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// slowBrokers is the catalog actor's state for automatic demotion.
type slowBrokers struct {
	detector  demotion.Detector
	proposing bool // a slowProposal is in flight
}

func newSlowBrokers(l Limits) slowBrokers {
	return slowBrokers{detector: demotion.Detector{DemoteAfter: l.DemoteAfter, PromoteAfter: l.PromoteAfter}}
}

// round compares the brokers. The catalog's leader also proposes the result.
func (s *slowBrokers) round(c *catalogActor) {
	s.detector.Observe(c.state, c.reports(), c.limits.RoundsEvery)
	if s.proposing || !c.own.leading() {
		return
	}
	if command, due := s.detector.Next(c.state, c.seams.Clock.Now().Time); due {
		s.proposing = true
		c.propose(command, slowProposal{command: command, before: c.state.SlowBroker()})
	}
}

// slowProposal changes which broker is demoted for slowness. After a failure, the next round decides again.
type slowProposal struct {
	command catalog.MarkSlow
	before  id.Node
}

func (o slowProposal) conclude(c *catalogActor, _ catalog.Result, err error) {
	c.slow.proposing = false
	if err == nil && o.before != 0 {
		c.log.Info("broker is no longer demoted for slowness", "broker", o.before.String())
	}
	if err == nil && o.command.Node != 0 {
		c.log.Warn("slow broker demoted", "broker", o.command.Node.String(), "evidence", o.command.Evidence.String(),
			"next", "check its disk, network and CPU")
	}
	c.reconcile()
}
