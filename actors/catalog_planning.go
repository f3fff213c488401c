package actors

import (
	"maps"
	"slices"
	"time"

	"troupe/actors/internal/env"
	"troupe/actors/planner"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const (
	// reportWait is how long the catalog's leader waits for capacity reports before it reassigns anything,
	// if it is new or a replica is lost. After that, a missing report holds back only the moves for balance.
	reportWait = 2 * time.Second
	// usagePause is how long, per partition, the planner keeps its usage while the catalog does not
	// change. A new usage costs a whole plan.
	usagePause = 200 * time.Microsecond
)

// planning is the controller's state for running the planner. That happens on the pool, because
// it visits every partition.
//
// Invariants:
//   - At most one run is in progress, and it shares nothing mutable with the actor.
//   - Steps are proposed only in the term in which they were planned.
type planning struct {
	running bool
	again   bool // something has changed during the run

	term      uint64        // in which this broker last led the catalog
	waitUntil time.Duration // for reports in that term; 0 once they were complete

	last    *planner.Input // of the last run, or nil
	renewAt time.Duration  // when its usage is too old
}

// plannerResult carries the result of a run from the pool.
type plannerResult struct {
	unlogged
	input   *planner.Input
	planner planner.Planner
	steps   []planner.Step
	err     error
}

// proposeMoves starts the planner if this broker leads the catalog and has reconciled its newest
// state.
func (c *controller) proposeMoves() {
	p := &c.planning
	if !c.host.own().leading() {
		p.last = nil
		return
	}
	p.again = p.running
	if p.running || len(c.steps) > 0 || c.host.State().Version != c.routing.latest.Load().Version {
		return
	}
	now, in := c.seams.Clock.Now().Elapsed, c.plannerInput()
	// A broker that restarts with lost replicas may be on another disk than its last report describes.
	if term := c.host.own().leads.Load(); term != p.term || p.waitUntil == 0 && len(in.Lost) > 0 {
		p.term, p.waitUntil = term, now+reportWait
	}
	if c.hasCurrentReports(now) {
		p.waitUntil = 0
	} else if now < p.waitUntil {
		p.renewAt = 0
		return
	} else {
		in.BalancingOff = true
	}
	p.start(c, in, now)
}

// hasCurrentReports reports whether the disks of all brokers that could get replicas are known.
func (c *controller) hasCurrentReports(now time.Duration) bool {
	if len(c.host.State().Nodes) < 2 {
		return true
	}
	for n, node := range c.host.State().Nodes { // any order: all must have reported
		if node.State == catalog.Active && c.reachable(n) && !c.full(n) &&
			!c.capacities.current(n, now, c.limits.SpaceEvery) {
			return false
		}
	}
	return true
}

func (p *planning) start(c *controller, in *planner.Input, now time.Duration) {
	renew := true
	if last := p.last; last != nil {
		in.Usage, renew = last.Usage, now >= p.renewAt || last.State != in.State || last.BalancingOff != in.BalancingOff
	}
	if renew {
		_, count := in.State.Count()
		p.renewAt = now + time.Duration(count)*usagePause
	}
	p.running = true
	s, self, reports := c.shared, c.host.Self(), c.capacities.reports(in.State)
	m := plannerResult{input: in, planner: c.planner}
	s.seams.Pool.Run(env.WorkPlan, func() {
		defer func() { s.send(self, m) }()
		defer s.RecoverPanic("planner", func(err error) { m.err = err })
		if renew {
			if usage := reports.Usage(in.State); !sameUsage(in.Usage, usage) {
				in.Usage = usage
			}
		}
		m.steps = m.planner.Next(in)
	})
}

func sameUsage(old, u *planner.Usage) bool {
	return old != nil && maps.Equal(old.Disks, u.Disks) && maps.Equal(old.Copied, u.Copied) &&
		maps.Equal(old.Partitions, u.Partitions)
}

// finish proposes a run's steps, one at a time. If a step invalidates a later one, the catalog
// rejects the later one.
func (p *planning) finish(c *controller, m plannerResult) {
	p.running, p.last, c.planner = false, m.input, m.planner
	if m.err != nil {
		c.host.crash(m.err)
	}
	if c.host.Stopping() || !c.host.own().leading() || c.host.own().leads.Load() != p.term {
		return
	}
	c.steps = slices.DeleteFunc(m.steps, func(s planner.Step) bool { return !c.stillValid(s, m.input) })
	if len(c.steps) > 0 {
		planProposal{c.steps[0]}.propose(c)
	} else if p.again || len(m.steps) > 0 {
		c.planSoon()
	}
}

// stillValid reports whether the reasons for a step have outlasted the planner's run. Unrelated
// changes do not count, or a busy catalog would never move a replica.
func (c *controller) stillValid(s planner.Step, in *planner.Input) bool {
	switch command := s.Command.(type) {
	case catalog.Raise:
		return c.host.State() == in.State && c.peers.begun.Load() == in.LevelRise.Links
	case catalog.Assign:
		before, _ := in.State.Assignment(command.Partition)
		now, _ := c.host.State().Assignment(command.Partition)
		changed := func(n id.Node) bool { return c.reachable(n) != in.Linked(n) }
		return now.Settled == before.Settled && c.host.State().Balances() == in.State.Balances() &&
			!slices.ContainsFunc(command.Nodes, changed) &&
			!slices.ContainsFunc(before.All(), func(r partitions.Placed) bool { return changed(r.Node) })
	}
	return true
}

// previewInput returns copies of what a preview on the pool needs: the planner, its input, and the local
// replicas that are lost.
func (c *controller) previewInput() (planner.Planner, *planner.Input, map[id.Replica]bool) {
	return c.planner, c.plannerInput(), maps.Clone(c.forgotten)
}

// hasLostReplicas reports whether any replica is known to have lost its log.
func (c *controller) hasLostReplicas() bool { return len(c.lost)+len(c.forgotten) > 0 }

// replaces reports whether a broker has been down long enough for its replicas to be replaced.
func (c *controller) replaces(n id.Node) bool { return c.away[n] >= c.limits.ReplaceAfter }
