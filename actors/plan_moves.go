package actors

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/actors/internal/env"
	"troupe/actors/planner"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Plan reports the cluster's running, upcoming and blocked moves, as this broker sees them. It
// changes nothing: the catalog's leader carries out the moves, a few at a time. Concurrent calls may
// share a plan, so do not modify it.
//
// Errors: partitions.ErrNotReady while the catalog is not loaded, and partitions.ErrThrottled if
// Limits.Proposals calls are waiting.
func (r *Router) Plan(done func(partitions.MovePlan, error)) {
	r.submitToCatalog(&planRequest{done: done})
}

// planRequest asks for the plan.
type planRequest struct {
	drain id.Node // if it is set, the request fails unless there is room to drain that broker
	again bool    // the drain has passed once, narrowly
	done  resultCompletion[partitions.MovePlan]
}

func (q *planRequest) begin(c *catalogActor) {
	switch p := &c.previews; {
	case c.state == nil:
		q.reject(errNotLoaded)
	case len(p.waiting) >= c.limits.Proposals:
		q.reject(fmt.Errorf("too many requests are waiting for the plan: %w", partitions.ErrThrottled))
	default:
		p.waiting = append(p.waiting, q)
		p.start(c)
	}
}

func (q *planRequest) reject(err error) { q.done.call(partitions.MovePlan{}, err) }

// While a disk is nearly full, or replicas must move, a broker previews the plan every fillingEvery,
// plus fillingPause per partition, to see whether there is room.
const (
	fillingEvery = 2 * time.Second
	fillingPause = time.Millisecond
)

// previews is the catalog actor's state for computing whole plans on the pool, one at a time.
//
// Invariant: a request gets a plan that was started after it arrived.
type previews struct {
	running          bool
	serving, waiting []*planRequest // for the running preview, and for the next
	checkAt          time.Duration  // when watchDisks may start one
}

// previewed carries a plan from the pool.
type previewed struct {
	unlogged
	plan    partitions.MovePlan
	filling []partitions.FillingDisk
	err     error
	// obstacles are the deleted topics that keep a live replica off the disk of blocked.
	obstacles []*catalog.DeletedTopic
	blocked   id.Node

	unfit  map[id.Replica]bool           // see capacityTable
	drains map[id.Node]planner.DrainRoom // for planRequest.drain
}

func (p *previews) start(c *catalogActor) {
	if p.running {
		return
	}
	_, count := c.state.Count()
	p.checkAt = c.seams.Clock.Now().Elapsed + fillingEvery + time.Duration(count)*fillingPause
	p.running, p.serving, p.waiting = true, p.waiting, nil
	s, self, reports := c.shared, c.self, c.capacities.reports(c.state)
	settings, in, lostHere := c.controller.previewInput()
	leads := c.own.leading() // only the leader knows of lost replicas
	m := previewed{drains: map[id.Node]planner.DrainRoom{}}
	for _, q := range p.serving {
		if q.drain != 0 {
			m.drains[q.drain] = planner.DrainRoom{}
		}
	}
	s.seams.Pool.Run(env.WorkPlan, func() {
		defer func() { s.send(self, m) }()
		defer s.RecoverPanic("plan preview", func(err error) { m.err = err })
		in.Usage = reports.Usage(in.State)
		m.plan = settings.Preview(in)
		m.plan.SecondsLeft, m.filling = reports.SecondsLeft(m.plan, in.Usage), fillingDisks(m.plan, in.Usage.Disks)
		m.unfit = settings.RepairsWithoutRoom(in, lostHere)
		for n := range m.drains { // any order: each on its own
			m.drains[n] = settings.RoomToDrain(in, n)
		}
		if leads && len(m.plan.Crowded) > 0 {
			m.blocked, m.obstacles = settings.Obstacles(in)
		}
	})
}

func (p *previews) finish(c *catalogActor, m previewed) {
	c.capacities.filling.Store(new(m.filling))
	c.capacities.unfit.Store(new(m.unfit))
	c.deleted.makeRoom(c, m.blocked, m.obstacles)
	own, _ := c.space.space()
	for _, q := range p.serving {
		if !q.again && fitsNarrowly(m.drains[q.drain]) {
			q.again = true
			router := c.router
			router.After(reportLag*c.limits.SpaceEvery, func() { router.submitToCatalog(q) })
			continue
		}
		c.safely(func() { q.done.call(m.plan, cmp.Or(m.err, drainRoomError(m.drains[q.drain], own))) })
	}
	p.running, p.serving = false, nil
	if len(p.waiting) > 0 {
		p.start(c)
	}
}

// watchDisks keeps capacityTable.filling and unfit up to date.
func (p *previews) watchDisks(c *catalogActor, disks map[id.Node]planner.DiskSpace) {
	needsRoom := c.controller.hasLostReplicas()
	for n, node := range c.state.Nodes { // any order: one suffices
		replaced := node.State == catalog.Active && c.controller.replaces(n)
		needsRoom = needsRoom || disks[n].Crowded() || node.State == catalog.Draining || replaced
	}
	if !needsRoom {
		c.capacities.filling.Store(nil)
		c.capacities.unfit.Store(nil)
	} else if c.seams.Clock.Now().Elapsed >= p.checkAt {
		p.start(c)
	}
}

// fillingDisks returns the disks that lack room under a plan, unless an operator acts.
func fillingDisks(plan partitions.MovePlan, disks map[id.Node]planner.DiskSpace) (all []partitions.FillingDisk) {
	for _, n := range slices.Sorted(maps.Keys(disks)) {
		d, remains := disks[n], slices.Contains(plan.Crowded, n)
		if !d.Crowded() && !remains || slices.Contains(plan.Away, n) {
			continue
		}
		leaves := func(m partitions.Move) bool { return slices.Contains(m.From, n) && !slices.Contains(m.To, n) }
		if remains || slices.ContainsFunc(plan.Held, leaves) && !slices.ContainsFunc(plan.Next, leaves) {
			all = append(all, partitions.FillingDisk{
				Node: n, Percent: int(100 - 100*d.Free/d.Total), Deferred: !remains, TooSmall: !d.Crowded(),
			})
		}
	}
	return all
}
