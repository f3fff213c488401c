package groups

import (
	"fmt"
	"time"

	"troupe/partitions/id"
)

// attended is what only the leader knows of a group that has members, or somebody who is about to be one.
type attended struct {
	name    string
	members map[string]*attendee
	// instances has the attendee that holds each instance's place.
	instances map[string]*attendee
	// changing: a change is under way. After it, in order, what waits for it is done.
	changing bool
	after    []func()
	// leaving are members that the next change takes out.
	leaving   []leaving
	classic   classic
	heartbeat heartbeat
	share     sharing
}

// attendee is what only the leader knows of a member.
type attendee struct {
	id       string
	instance string
	// member: the fold has it. In a classic group there are others, who have joined for the next epoch, or were only given an id.
	member bool
	// silent calls when the member has been silent for as long as session.
	silent  timer
	session time.Duration
	classic joining
	reader  reader
	// assigned has all partitions that a share group's member has had in this term, in order. It may
	// hold locks in them.
	assigned []id.Partition
}

// attended returns what the leader knows of a group, from now on if it knew nothing.
func (c *Coordinator) attended(name string) *attended {
	g := c.groups[name]
	if g == nil {
		g = &attended{name: name, members: map[string]*attendee{}, instances: map[string]*attendee{}}
		g.classic.offered = map[string]int{}
		g.classic.end.call = func() { c.overdue(g) }
		c.groups[name] = g
	}
	return g
}

// attend gives a member of the fold a full session timeout: it is called when one is new, or has changed.
func (c *Coordinator) attend(g *attended, m *Member) {
	a := c.admit(g, m.ID, m.Instance)
	a.member, a.session = true, time.Duration(m.Session)*time.Millisecond
	c.heard(a)
}

// heard gives whoever was heard of a full session timeout.
func (c *Coordinator) heard(a *attendee) { c.timers.start(&a.silent, c.now.Elapsed+a.session) }

// admit returns the attendee of that id, from now on if there was none.
func (c *Coordinator) admit(g *attended, id, instance string) *attendee {
	a := g.members[id]
	if a == nil {
		a = &attendee{id: id, instance: instance}
		a.silent.call = func() { c.expel(g, a) }
		g.members[id] = a
		c.attendees++
		if instance != "" {
			g.instances[instance] = a
		}
	}
	return a
}

// dismiss forgets an attendee, who was told.
func (c *Coordinator) dismiss(g *attended, a *attendee) {
	if g.members[a.id] != a {
		return
	}
	c.timers.stop(&a.silent)
	c.fence(a, ErrFencedMember)
	g.offer(a, nil)
	delete(g.members, a.id)
	c.attendees--
	if g.instances[a.instance] == a {
		delete(g.instances, a.instance)
	}
}

// tidy forgets a group that nobody is in, or waits for.
func (c *Coordinator) tidy(g *attended) {
	waits := g.changing || len(g.after)+len(g.leaving)+len(g.heartbeat.beats)+len(g.share.beats) > 0
	if len(g.members) == 0 && !waits && c.groups[g.name] == g {
		c.timers.stop(&g.classic.end)
		c.timers.stop(&g.heartbeat.again)
		c.timers.stop(&g.heartbeat.pause)
		delete(c.groups, g.name)
	}
}

// placeTaken tells whether a member that names its instance still holds its place.
func (g *Group) placeTaken(member, instance string) error {
	if m := g.instance(instance); m != nil && m.ID != member {
		return fmt.Errorf("group %q, instance %q: member %q: %w", g.Name, instance, member, ErrFencedInstance)
	}
	return nil
}
