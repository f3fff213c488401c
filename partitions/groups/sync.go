package groups

import "fmt"

// classicMember returns a member of a classic group that is at the group's epoch, or an error if it is not.
func (c *Coordinator) classicMember(group, member, instance string, epoch int32) (*attended, *attendee, error) {
	g, now := c.groups[group], c.fold.Group(group)
	if g == nil {
		return nil, nil, fmt.Errorf("group %q, member %q: %w", group, member, ErrUnknownMember)
	}
	a, holder, m := g.members[member], g.instances[instance], now.Member(member)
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
	case m.Epoch != 0 || now.Epoch != epoch:
		return nil, nil, fmt.Errorf("group %q is at epoch %d, but member %q sent epoch %d: %w",
			group, now.Epoch, member, epoch, ErrStaleEpoch)
	}
	return g, a, nil
}

// classicBeat notes that a member is alive.
func (c *Coordinator) classicBeat(x *asked, q *ClassicBeat) {
	g, a, err := c.classicMember(q.Group, q.Member, q.Instance, q.Epoch)
	if err != nil {
		c.refuse(x, err)
		return
	}
	c.heard(a)
	if g.classic.joining || c.fold.Group(q.Group).mustRejoin(a.id, q.Epoch) {
		c.refuse(x, ErrRebalancing)
		return
	}
	c.answer(x, &Done{})
}

// classicSync tells a member its assignment. Members wait until the leader has assigned.
func (c *Coordinator) classicSync(x *asked, q *ClassicSync) {
	if g := c.groups[q.Group]; g != nil && g.changing {
		c.hold(g, x)
		return
	}
	g, a, err := c.classicMember(q.Group, q.Member, q.Instance, q.Epoch)
	now := c.fold.Group(q.Group)
	switch {
	case err != nil:
	case g.classic.joining:
		err = ErrRebalancing
	case now.Kind == Heartbeat:
		c.heard(a)
		c.answer(x, c.syncMixed(now.Member(a.id), q))
		return
	case q.Type != "" && q.Type != now.Type || q.Protocol != "" && q.Protocol != now.Protocol:
		err = fmt.Errorf("group %q uses protocol %q of type %q, but member %q sent protocol %q of type %q: %w",
			q.Group, now.Protocol, now.Type, q.Member, q.Protocol, q.Type, ErrOtherProtocol)
	}
	if err != nil {
		c.refuse(x, err)
		return
	}
	c.heard(a)
	a.classic.synced = true
	switch {
	case now.Assigned:
		c.answer(x, now.synced(a.id))
	case now.Leader == a.id:
		c.assign(g, x, q)
	default:
		c.park(g, a, x)
	}
}

func (g *Group) synced(member string) *ClassicSynced {
	return &ClassicSynced{Type: g.Type, Protocol: g.Protocol, Assignment: g.Member(member).Assignment}
}

// assign writes the leader's assignment to the log, and then answers the members.
func (c *Coordinator) assign(g *attended, x *asked, q *ClassicSync) {
	size := 0
	for _, a := range q.Assignments {
		size += len(a.Member) + len(a.Assignment)
	}
	if err := c.roomFor(g.name, g.classic.bytes, size); err != nil {
		c.refuse(x, err)
		return
	}
	c.change(g, &assign{Group: g.name, Epoch: q.Epoch, Assignments: q.Assignments}, func(err error) {
		if err != nil {
			c.refuse(x, err) // the others wait for the next attempt of this leader or another one
			return
		}
		now := c.fold.Group(g.name)
		c.answer(x, now.synced(q.Member))
		for i := range now.Members {
			a := g.members[now.Members[i].ID]
			if waits := a.classic.waits; waits != nil {
				a.classic.waits = nil
				c.heard(a)
				c.answer(waits, now.synced(a.id))
			}
		}
	})
}
