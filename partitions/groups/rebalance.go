package groups

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/partitions"
)

// startJoining makes all members join the next epoch. Those that wait for the leader's assignment are answered with an error.
func (c *Coordinator) startJoining(g *attended) {
	k := &g.classic
	if k.joining {
		return
	}
	now := c.fold.Group(g.name)
	k.joining, k.missing, k.latest = true, 0, 0
	if now == nil || len(now.Members) == 0 {
		k.latest = c.now.Elapsed + joinPauseMost
		c.timers.start(&k.end, c.now.Elapsed+joinPause)
		return
	}
	for i := range now.Members {
		a := g.members[now.Members[i].ID]
		a.classic.wants = nil
		c.release(a, ErrRebalancing)
	}
	c.countMissing(g)
	c.awaitRebalance(g)
}

// release answers a waiting join or sync with an error.
func (c *Coordinator) release(a *attendee, err error) {
	if x := a.classic.waits; x != nil {
		a.classic.waits = nil
		c.heard(a)
		c.refuse(x, err)
	}
}

// park makes a join or a sync wait. A waiting member does not count as silent.
func (c *Coordinator) park(g *attended, a *attendee, x *asked) {
	c.release(a, ErrRebalancing) // an earlier request of the member
	a.classic.waits = x
	x.giveUp = func() Answer {
		a.classic.waits = nil
		c.heard(a)
		if !a.member { // it is in no epoch yet, and will join as a new member if it comes back
			c.dismiss(g, a)
			c.proceed(g)
		}
		return x.request.Refuse(ErrRebalancing)
	}
}

func (c *Coordinator) countMissing(g *attended) {
	g.classic.missing = 0
	for _, a := range g.members { // any order: only a sum
		if a.member && a.classic.wants == nil {
			g.classic.missing++
		}
	}
}

// awaitRebalance starts the time that members have to join, or to sync: the longest that any of them asks for.
func (c *Coordinator) awaitRebalance(g *attended) {
	longest := int32(0)
	for _, m := range c.fold.Group(g.name).Members {
		longest = max(longest, m.Rebalance)
	}
	c.timers.start(&g.classic.end, c.now.Elapsed+time.Duration(longest)*time.Millisecond)
}

// awaitSync starts the time that members have to ask for their partitions.
func (c *Coordinator) awaitSync(g *attended) {
	for _, a := range g.members { // any order: they do not concern each other
		a.classic.synced = false
	}
	c.awaitRebalance(g)
}

// join makes a member part of the next epoch, as its request describes it.
func (c *Coordinator) join(g *attended, a *attendee, x *asked, q *ClassicJoin) {
	k := &g.classic
	c.startJoining(g)
	if a.member && a.classic.wants == nil {
		k.missing--
	}
	c.park(g, a, x)
	a.classic.wants = q.member(a.id)
	a.session = time.Duration(q.Session) * time.Millisecond
	g.offer(a, a.classic.wants)
	k.kind = q.Type
	c.heard(a)
	if k.latest != 0 {
		c.timers.start(&k.end, min(c.now.Elapsed+joinPause, k.latest))
	}
	c.proceed(g)
}

// proceed takes a group's next step, if one is possible. It is called after everything that may have made one possible.
func (c *Coordinator) proceed(g *attended) {
	k := &g.classic
	if !g.changing && c.term != 0 && len(g.leaving) == 0 && len(g.heartbeat.beats) > 0 {
		c.revise(g) // if that changes nothing, another step may be possible
	}
	switch {
	case g.changing || c.term == 0: // the end of the change calls proceed again; without a term there is nothing to do
	case len(g.leaving) > 0:
		c.removeLeaving(g)
	case c.revisesShare(g):
		c.reviseShare(g)
	case c.downgrades(g):
		c.downgrade(g)
	case c.revises(g):
		c.revise(g)
	case k.joining && k.missing == 0 && k.latest == 0:
		c.begin(g)
	}
	c.tidy(g)
}

