package groups

import (
	"fmt"
	"slices"
)

// leaving is a pending removal of members, with the callback for its outcome.
type leaving struct {
	members []string
	then    func(err error)
}

// next returns a no-op change, for the caller to fill in.
func (g *Group) next() *change {
	return &change{
		Group: g.Name, From: g.Epoch, Epoch: g.Epoch, Kind: g.Kind, Left: g.Left, Type: g.Type, Protocol: g.Protocol, Leader: g.Leader,
	}
}

// leave removes members, at their own request or an administrator's.
func (c *Coordinator) leave(req *pendingRequest, q *Leave) {
	g := c.groups[q.Group]
	if g == nil {
		c.reject(req, fmt.Errorf("group %q has no members: %w", q.Group, ErrUnknownMember))
		return
	}
	if g.changing {
		c.retryAfterChange(g, req)
		return
	}
	errs, rejected, out := make([]error, len(q.Members)), 0, []string(nil)
	for i, l := range q.Members {
		a, err := g.findLeaving(l)
		switch {
		case err != nil:
			errs[i] = fmt.Errorf("group %q, member %q, instance %q: %w", q.Group, l.Member, l.Instance, err)
			rejected++
		case a.member:
			out = append(out, a.id)
		default:
			c.failWaiting(a, ErrUnknownMember)
			c.dropSession(g, a)
		}
	}
	if rejected == 0 {
		errs = nil
	}
	if len(out) == 0 {
		c.respond(req, &Left{Errors: errs})
		c.proceed(g)
		return
	}
	c.removeMembers(g, out, func(err error) { c.respond(req, &Left{Outcome{err}, errs}) })
}

// findLeaving returns the session that l identifies.
func (g *activeGroup) findLeaving(l Leaving) (*memberSession, error) {
	a, holder := g.members[l.Member], g.instances[l.Instance]
	switch {
	case l.Member == "" && holder != nil:
		return holder, nil
	case holder != nil && holder != a:
		return nil, ErrFencedInstance
	case a == nil || l.Instance != "" && holder == nil:
		return nil, ErrUnknownMember
	}
	return a, nil
}

// expireSession removes a member whose session has timed out. A member with a pending join or sync
// does not time out.
func (c *Coordinator) expireSession(g *activeGroup, a *memberSession) {
	switch {
	case a.classic.waiting != nil:
		c.renewSession(a)
	case !a.member:
		c.dropSession(g, a)
		c.proceed(g)
	default:
		c.removeMembers(g, []string{a.id}, func(err error) {
			if err != nil && g.members[a.id] == a {
				c.renewSession(a) // retry after another session timeout
			}
			if err == nil {
				c.releaseLocks(g, a)
			}
		})
	}
}

// removeMembers removes members without starting a new epoch. They are fenced at once, and the
// others keep their assignments until the next epoch. Removals that arrive while a change is in
// flight are batched.
func (c *Coordinator) removeMembers(g *activeGroup, members []string, then func(err error)) {
	g.leaving = append(g.leaving, leaving{members, then})
	c.markRemoving(g, members, true)
	c.proceed(g)
}

func (c *Coordinator) removeLeaving(g *activeGroup) {
	all := g.leaving
	g.leaving = nil
	stored, gone := c.machine.Group(g.name), []string(nil)
	for _, l := range all {
		for _, member := range l.members {
			if stored.Member(member) != nil && !slices.Contains(gone, member) {
				gone = append(gone, member)
			}
		}
	}
	if len(gone) == 0 { // an earlier change has removed them
		for _, l := range all {
			l.then(nil)
		}
		c.proceed(g)
		return
	}
	k := stored.next()
	k.Left, k.Gone = true, gone
	if slices.Contains(k.Gone, k.Leader) {
		k.Leader = ""
		if i := slices.IndexFunc(stored.Members, func(m Member) bool { return !slices.Contains(k.Gone, m.ID) }); i >= 0 {
			k.Leader = stored.Members[i].ID
		}
	}
	c.change(g, k, func(err error) {
		if err != nil {
			c.markRemoving(g, k.Gone, false)
		}
		for _, member := range k.Gone {
			if a := g.members[member]; a != nil && err == nil {
				c.failWaiting(a, ErrUnknownMember)
				c.dropSession(g, a)
			}
		}
		for _, l := range all {
			l.then(err)
		}
		if err == nil && k.Kind == Classic {
			c.rebalanceAfterLeave(g)
		}
	})
}

// rebalanceAfterLeave makes the remaining members of a classic group rejoin.
func (c *Coordinator) rebalanceAfterLeave(g *activeGroup) {
	stored := c.machine.Group(g.name)
	c.countMissing(g)
	switch {
	case len(stored.Members) > 0 && g.classic.joining:
		if g.classic.deadline.heapPos == 0 { // the deadline had passed, and the remaining members may still join
			c.awaitRebalance(g)
		}
	case len(stored.Members) > 0:
		c.startJoining(g)
	case g.classic.offers == 0: // no client has joined either
		c.stopJoining(g)
	}
}
