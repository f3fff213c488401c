package groups

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/partitions"
)

// startJoining makes all members join the next epoch. Those that are waiting for the leader's
// assignment get an error.
func (c *Coordinator) startJoining(g *activeGroup) {
	k := &g.classic
	if k.joining {
		return
	}
	stored := c.machine.Group(g.name)
	k.joining, k.missing, k.initialDeadline = true, 0, 0
	if stored == nil || len(stored.Members) == 0 {
		_, total := c.initialDelay()
		k.initialDeadline = c.now.Elapsed + total
		c.timers.start(&k.deadline, c.now.Elapsed+joinPause)
		return
	}
	for i := range stored.Members {
		a := g.members[stored.Members[i].ID]
		a.classic.next = nil
		c.failWaiting(a, ErrRebalancing)
	}
	c.countMissing(g)
	c.awaitRebalance(g)
}

// failWaiting fails a member's waiting join or sync.
func (c *Coordinator) failWaiting(a *memberSession, err error) {
	if req := a.classic.waiting; req != nil {
		a.classic.waiting = nil
		c.renewSession(a)
		c.reject(req, err)
	}
}

// park makes a join or a sync wait. A waiting member does not count as silent.
func (c *Coordinator) park(g *activeGroup, a *memberSession, req *pendingRequest) {
	c.failWaiting(a, ErrRebalancing) // an earlier request of the member
	a.classic.waiting = req
	req.giveUp = func() Answer {
		a.classic.waiting = nil
		c.renewSession(a)
		if !a.member { // it is in no epoch yet, and will join as a new member if it comes back
			c.dropSession(g, a)
			c.proceed(g)
		}
		return req.request.Refuse(ErrRebalancing)
	}
}

func (c *Coordinator) countMissing(g *activeGroup) {
	g.classic.missing = 0
	for _, a := range g.members { // any order: only a sum
		if a.member && a.classic.next == nil {
			g.classic.missing++
		}
	}
}

// awaitRebalance starts the deadline for joining or syncing, using the members' longest rebalance
// timeout.
func (c *Coordinator) awaitRebalance(g *activeGroup) {
	longest := int32(0)
	for _, m := range c.machine.Group(g.name).Members {
		longest = max(longest, m.Rebalance)
	}
	c.timers.start(&g.classic.deadline, c.now.Elapsed+time.Duration(longest)*time.Millisecond)
}

// awaitSync starts the deadline for members to request their assignments.
func (c *Coordinator) awaitSync(g *activeGroup) {
	for _, a := range g.members { // any order: independent
		a.classic.synced = false
	}
	c.awaitRebalance(g)
}

// join makes a member part of the next epoch, as its request describes it.
func (c *Coordinator) join(g *activeGroup, a *memberSession, req *pendingRequest, q *ClassicJoin) {
	k := &g.classic
	c.startJoining(g)
	if a.member && a.classic.next == nil {
		k.missing--
	}
	c.park(g, a, req)
	a.classic.next = q.member(a.id)
	a.session = time.Duration(q.Session) * time.Millisecond
	g.offer(a, a.classic.next)
	k.protocolType = q.Type
	c.renewSession(a)
	if k.initialDeadline != 0 {
		// A client gives up its join soon after its rebalance timeout.
		timeout := max(time.Duration(a.classic.next.Rebalance)*time.Millisecond, maxJoinPause)
		k.initialDeadline = min(k.initialDeadline, c.now.Elapsed+timeout)
		pause, _ := c.initialDelay()
		c.timers.start(&k.deadline, min(c.now.Elapsed+pause, k.initialDeadline))
	}
	c.proceed(g)
}

// proceed takes a group's next step, if one is possible. It is called after every event that may
// enable one.
func (c *Coordinator) proceed(g *activeGroup) {
	k := &g.classic
	if !g.changing && c.term != 0 && len(g.leaving) == 0 && len(g.heartbeat.beats) > 0 {
		c.revise(g) // if that changes nothing, another step may be possible
	}
	switch {
	case g.changing || c.term == 0: // the end of the change calls proceed again; without a term there is nothing to do
	case len(g.leaving) > 0:
		c.removeLeaving(g)
	case c.needsShareRevision(g):
		c.reviseShare(g)
	case c.needsDowngrade(g):
		c.downgrade(g)
	case c.needsRevision(g):
		c.revise(g)
	case k.joining && k.missing == 0 && k.initialDeadline == 0:
		c.beginEpoch(g)
	}
	c.dropIfUnused(g)
}

