package groups

import "fmt"

// classicMember returns a member of a classic group that is at the group's epoch, or an error if it is not.
func (c *Coordinator) classicMember(group, member, instance string, epoch int32) (*activeGroup, *memberSession, error) {
	g, stored := c.groups[group], c.machine.Group(group)
	if g == nil {
		return nil, nil, fmt.Errorf("group %q, member %q: %w", group, member, ErrUnknownMember)
	}
	a, holder, m := g.members[member], g.instances[instance], stored.Member(member)
	switch {
	case holder != nil && holder != a:
		return nil, nil, fmt.Errorf("group %q, instance %q: member %q: %w", group, instance, member, ErrFencedInstance)
	case a == nil || a.instance != instance && instance != "":
		return nil, nil, fmt.Errorf("group %q, member %q: %w", group, member, ErrUnknownMember)
	case !a.member:
		return nil, nil, fmt.Errorf("group %q: member %q has not finished joining: %w", group, member, ErrRebalancing)
	case !m.UsesClassic():
		return nil, nil, fmt.Errorf("group %q has no classic member %q: %w", group, member, ErrUnknownMember)
	case m.Epoch != 0 && epoch <= m.Epoch: // it has its own generation, which it may not know yet: see migration.go
	case m.Epoch != 0 || stored.Epoch != epoch:
		return nil, nil, fmt.Errorf("group %q is at epoch %d, but member %q sent epoch %d: %w",
			group, stored.Epoch, member, epoch, ErrStaleEpoch)
	}
	return g, a, nil
}

// classicBeat renews a member's session.
func (c *Coordinator) classicBeat(req *pendingRequest, q *ClassicBeat) {
	g, a, err := c.classicMember(q.Group, q.Member, q.Instance, q.Epoch)
	if err != nil {
		c.reject(req, err)
		return
	}
	c.renewSession(a)
	if g.classic.joining || c.machine.Group(q.Group).mustRejoin(a.id, q.Epoch) {
		c.reject(req, ErrRebalancing)
		return
	}
	c.respond(req, &Done{})
}

// classicSync returns a member's assignment. Members wait until the leader has assigned.
func (c *Coordinator) classicSync(req *pendingRequest, q *ClassicSync) {
	if g := c.groups[q.Group]; g != nil && g.changing {
		c.retryAfterChange(g, req)
		return
	}
	g, a, err := c.classicMember(q.Group, q.Member, q.Instance, q.Epoch)
	stored := c.machine.Group(q.Group)
	switch {
	case err != nil:
	case g.classic.joining:
		err = ErrRebalancing
	case stored.Kind == Heartbeat:
		c.renewSession(a)
		c.respond(req, c.syncMixed(stored.Member(a.id), q))
		return
	case q.Type != "" && q.Type != stored.Type || q.Protocol != "" && q.Protocol != stored.Protocol:
		err = fmt.Errorf("group %q uses protocol %q of type %q, but member %q sent protocol %q of type %q: %w",
			q.Group, stored.Protocol, stored.Type, q.Member, q.Protocol, q.Type, ErrOtherProtocol)
	}
	if err != nil {
		c.reject(req, err)
		return
	}
	c.renewSession(a)
	a.classic.synced = true
	switch {
	case stored.Assigned:
		c.respond(req, stored.synced(a.id))
	case stored.Leader == a.id:
		c.assign(g, req, q)
	default:
		c.park(g, a, req)
	}
}

func (g *Group) synced(member string) *ClassicSynced {
	return &ClassicSynced{Type: g.Type, Protocol: g.Protocol, Assignment: g.Member(member).Assignment}
}

// assign writes the leader's assignment to the log, and then responds to the members.
func (c *Coordinator) assign(g *activeGroup, req *pendingRequest, q *ClassicSync) {
	size := 0
	for _, a := range q.Assignments {
		size += len(a.Member) + len(a.Assignment)
	}
	if err := c.reserveBytes(g.name, g.classic.bytes, size); err != nil {
		c.reject(req, err)
		return
	}
	c.change(g, &assign{Group: g.name, Epoch: q.Epoch, Assignments: q.Assignments}, func(err error) {
		if err != nil {
			c.reject(req, err) // the others wait for the next attempt of this leader or another one
			return
		}
		stored := c.machine.Group(g.name)
		c.respond(req, stored.synced(q.Member))
		for i := range stored.Members {
			a := g.members[stored.Members[i].ID]
			if waits := a.classic.waiting; waits != nil {
				a.classic.waiting = nil
				c.renewSession(a)
				c.respond(waits, stored.synced(a.id))
			}
		}
	})
}
