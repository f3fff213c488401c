package groups

import "fmt"

// What groups take, in bytes: about as much as in a snapshot, and never less than what a member can make of it.

// partitionBytes is what a partition takes that a member reads.
const partitionBytes = 8

func (g *Group) size() int {
	if g == nil {
		return 0
	}
	n := 32 + len(g.Name) + len(g.Type) + len(g.Protocol) + len(g.Leader)
	for i := range g.Members {
		n += g.Members[i].size()
	}
	for i := range g.Commits {
		n += g.Commits[i].size()
	}
	return n
}

func (m *Member) size() int {
	n := 64 + len(m.ID) + len(m.Instance) + len(m.Client) + len(m.Host) + len(m.Assignment) + len(m.Pattern) + len(m.Assignor)
	for _, p := range m.Protocols {
		n += 8 + len(p.Name) + len(p.Metadata)
	}
	for _, t := range m.Topics {
		n += 4 + len(t)
	}
	return n + partitionBytes*(len(m.Owned)+len(m.Target))
}

func (o *Commit) size() int { return 32 + len(o.Metadata) }

// measure counts what all groups take. It is done now and then: in between only what is added counts.
func (c *Coordinator) measure() {
	c.bytes = 0
	for _, g := range c.fold.groups { // any order: only a sum
		c.bytes += g.size()
	}
}

// roomFor tells whether a group, which takes so much, may take more.
func (c *Coordinator) roomFor(group string, bytes, more int) error {
	switch {
	case more <= 0:
		return nil
	case bytes+more > c.limits.GroupBytes:
		return fmt.Errorf("the state of group %q would grow to %d bytes, above the limit of %d: %w",
			group, bytes+more, c.limits.GroupBytes, ErrGroupFull)
	case c.bytes+more > c.limits.Bytes:
		return fmt.Errorf("no space for group %q: the groups on its coordinator already use %d bytes, and the "+
			"limit is %d; "+
			"delete unused groups: %w", group, c.bytes, c.limits.Bytes, ErrTooManyGroups)
	}
	c.bytes += more
	return nil
}

// roomForGroup tells whether there may be one group more.
func (c *Coordinator) roomForGroup() error {
	if n := len(c.fold.groups); n >= c.limits.Groups || len(c.groups) > c.limits.Groups {
		return fmt.Errorf("the coordinator already has %d groups and cannot add another; delete unused groups: %w",
			n, ErrTooManyGroups)
	}
	return nil
}
