package groups

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Check panics with an InvariantError if the state is inconsistent. Tests and the simulator call it
// after every event.
func (f *StateMachine) Check() {
	topics := map[id.TopicID]int{}
	for _, name := range f.names() {
		g := f.groups[name]
		if err := g.validate(); err != nil || g.Name != name {
			panic(&partitions.InvariantError{Invariant: fmt.Sprintf("the state of group %q must be consistent", name), Got: err, Want: nil})
		}
		for _, o := range g.Commits {
			topics[o.Partition.Topic]++
		}
	}
	f.checkPending(topics)
	for name, all := range f.subscriptions { // any order: independent
		if f.groups[name] == nil || len(all) == 0 {
			panic(&partitions.InvariantError{Invariant: "subscriptions must belong to a group that exists", Got: name, Want: nil})
		}
	}
	for topic, n := range topics { // any order: independent
		if f.topics[topic] != n {
			panic(&partitions.InvariantError{Invariant: fmt.Sprintf("the cached count of committed offsets for topic "+
				"%v must match the stored offsets", topic), Got: f.topics[topic], Want: n})
		}
	}
	if len(f.topics) != len(topics) {
		panic(&partitions.InvariantError{Invariant: "a topic without committed offsets must not have a cached count " +
			"of offsets", Got: len(f.topics), Want: len(topics)})
	}
}

// checkPending checks the invariants of pending, and adds its offsets to the counts by topic.
func (f *StateMachine) checkPending(topics map[id.TopicID]int) {
	holds := func(ok bool, rule string, got any) {
		if !ok {
			panic(&partitions.InvariantError{Invariant: rule, Got: got, Want: nil})
		}
	}
	offsets, bytes := 0, 0
	for group, lists := range f.pending.offsets { // any order: only sums
		holds(f.groups[group] != nil && len(lists) > 0, "pending offsets must belong to a group that exists", group)
		for p, list := range lists { // any order: keys are independent
			holds(len(list) > 0, "a list of pending offsets must not be empty", p)
			for _, o := range list {
				t := f.pending.transactions[o.producer]
				holds(t != nil && o.Partition == p, "a pending offset must belong to an open transaction", o)
				_, listed := t.keys[offsetKey{group, p}]
				holds(listed, "a transaction must list each of its pending offsets", o)
				offsets, bytes = offsets+1, bytes+o.size()
				topics[p.Topic]++
			}
		}
	}
	for _, t := range f.pending.transactions { // any order: only a sum
		offsets -= len(t.keys)
	}
	holds(offsets == 0, "a transaction must have one pending offset for each of its keys", offsets)
	holds(bytes == f.pending.bytes, "the cached size of pending offsets must be correct", f.pending.bytes)
}

// validate returns an error if the group is inconsistent.
func (g *Group) validate() error {
	if g.Name == "" || g.Epoch < 0 || g.Kind > Streams || len(g.Members) > 0 && (g.Kind == Offsets || g.Epoch == 0 || g.Emptied != 0) {
		return fmt.Errorf("invalid group state: kind %v, epoch %d, %d members, empty since timestamp %d", g.Kind,
			g.Epoch, len(g.Members), g.Emptied)
	}
	if g.Kind == Share && len(g.Commits) > 0 {
		return fmt.Errorf("a share group has %d committed offsets", len(g.Commits))
	}
	instances, owners := map[string]string{}, map[id.Partition]string{}
	for i, m := range g.Members {
		if i > 0 && m.ID <= g.Members[i-1].ID {
			return fmt.Errorf("members are not sorted: %q is listed after %q", m.ID, g.Members[i-1].ID)
		}
		if other, taken := instances[m.Instance]; taken && m.Instance != "" {
			return fmt.Errorf("members %q and %q both have instance id %q", other, m.ID, m.Instance)
		}
		instances[m.Instance] = m.ID
		for _, p := range m.Owned {
			if other, taken := owners[p]; taken {
				return fmt.Errorf("members %q and %q both own partition %v", other, m.ID, p)
			}
			owners[p] = m.ID
		}
		if m.Epoch > g.Epoch {
			return fmt.Errorf("member %q is at epoch %d, but its group is at epoch %d", m.ID, m.Epoch, g.Epoch)
		}
	}
	for i := 1; i < len(g.Commits); i++ {
		if !g.Commits[i-1].Partition.Less(g.Commits[i].Partition) {
			return fmt.Errorf("committed offsets are not sorted: %v is listed after %v", g.Commits[i].Partition,
				g.Commits[i-1].Partition)
		}
	}
	if g.Kind == Streams {
		return g.validateTasks()
	}
	if g.Kind == Classic && len(g.Members) > 0 && g.Member(g.Leader) == nil {
		return fmt.Errorf("the leader %q is not a member", g.Leader)
	}
	return nil
}

