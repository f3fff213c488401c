package groups

import (
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A static member, which has an instance id, keeps its place while it restarts. It comes back
// without a member id, gets a new one, and takes over its predecessor's assignment. A client that
// still uses the old id is fenced. There is no rebalance unless its subscription has changed, or its
// topics have partitions that no member is assigned.

// replace gives a static member's place to the client that joins with its instance id.
func (c *Coordinator) replace(g *activeGroup, old *memberSession, req *pendingRequest, q *ClassicJoin) {
	if !old.member {
		c.failWaiting(old, ErrFencedInstance)
		c.dropSession(g, old)
		c.join(g, c.addNewMember(g, q), req, q)
		return
	}
	stored := c.machine.Group(g.name)
	m := *stored.Member(old.id)
	m.ID, m.Client, m.Host = c.newID(q.Instance), q.Client, q.Host
	keeps := !g.classic.joining && stored.Assigned && wantsSame(stored, old, q) && !c.missesPartitions(stored, &m)
	if keeps {
		m.Protocols, m.Session, m.Rebalance = q.Protocols, q.Session, q.member("").Rebalance
	}
	k := stored.next()
	k.Put, k.Gone = []Member{m}, []string{old.id}
	if k.Leader == old.id {
		k.Leader = m.ID
	}
	c.change(g, k, func(err error) {
		if err != nil {
			c.reject(req, err)
			return
		}
		c.failWaiting(old, ErrFencedInstance)
		c.dropSession(g, old)
		stored := c.machine.Group(g.name)
		c.startSession(g, stored.Member(m.ID))
		a := g.members[m.ID]
		a.classic.synced = old.classic.synced
		g.offer(a, stored.Member(m.ID))
		c.countMissing(g)
		switch {
		case c.open[req.number] != req: // the client retries, or its session times out
		case keeps:
			joined := stored.joined(m.ID)
			joined.Keeps = stored.Leader == m.ID
			c.respond(req, joined)
		default:
			c.join(g, a, req, q)
		}
	})
}

// wantsSame reports whether a returning member needs no rebalance: the same protocol would be
// chosen, and it subscribes to the same topics.
func wantsSame(stored *Group, old *memberSession, q *ClassicJoin) bool {
	all := [][]Protocol{}
	for _, m := range stored.Members {
		if m.ID != old.id {
			all = append(all, m.Protocols)
		}
	}
	all = append(all, q.Protocols)
	by := func(p Protocol) bool { return p.Name == stored.Protocol }
	before, after := slices.IndexFunc(old.classic.offers, by), slices.IndexFunc(q.Protocols, by)
	return q.Type == stored.Type && vote(all) == stored.Protocol && sameTopics(old.classic.offers[before].Metadata, q.Protocols[after].Metadata)
}

// missesPartitions reports whether one of a consumer's topics has grown or appeared since the last assignment. The
// group's leader would not notice that after a restart, because its first metadata has those partitions already.
func (c *Coordinator) missesPartitions(g *Group, m *Member) bool {
	if c.topics == nil {
		return false
	}
	last := map[id.Partition]bool{}
	for _, name := range g.classicTopics(m) {
		if t := c.topics.Topic(name); t != nil {
			last[id.Partition{Topic: t.ID, Number: int32(len(t.Partitions) - 1)}] = true
		}
	}
	for i := 0; i < len(g.Members) && len(last) > 0; i++ {
		assigned, _, ok := decodeAssignment(g.Members[i].Assignment, c.topics)
		if !ok {
			return false
		}
		for _, p := range assigned {
			delete(last, p)
		}
	}
	return len(last) > 0
}

// followGrowth rebalances the groups with a static leader whose topics have grown since an earlier catalog. If that leader
// has restarted and cannot skip the assignment, it was told that another member leads, so no member watches the topics.
func (c *Coordinator) followGrowth(before *catalog.State) {
	if before == nil || c.term == 0 || !c.atLevel(catalog.SafeDefaults) || countTopics(before) == countTopics(c.topics) {
		return
	}
	grown := func(name id.Topic) bool {
		was, is := before.Topic(name), c.topics.Topic(name)
		return is != nil && was != nil && len(was.Partitions) < len(is.Partitions)
	}
	for _, name := range sorted(c.groups) {
		g := c.machine.Group(name)
		if g == nil || g.Kind != Classic || g.Member(g.Leader) == nil || g.Member(g.Leader).Instance == "" {
			continue
		}
		if slices.ContainsFunc(g.Members, func(m Member) bool { return slices.ContainsFunc(g.classicTopics(&m), grown) }) {
			c.startJoining(c.groups[name])
		}
	}
}

// classicTopics returns the topics to which a member of a classic group subscribes, if it is a consumer.
func (g *Group) classicTopics(m *Member) (names []id.Topic) {
	if at := slices.IndexFunc(m.Protocols, func(p Protocol) bool { return p.Name == g.Protocol }); at >= 0 && g.Type == consumerType {
		names, _ = consumerTopics(m.Protocols[at].Metadata)
	}
	return names
}