// onDeadline ends the join phase, or removes the members that have not synced.
func (c *Coordinator) onDeadline(g *activeGroup) {
	switch {
	case g.changing:
		c.timers.start(&g.classic.deadline, c.now.Elapsed+partitions.TickMillis*time.Millisecond)
	case g.classic.joining:
		c.beginEpoch(g)
	default:
		var late []string
		for _, id := range slices.Sorted(maps.Keys(g.members)) {
			if a := g.members[id]; a.member && !a.classic.synced {
				late = append(late, id)
			}
		}
		if len(late) > 0 {
			c.removeMembers(g, late, func(error) {})
		}
	}
}

// beginEpoch ends the join phase and proposes the next epoch. Members that have not joined are
// removed, except that static members stay until their session times out.
func (c *Coordinator) beginEpoch(g *activeGroup) {
	k := &change{Group: g.name, Kind: Classic, Type: g.classic.protocolType}
	if stored := c.machine.Group(g.name); stored != nil {
		k.From, k.Leader = stored.Epoch, stored.Leader
	}
	k.Epoch = k.From + 1
	var stay [][]Protocol
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		switch a := g.members[id]; {
		case a.classic.next != nil:
			k.Put = append(k.Put, *a.classic.next)
			stay = append(stay, a.classic.offers)
		case a.member && a.instance == "":
			k.Gone = append(k.Gone, id)
		case a.member:
			stay = append(stay, a.classic.offers)
		}
	}
	switch {
	case len(k.Put) > 0:
		if a := g.members[k.Leader]; a == nil || a.classic.next == nil {
			k.Leader = k.Put[0].ID
		}
		k.Protocol = vote(stay)
		c.change(g, k, func(err error) { c.afterBeginEpoch(g, k, err) })
	case len(k.Gone) > 0:
		c.removeMembers(g, k.Gone, func(error) {})
	case len(stay) > 0:
		c.awaitRebalance(g) // some may still join, or all may time out
	default:
		c.stopJoining(g)
	}
}

func (c *Coordinator) stopJoining(g *activeGroup) {
	g.classic.joining, g.classic.initialDeadline = false, 0
	c.timers.stop(&g.classic.deadline)
}

// vote returns the protocol that the most members prefer, among those that all support.
func vote(members [][]Protocol) string {
	known, votes := map[string]int{}, map[string]int{}
	for _, all := range members {
		for _, p := range all {
			known[p.Name]++
		}
	}
	for _, all := range members {
		if i := slices.IndexFunc(all, func(p Protocol) bool { return known[p.Name] == len(members) }); i >= 0 {
			votes[all[i].Name]++
		}
	}
	best := ""
	for _, p := range members[0] { // the first member supports all candidates, and its order breaks ties
		if votes[p.Name] > votes[best] {
			best = p.Name
		}
	}
	if best == "" {
		panic(&partitions.InvariantError{Invariant: "all members must have at least one protocol in common",
			Got: known, Want: len(members)})
	}
	return best
}

// afterBeginEpoch responds to the members' joins with the new epoch, or with the error.
func (c *Coordinator) afterBeginEpoch(g *activeGroup, k *change, err error) {
	if err != nil {
		c.restartJoining(g, k, err)
		return
	}
	c.stopJoining(g)
	for _, id := range k.Gone {
		if a := g.members[id]; a != nil {
			c.dropSession(g, a)
		}
	}
	c.awaitSync(g)
	stored := c.machine.Group(g.name)
	for i := range stored.Members {
		m := &stored.Members[i]
		a := c.sessionFor(g, m.ID, m.Instance)
		if a.member && a.classic.next == nil {
			a.classic.synced = true // a static member that stayed without joining need not sync
			continue
		}
		c.startSession(g, m)
		g.offer(a, m)
		a.classic.next = nil
		if req := a.classic.waiting; req != nil {
			a.classic.waiting = nil
			c.respond(req, stored.joined(m.ID))
		}
	}
}

// restartJoining makes all members that had joined join again, after the new epoch could not be
// written.
func (c *Coordinator) restartJoining(g *activeGroup, k *change, err error) {
	stored := c.machine.Group(g.name)
	for i := range k.Put {
		a := g.members[k.Put[i].ID]
		if a == nil {
			continue
		}
		a.classic.next = nil
		g.offer(a, stored.Member(a.id))
		c.failWaiting(a, fmt.Errorf("group %q, epoch %d: %w", g.name, k.Epoch, err))
		if !a.member {
			c.dropSession(g, a)
		}
	}
	c.stopJoining(g)
	if stored != nil && len(stored.Members) > 0 && c.term != 0 {
		c.startJoining(g)
	}
}