// Check panics with an InvariantError if the coordinator or its state machine is inconsistent.
// Tests and the simulator call it after every event.
func (c *Coordinator) Check() {
	c.machine.Check()
	holds := func(ok bool, rule string, got, want any) {
		if !ok {
			panic(&partitions.InvariantError{Invariant: rule, Got: got, Want: want})
		}
	}
	if c.term == 0 {
		holds(len(c.groups)+len(c.open)+c.proposed.Len()+len(c.gathered)+len(c.timers.set)+len(c.enlisting.queues)+len(c.readers) == 0, "a group coordinator "+
			"must have no pending work unless it leads its partition", c.groups, nil)
		return
	}
	holds(len(c.enlisting.queues) == len(c.enlisting.sent), "each queue of transactional commits must have exactly "+
		"one request in flight to the transaction coordinator",
		len(c.enlisting.sent), len(c.enlisting.queues))
	for name := range c.removing { // any order: independent
		holds(c.groups[name] == nil, "no member may join a group while its removal is in flight", name, nil)
	}
	attendees := 0
	for name, g := range c.groups { // any order: independent
		attendees += len(g.members)
		stored := c.machine.Group(name)
		if g.changing { // the state machine may be ahead
			continue
		}
		holds(stored == nil || len(stored.Members) == 0 || g.share.active == (stored.Kind == Share), "the coordinator and "+
			"the stored group must agree on whether it is a share group", name, g.share.active)
		holds(stored == nil || len(stored.Members) == 0 || (g.streams != nil) == (stored.Kind == Streams), "the "+
			"coordinator and the stored group must agree on whether it is a streams group", name, g.streams)
		members, missing, offers, bytes := 0, 0, 0, 0
		for id, a := range g.members { // any order: only sums
			holds(a.id == id && a.expiry.heapPos > 0, "every member must have a session timer", id, a.expiry)
			holds(a.member == (stored.Member(id) != nil), "a session must be marked as a member if and only if the "+
				"stored group lists that member", id, a.member)
			holds(a.instance == "" || g.instances[a.instance] == a, "an instance id must belong to only one member", a.instance, id)
			holds(a.classic.waiting == nil || c.open[a.classic.waiting.number] == a.classic.waiting, "a waiting member "+
				"must have a pending request", id, a.classic.waiting)
			holds(a.classic.next == nil || g.classic.joining, "join requests must be pending only during the join phase", id, g.classic.joining)
			if a.member {
				members++
				if a.classic.next == nil {
					missing++
				}
			}
			if a.classic.offers != nil {
				offers++
			}
			bytes += a.classic.bytes
		}
		holds(stored == nil && members == 0 || stored != nil && members == len(stored.Members), "every member must have a session", members, stored)
		holds(!g.classic.joining || g.classic.missing == missing, "the cached count of members that have yet to "+
			"rejoin must be correct", g.classic.missing, missing)
		holds(!g.classic.joining || g.classic.deadline.heapPos > 0, "the join phase must have a deadline", name, g.classic.deadline)
		holds(g.classic.offers == offers && g.classic.bytes == bytes, "the cached number and size of the members' "+
			"protocols must be correct", g.classic, offers)
	}
	holds(c.numSessions == attendees, "the coordinator's cached member count must equal the sum over all its groups",
		c.numSessions, attendees)
	for _, name := range c.machine.names() {
		holds(len(c.machine.groups[name].Members) == 0 || c.groups[name] != nil, "the coordinator must track every group that has members", name, nil)
	}
}