// overdue ends the time for joining, or for syncing.
func (c *Coordinator) overdue(g *attended) {
	switch {
	case g.changing:
		c.timers.start(&g.classic.end, c.now.Elapsed+partitions.TickMillis*time.Millisecond)
	case g.classic.joining:
		c.begin(g)
	default:
		var late []string
		for _, id := range slices.Sorted(maps.Keys(g.members)) {
			if a := g.members[id]; a.member && !a.classic.synced {
				late = append(late, id)
			}
		}
		if len(late) > 0 {
			c.takeOut(g, late, func(error) {})
		}
	}
}

// begin ends the time for joining and proposes the next epoch. Members that have not joined are out. Those with an instance name keep their place
// until their session times out.
func (c *Coordinator) begin(g *attended) {
	k := &change{Group: g.name, Kind: Classic, Type: g.classic.kind}
	if now := c.fold.Group(g.name); now != nil {
		k.From, k.Leader = now.Epoch, now.Leader
	}
	k.Epoch = k.From + 1
	var stay [][]Protocol
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		switch a := g.members[id]; {
		case a.classic.wants != nil:
			k.Put = append(k.Put, *a.classic.wants)
			stay = append(stay, a.classic.offers)
		case a.member && a.instance == "":
			k.Gone = append(k.Gone, id)
		case a.member:
			stay = append(stay, a.classic.offers)
		}
	}
	switch {
	case len(k.Put) > 0:
		if a := g.members[k.Leader]; a == nil || a.classic.wants == nil {
			k.Leader = k.Put[0].ID
		}
		k.Protocol = vote(stay)
		c.change(g, k, func(err error) { c.begun(g, k, err) })
	case len(k.Gone) > 0:
		c.takeOut(g, k.Gone, func(error) {})
	case len(stay) > 0:
		c.awaitRebalance(g) // some may still come, or all fall silent
	default:
		c.stopJoining(g)
	}
}

func (c *Coordinator) stopJoining(g *attended) {
	g.classic.joining, g.classic.latest = false, 0
	c.timers.stop(&g.classic.end)
}

// vote returns the protocol that most members prefer among those that all know.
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
	for _, p := range members[0] { // the first member knows all candidates, and its order decides between equal ones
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

// begun tells the members of the epoch that has begun, or of the failure.
func (c *Coordinator) begun(g *attended, k *change, err error) {
	if err != nil {
		c.notBegun(g, k, err)
		return
	}
	c.stopJoining(g)
	for _, id := range k.Gone {
		if a := g.members[id]; a != nil {
			c.dismiss(g, a)
		}
	}
	c.awaitSync(g)
	now := c.fold.Group(g.name)
	for i := range now.Members {
		m := &now.Members[i]
		a := c.admit(g, m.ID, m.Instance)
		if a.member && a.classic.wants == nil {
			a.classic.synced = true // it has kept its place without joining, and need not sync
			continue
		}
		c.attend(g, m)
		g.offer(a, m)
		a.classic.wants = nil
		if x := a.classic.waits; x != nil {
			a.classic.waits = nil
			c.answer(x, now.joined(m.ID))
		}
	}
}

// notBegun makes all members that had joined join again.
func (c *Coordinator) notBegun(g *attended, k *change, err error) {
	now := c.fold.Group(g.name)
	for i := range k.Put {
		a := g.members[k.Put[i].ID]
		if a == nil {
			continue
		}
		a.classic.wants = nil
		g.offer(a, now.Member(a.id))
		c.release(a, fmt.Errorf("group %q, epoch %d: %w", g.name, k.Epoch, err))
		if !a.member {
			c.dismiss(g, a)
		}
	}
	c.stopJoining(g)
	if now != nil && len(now.Members) > 0 && c.term != 0 {
		c.startJoining(g)
	}
}
