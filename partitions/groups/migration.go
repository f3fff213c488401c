package groups

import (
	"cmp"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// A group of Kafka consumers changes its protocol one member at a time:
//
//   - Upgrade. When a consumer sends its first heartbeat to a classic group, the group becomes a
//     heartbeat group. Each member owns what the leader assigned to it, and what it kept while it
//     joined.
//   - Mixed group. The coordinator assigns for all members, and there is no leader. The generation of
//     a classic member is its Member.Epoch. When its partitions change, its heartbeat is answered
//     with ErrRebalancing. Its join is a report of what it still reads, and its sync returns what it
//     may read. The other members are not interrupted.
//   - Downgrade. When only classic members remain, the group becomes a classic group and rebalances.
//     Until the next generation begins, members keep their epochs and partitions, so they can commit.
//
// Each conversion is one command in the log, so a new coordinator continues from either side of it.

// UsesClassic reports whether a member uses the classic protocol, in a group of either kind.
func (m *Member) UsesClassic() bool { return m != nil && len(m.Protocols) > 0 }

// coordinatorAssigns reports whether g is a heartbeat or streams group with members.
func (g *Group) coordinatorAssigns() bool {
	return g != nil && (g.Kind == Heartbeat || g.Kind == Streams) && len(g.Members) > 0
}

// classicActive reports whether a group has classic members and a leader, or is about to.
func (g *activeGroup) classicActive(stored *Group) bool {
	return g.classic.joining || stored != nil && stored.Kind == Classic && len(stored.Members) > 0
}

// upgrade proposes to convert a classic group that a consumer wants to join, and reports whether it
// did. The heartbeats wait for the outcome. If the group cannot be converted, they are rejected.
func (c *Coordinator) upgrade(g *activeGroup) bool {
	stored := c.machine.Group(g.name)
	if !g.classicActive(stored) {
		return false
	}
	var joins []*report
	for _, q := range g.heartbeat.beats {
		if q.incremental && q.join == nil && q.Epoch == 0 && c.open[q.req.number] == q.req {
			if err := c.limits.checkBeat(&q.Beat, true); err != nil {
				c.reject(q.req, err)
				continue
			}
			joins = append(joins, q)
		}
	}
	rejectAll := func(err error) {
		for _, q := range joins {
			c.reject(q.req, fmt.Errorf("cannot convert classic group %q: %w", g.name, err))
		}
	}
	if len(joins) == 0 {
		return false
	}
	if err := c.mayMix(g.classic.protocolType); err != nil {
		rejectAll(err)
		return false
	}
	if stored == nil || len(stored.Members) == 0 { // the first members are still joining
		c.abandonRebalance(g)
		return false
	}
	members, err := c.upgradedMembers(stored)
	if err != nil {
		rejectAll(err)
		return false
	}
	c.change(g, &convert{Group: g.name, Epoch: stored.Epoch, Kind: Heartbeat, Put: members}, func(err error) {
		if err != nil {
			rejectAll(err)
			return
		}
		c.abandonRebalance(g)
		for i := range members {
			c.enforceRevocation(g, g.members[members[i].ID], &members[i])
		}
	})
	return true
}

// mayMix returns an error if classic members of a type cannot share a group with other members.
func (c *Coordinator) mayMix(protocolType string) error {
	switch {
	case protocolType != consumerType:
		return fmt.Errorf("members with protocol type %q cannot be in the same group as consumers: %w",
			protocolType, ErrOtherProtocol)
	case c.topics == nil:
		return fmt.Errorf("topic metadata is not loaded yet: %w", partitions.ErrNotReady)
	}
	return nil
}

// abandonRebalance ends a classic rebalance. Members that wait in it join again.
func (c *Coordinator) abandonRebalance(g *activeGroup) {
	c.stopJoining(g)
	for _, member := range sorted(g.members) {
		a := g.members[member]
		a.classic.next = nil
		g.offer(a, nil)
		c.failWaiting(a, ErrRebalancing)
		if !a.member && a.instance != "" {
			c.dropSession(g, a) // it has not been given its id yet
		}
	}
}

// upgradedMembers returns the members of a classic group as members of a heartbeat group.
func (c *Coordinator) upgradedMembers(stored *Group) ([]Member, error) {
	members, subscriptions := slices.Clone(stored.Members), make([]consumerSubscription, len(stored.Members))
	owned := map[id.Partition]bool{}
	claim := func(m *Member, partitions []id.Partition) {
		m.Owned = slices.Clone(m.Owned)
		for _, p := range partitions {
			if !owned[p] {
				owned[p], m.Owned = true, append(m.Owned, p)
			}
		}
		slices.SortFunc(m.Owned, id.Partition.Compare)
	}
	var converted []int // indexes of members
	for i := range members {
		m := &members[i]
		if m.Epoch != 0 { // unchanged since a downgrade
			for _, p := range m.Owned {
				owned[p] = true
			}
			continue
		}
		protocol := slices.IndexFunc(m.Protocols, func(p Protocol) bool { return p.Name == stored.Protocol })
		assigned, userData, valid := decodeAssignment(m.Assignment, c.topics)
		valid = valid && protocol >= 0
		if valid {
			subscriptions[i], valid = decodeSubscription(m.Protocols[protocol].Metadata, c.topics)
		}
		switch {
		case !valid:
			return nil, fmt.Errorf("member %q has a malformed subscription or assignment: %w", m.ID, ErrOtherProtocol)
		case len(userData) > 0:
			return nil, fmt.Errorf("assignor %q relies on custom user data, which server-side assignment does not "+
				"support: %w",
				stored.Protocol, ErrOtherProtocol)
		}
		m.Topics, m.Epoch, m.Assignment = subscriptions[i].topics, stored.Epoch, nil
		claim(m, assigned)
		m.Target = slices.DeleteFunc(slices.Clone(m.Owned), func(p id.Partition) bool { return !c.exists(p) })
		converted = append(converted, i)
	}
	// A cooperative member may still read what it listed when it joined. The newest claim counts.
	slices.SortStableFunc(converted, func(i, j int) int {
		return cmp.Compare(subscriptions[j].generation, subscriptions[i].generation)
	})
	for _, i := range converted {
		m := &members[i]
		claim(m, subscriptions[i].owned)
		if !stored.Assigned {
			m.Target = slices.DeleteFunc(slices.Clone(m.Owned), func(p id.Partition) bool { return !c.exists(p) })
		}
		m.Since = since(nil, m.Owned, stored.Epoch)
	}
	if size := (&Group{Members: members}).size(); size > c.limits.GroupBytes || len(members) >= c.limits.Members {
		return nil, fmt.Errorf("the group has %d members and %d bytes of state: the limits are %d "+
			"members and %d bytes: %w",
			len(members), size, c.limits.Members, c.limits.GroupBytes, ErrGroupFull)
	}
	return members, nil
}

// needsDowngrade reports whether a heartbeat group has only classic members left.
func (c *Coordinator) needsDowngrade(g *activeGroup) bool {
	stored := c.machine.Group(g.name)
	return stored.coordinatorAssigns() && g.heartbeat.retry.heapPos == 0 &&
		!slices.ContainsFunc(stored.Members, func(m Member) bool { return !m.UsesClassic() })
}

// downgrade proposes to convert such a group to a classic group.
func (c *Coordinator) downgrade(g *activeGroup) {
	stored := c.machine.Group(g.name)
	offered := make([][]Protocol, len(stored.Members))
	for i := range stored.Members {
		offered[i] = stored.Members[i].Protocols
	}
	c.change(g, &convert{Group: g.name, Epoch: stored.Epoch, Kind: Classic, Protocol: vote(offered)}, func(err error) {
		if err != nil {
			c.retryLater(g)
			return
		}
		for _, member := range sorted(g.members) {
			c.timers.stop(&g.members[member].reader.revokeDeadline)
		}
		c.resumeClassic(g, c.machine.Group(g.name))
	})
}

// joinMixed handles the join of a classic member to a heartbeat group.
func (c *Coordinator) joinMixed(g *activeGroup, req *pendingRequest, q *ClassicJoin) {
	sub, valid := decodeSubscription(q.Protocols[0].Metadata, c.topics)
	if !valid {
		c.reject(req, fmt.Errorf("group %q: malformed subscription: %w", q.Group, ErrOtherProtocol))
		return
	}
	member := q.Member
	if member == "" {
		member = c.newID(cmp.Or(q.Instance, q.Client))
	} else {
		c.renewSession(g.members[member])
	}
	g.heartbeat.beats = append(g.heartbeat.beats, &report{req: req, incremental: true, join: q, Beat: Beat{
		Group: q.Group, Member: member, Instance: q.Instance, Client: q.Client, Host: q.Host,
		Session: q.Session, Rebalance: q.Rebalance, Topics: sub.topics, Owned: sub.owned,
	}})
	c.proceed(g)
}

// sharesProtocol reports whether all other classic members offer one of the protocols of a join. A
// downgrade relies on that.
func (r *revision) sharesProtocol(q *report) bool {
	shared := slices.Clone(q.join.Protocols)
	for _, m := range r.members() {
		if m.UsesClassic() && m.ID != q.Member && (q.Instance == "" || m.Instance != q.Instance) {
			shared = slices.DeleteFunc(shared, func(p Protocol) bool { return !offers(m.Protocols, p.Name) })
		}
	}
	return len(shared) > 0
}

// joinedMixed returns the response to a join that a heartbeat group has applied.
func joinedMixed(m *Member) *ClassicJoined {
	return &ClassicJoined{Member: m.ID, Epoch: m.Epoch, Type: consumerType, Protocol: m.Protocols[0].Name}
}

// syncMixed returns the response to the sync of a classic member of a heartbeat group.
func (c *Coordinator) syncMixed(m *Member, q *ClassicSync) Answer {
	switch {
	case q.Type != "" && q.Type != consumerType || q.Protocol != "" && !offers(m.Protocols, q.Protocol):
		return q.Refuse(fmt.Errorf("group %q: member %q did not list protocol %q (protocol type %q) when it joined: %w",
			q.Group, m.ID, q.Protocol, q.Type, ErrOtherProtocol))
	case q.Epoch != m.Epoch:
		return q.Refuse(ErrRebalancing)
	case c.topics == nil || catalogIsStale([]Member{*m}, c.topics):
		return q.Refuse(fmt.Errorf("topic metadata for group %q is not loaded yet: %w",
			q.Group, partitions.ErrNotReady))
	}
	sub, _ := decodeSubscription(m.Protocols[0].Metadata, c.topics)
	return &ClassicSynced{
		Type: consumerType, Protocol: cmp.Or(q.Protocol, m.Protocols[0].Name),
		Assignment: encodeAssignment(max(sub.version, 0), m.reads(), c.topics),
	}
}

// mustRejoin reports whether a classic member of a heartbeat group has a new assignment to fetch, or
// partitions to give up.
func (g *Group) mustRejoin(member string, generation int32) bool {
	m := g.Member(member)
	return g.Kind == Heartbeat && m != nil && (generation != m.Epoch || len(m.revoking()) > 0)
}
