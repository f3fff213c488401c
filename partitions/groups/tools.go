package groups

import "fmt"

// What people and their tools ask of a group. The answers are copies: they may leave for another goroutine.

func (c *Coordinator) describe(x *asked, q *Describe) {
	err := c.limits.name(q.Group)
	g := c.fold.Group(q.Group)
	if err == nil && g == nil {
		err = unknownGroup(q.Group)
	}
	if err != nil {
		c.refuse(x, err)
		return
	}
	c.answer(x, &Described{Group: g.copy(), State: c.state(g)})
}

func (c *Coordinator) list(x *asked, _ *List) {
	a := &Listed{}
	for _, name := range c.fold.names() {
		g := c.fold.groups[name]
		a.Groups = append(a.Groups, Summary{Name: name, Kind: g.Kind, Type: g.Type, State: c.state(g), Members: int32(len(g.Members))})
	}
	c.answer(x, a)
}

func (c *Coordinator) deleteGroup(x *asked, q *Delete) {
	err := c.limits.name(q.Group)
	if g := c.groups[q.Group]; err == nil && g != nil && g.classic.joining {
		err = fmt.Errorf("members are joining group %q: %w", q.Group, ErrGroupInUse)
	}
	if err != nil {
		c.refuse(x, err)
		return
	}
	c.propose(&remove{Group: q.Group}, func(err error) { c.answer(x, &Done{Outcome{err}}) })
}

// state tells what a group is doing.
func (c *Coordinator) state(g *Group) State {
	live := c.groups[g.Name]
	switch {
	case live != nil && live.classic.joining:
		return Joining
	case len(g.Members) == 0:
		return Empty
	case g.Kind == Classic && !g.Assigned, g.Kind == Heartbeat && g.moving():
		return Assigning
	}
	return Stable
}
