package groups

import (
	"fmt"
	"slices"
)

// leaving are members to be taken out, and who is to hear of it.
type leaving struct {
	members []string
	then    func(err error)
}

// next returns a change that changes nothing yet.
func (g *Group) next() *change {
	return &change{
		Group: g.Name, From: g.Epoch, Epoch: g.Epoch, Kind: g.Kind, Left: g.Left, Type: g.Type, Protocol: g.Protocol, Leader: g.Leader,
	}
}

// leave takes members out that say so, or that a tool names.
func (c *Coordinator) leave(x *asked, q *Leave) {
	g := c.groups[q.Group]
	if g == nil {
		c.refuse(x, fmt.Errorf("group %q has no members: %w", q.Group, ErrUnknownMember))
		return
	}
	if g.changing {
		c.hold(g, x)
		return
	}
	errs, refused, out := make([]error, len(q.Members)), 0, []string(nil)
	for i, l := range q.Members {
		a, err := g.leaver(l)
		switch {
		case err != nil:
			errs[i] = fmt.Errorf("group %q, member %q, instance %q: %w", q.Group, l.Member, l.Instance, err)
			refused++
		case a.member:
			out = append(out, a.id)
		default:
			c.release(a, ErrUnknownMember)
			c.dismiss(g, a)
		}
	}
	if refused == 0 {
		errs = nil
	}
	if len(out) == 0 {
		c.answer(x, &Left{Errors: errs})
		c.proceed(g)
		return
	}
	c.takeOut(g, out, func(err error) { c.answer(x, &Left{Outcome{err}, errs}) })
}

// leaver returns who is meant.
func (g *attended) leaver(l Leaving) (*attendee, error) {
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

// expel takes out who has been silent for too long. Who waits for an answer is not silent.
func (c *Coordinator) expel(g *attended, a *attendee) {
	switch {
	case a.classic.waits != nil:
		c.heard(a)
	case !a.member:
		c.dismiss(g, a)
		c.proceed(g)
	default:
		c.takeOut(g, []string{a.id}, func(err error) {
			if err != nil && g.members[a.id] == a {
				c.heard(a) // not for ever: the log may take it then
			}
			if err == nil {
				c.releaseLocks(g, a)
			}
		})
	}
}

// takeOut removes members from a group within its epoch: they are fenced at once, and what the others have stands until the next one. Those that
// go while a change is under way go together.
func (c *Coordinator) takeOut(g *attended, members []string, then func(err error)) {
	g.leaving = append(g.leaving, leaving{members, then})
	c.mark(g, members, true)
	c.proceed(g)
}

func (c *Coordinator) removeLeaving(g *attended) {
	all := g.leaving
	g.leaving = nil
	now, gone := c.fold.Group(g.name), []string(nil)
	for _, l := range all {
		for _, member := range l.members {
			if now.Member(member) != nil && !slices.Contains(gone, member) {
				gone = append(gone, member)
			}
		}
	}
	if len(gone) == 0 { // an earlier change has taken them out
		for _, l := range all {
			l.then(nil)
		}
		c.proceed(g)
		return
	}
	k := now.next()
	k.Left, k.Gone = true, gone
	if slices.Contains(k.Gone, k.Leader) {
		k.Leader = ""
		if i := slices.IndexFunc(now.Members, func(m Member) bool { return !slices.Contains(k.Gone, m.ID) }); i >= 0 {
			k.Leader = now.Members[i].ID
		}
	}
	c.change(g, k, func(err error) {
		if err != nil {
			c.mark(g, k.Gone, false)
		}
		for _, member := range k.Gone {
			if a := g.members[member]; a != nil && err == nil {
				c.release(a, ErrUnknownMember)
				c.dismiss(g, a)
			}
		}
		for _, l := range all {
			l.then(err)
		}
		if err == nil && k.Kind == Classic {
			c.goOnWithout(g)
		}
	})
}

// goOnWithout has the members of a classic group join anew after some have left.
func (c *Coordinator) goOnWithout(g *attended) {
	now := c.fold.Group(g.name)
	c.countMissing(g)
	switch {
	case len(now.Members) > 0 && g.classic.joining:
		if g.classic.end.place == 0 { // it was over, and those that are left may come yet
			c.awaitRebalance(g)
		}
	case len(now.Members) > 0:
		c.startJoining(g)
	case g.classic.offers == 0: // nobody has joined either
		c.stopJoining(g)
	}
}
