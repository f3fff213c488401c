package groups

import (
	"fmt"
	"slices"
	"strings"
)

// Member returns the member with the given id, or nil. The pointer is valid until the group
// changes.
func (g *Group) Member(member string) *Member {
	if g == nil {
		return nil
	}
	if i, found := g.position(member); found {
		return &g.Members[i]
	}
	return nil
}

func (g *Group) position(member string) (int, bool) {
	return slices.BinarySearchFunc(g.Members, member, func(m Member, member string) int { return strings.Compare(m.ID, member) })
}

// instance returns the member that holds an instance id, or nil.
func (g *Group) instance(name string) *Member {
	if g == nil || name == "" {
		return nil
	}
	if i := slices.IndexFunc(g.Members, func(m Member) bool { return m.Instance == name }); i >= 0 {
		return &g.Members[i]
	}
	return nil
}

func (g *Group) put(m Member) {
	i, found := g.position(m.ID)
	if found {
		g.Members[i] = m
		return
	}
	g.Members = slices.Insert(g.Members, i, m)
}

func (g *Group) drop(member string) {
	if i, found := g.position(member); found {
		g.Members = slices.Delete(g.Members, i, i+1)
	}
}

// removable returns an error if the group does not exist or has members.
func (g *Group) removable(name string) error {
	switch {
	case g == nil:
		return unknownGroup(name)
	case len(g.Members) > 0:
		return fmt.Errorf("group %q has %d members; stop them first: %w", name, len(g.Members), ErrGroupInUse)
	}
	return nil
}

func unknownGroup(name string) error {
	return fmt.Errorf("group %q does not exist: %w", name, ErrUnknownGroup)
}

// copy returns a copy that is unaffected by later changes to g. The members' slices are shared,
// because they are only ever replaced, never modified.
func (g *Group) copy() Group {
	c := *g
	c.Members, c.Commits = slices.Clone(g.Members), slices.Clone(g.Commits)
	return c
}
