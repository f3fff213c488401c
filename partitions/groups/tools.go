package groups

import "fmt"

// Administrative requests. The responses are copies, because they may be passed to another
// goroutine.

func (c *Coordinator) describe(req *pendingRequest, q *Describe) {
	err := c.limits.checkGroupName(q.Group)
	g := c.machine.Group(q.Group)
	if err == nil && g == nil {
		err = unknownGroup(q.Group)
	}
	if err != nil {
		c.reject(req, err)
		return
	}
	a := &Described{Group: g.copy(), State: c.state(g)}
	if g.Kind == Streams {
		a.Application = c.applicationStatus(g)
	}
	c.respond(req, a)
}

func (c *Coordinator) list(req *pendingRequest, _ *List) {
	a := &Listed{}
	for _, name := range c.machine.names() {
		g := c.machine.groups[name]
		a.Groups = append(a.Groups, Summary{Name: name, Kind: g.Kind, Type: g.Type, State: c.state(g), Members: int32(len(g.Members))})
	}
	c.respond(req, a)
}

func (c *Coordinator) deleteGroup(req *pendingRequest, q *Delete) {
	err := c.limits.checkGroupName(q.Group)
	if g := c.groups[q.Group]; err == nil && g != nil && g.classic.joining {
		err = fmt.Errorf("members are joining group %q: %w", q.Group, ErrGroupInUse)
	}
	if err != nil {
		c.reject(req, err)
		return
	}
	c.propose(&remove{Group: q.Group}, func(err error) { c.respond(req, &Done{Outcome{err}}) })
}

// state returns a group's current State.
func (c *Coordinator) state(g *Group) State {
	live := c.groups[g.Name]
	switch {
	case live != nil && live.classic.joining:
		return Joining
	case len(g.Members) == 0:
		return Empty
	case g.Kind == Streams:
		return c.streamsState(g)
	case g.Kind == Classic && !g.Assigned, g.Kind == Heartbeat && g.moving():
		return Assigning
	}
	return Stable
}
