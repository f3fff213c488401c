package groups

import (
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// The size of a group, in bytes, approximates its size in a snapshot. It never underestimates the
// part that members control.

// partitionBytes is the size of one assigned partition or task.
const partitionBytes = 8

func (g *Group) size() int {
	if g == nil {
		return 0
	}
	n := 32 + len(g.Name) + len(g.Type) + len(g.Protocol) + len(g.Leader)
	if a := g.Application; a != nil {
		n += a.Topology.Size() + 2*partitionBytes*len(a.Topics) + len(a.Shutdown)
	}
	for i := range g.Members {
		n += g.Members[i].size()
	}
	for i := range g.Commits {
		n += g.Commits[i].size()
	}
	return n
}

// sizeOf is the size of a stored group with its subscriptions.
func (f *StateMachine) sizeOf(g *Group) int {
	n := g.size()
	for _, s := range f.subscriptions[g.Name] {
		n += subscriptionBytes * (1 + len(s.Deletions))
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
	if t := m.Thread; t != nil {
		n += 16 + len(t.Process) + len(t.Endpoint.Host)
	}
	return n + len(m.Rack) + m.assignedSize()
}

// assignedSize is the part of a member's size that its partitions or tasks take.
func (m *Member) assignedSize() int {
	n := len(m.Owned) + len(m.Target)
	if t := m.Thread; t != nil {
		n += len(t.Active.Owned) + len(t.Active.Target) + len(t.Standby.Owned) + len(t.Standby.Target)
	}
	return partitionBytes * n
}

func (o *Commit) size() int { return 32 + len(o.Metadata) }

// measurement is the result of Coordinator.measure.
type measurement struct {
	at    time.Duration // monotonic
	bytes int           // of all groups
	// largest has the group that is nearest to each limit on one group.
	largest []partitions.LimitUsage
}

// remeasureAfter is the min time between two measurements for requests that hit the limit.
const remeasureAfter = time.Second

// measure computes the size of all groups. It runs periodically, and in between only growth is
// counted.
func (c *Coordinator) measure() {
	m := measurement{at: c.now.Elapsed}
	for _, name := range c.machine.names() {
		g := c.machine.groups[name]
		size := c.machine.sizeOf(g)
		members := usage(partitions.LimitGroupMembers, name, len(g.Members), c.limits.Members)
		if g.Kind == Share {
			members = usage(partitions.LimitShareGroupMembers, name, len(g.Members), c.limits.ShareMembers)
		}
		m.bytes += size
		m.largest = partitions.KeepFullest(m.largest,
			members, usage(partitions.LimitGroupBytes, name, size, c.limits.GroupBytes))
	}
	c.bytes, c.measured = m.bytes, m
}

// reserveBytes accounts for a group of the given size growing by more, or returns an error if that
// exceeds a limit.
func (c *Coordinator) reserveBytes(group string, bytes, more int) error {
	switch {
	case more <= 0:
		return nil
	case bytes+more > c.limits.GroupBytes:
		return fmt.Errorf("the state of group %q would grow to %d bytes, above the limit of %d: %w",
			group, bytes+more, c.limits.GroupBytes, ErrGroupFull)
	case c.bytes+more > c.limits.Bytes && c.now.Elapsed-c.measured.at >= remeasureAfter:
		c.measure()
	}
	if c.bytes+more <= c.limits.Bytes {
		c.bytes += more
		return nil
	}
	if c.measured.bytes+more <= c.limits.Bytes { // the rest is an estimate that ignores departures
		return fmt.Errorf("no space for group %q now: the groups on its coordinator may have reached their limit "+
			"of %d bytes: %w", group, c.limits.Bytes, partitions.ErrThrottled)
	}
	return fmt.Errorf("no space for group %q: the groups on its coordinator already use %d bytes, and the "+
		"limit is %d; delete unused groups: %w", group, c.measured.bytes, c.limits.Bytes, ErrTooManyGroups)
}

// checkGroupLimit returns nil if there may be one more group, possibly after discards that precede its
// creation in the log. The error is final only if stored offsets alone fill the coordinator.
func (c *Coordinator) checkGroupLimit() error {
	excess := func() int { return len(c.machine.groups) - len(c.removing) + 1 - c.limits.Groups }
	if n := excess(); n > 0 {
		c.discardOldest(n + c.limits.Groups/100) // so that one search serves many new groups
	}
	if excess() <= 0 && len(c.groups) <= c.limits.Groups {
		return nil
	}
	withOffsets := 0
	for _, g := range c.machine.groups { // any order: only a sum
		if len(g.Commits) > 0 {
			withOffsets++
		}
	}
	if withOffsets < c.limits.Groups {
		return fmt.Errorf("the coordinator has reached its limit of %d groups, and none can be removed yet: %w",
			c.limits.Groups, partitions.ErrThrottled)
	}
	return fmt.Errorf("the coordinator already has %d groups with committed offsets and cannot add another; "+
		"delete unused groups, or lower %s: %w", withOffsets, catalog.OffsetsRetention, ErrTooManyGroups)
}

// checkSessionLimit returns a retriable error if the coordinator cannot take another member, besides
// those that are about to join.
func (c *Coordinator) checkSessionLimit(joining int) error {
	if c.numSessions+joining < c.limits.AllMembers {
		return nil
	}
	return fmt.Errorf("the coordinator has reached its limit of %d members across all groups: %w",
		c.limits.AllMembers, partitions.ErrThrottled)
}
