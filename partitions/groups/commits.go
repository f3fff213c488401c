package groups

import (
	"errors"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Commit returns a group's committed offset in a partition, and reports whether there is one.
func (g *Group) Commit(p id.Partition) (Commit, bool) {
	if g == nil {
		return Commit{}, false
	}
	i, found := g.committed(p)
	if !found {
		return Commit{}, false
	}
	return g.Commits[i], true
}

func (g *Group) committed(p id.Partition) (int, bool) {
	return slices.BinarySearchFunc(g.Commits, p, func(o Commit, p id.Partition) int {
		return comparePartitions(o.Partition, p)
	})
}

// commitsIn returns the range of Commits that are in a topic.
func (g *Group) commitsIn(topic id.TopicID) (from, until int) {
	from, _ = g.committed(id.Partition{Topic: topic})
	until, _ = g.committed(id.Partition{Topic: topic + 1})
	return from, until
}

// putCommit and deleteCommits change a group's commits, and keep the counts per topic up to date.
func (f *StateMachine) putCommit(g *Group, o Commit) {
	i, found := g.committed(o.Partition)
	if found {
		g.Commits[i] = o
		f.noteCommit(offsetKey{g.Name, o.Partition})
		return
	}
	g.Commits = slices.Insert(g.Commits, i, o)
	f.topics[o.Partition.Topic]++
}

func (f *StateMachine) deleteCommits(g *Group, from, until int) {
	for _, o := range g.Commits[from:until] {
		f.uncount(o.Partition.Topic)
		delete(f.copies, offsetKey{g.Name, o.Partition})
	}
	g.Commits = slices.Delete(g.Commits, from, until)
}

func (f *StateMachine) uncount(topic id.TopicID) {
	f.topics[topic]--
	if f.topics[topic] == 0 {
		delete(f.topics, topic)
	}
}

// create returns a group, and creates it if it does not exist.
func (f *StateMachine) create(name string) *Group {
	if f.groups[name] == nil {
		f.groups[name] = &Group{Name: name}
	}
	return f.groups[name]
}

// deleteGroup deletes a group with its commits.
func (f *StateMachine) deleteGroup(g *Group) {
	f.keepFormer(g)
	f.deleteCommits(g, 0, len(g.Commits))
	delete(f.groups, g.Name)
	delete(f.subscriptions, g.Name)
	delete(f.horizons, g.Name)
}

// mayCommit returns an error if a member at an epoch, or a client that is not a member, may not
// commit now.
//
// In a classic group, the members of an epoch may commit during the join phase, until the next
// epoch begins. Then none may commit until the new leader has assigned partitions, because none is
// reading any.
func (g *Group) mayCommit(group, member string, epoch int32, offsets []Commit) error {
	if g != nil && g.Kind == Share {
		return notConsumerGroup(group, ErrUnknownGroup)
	}
	if member == "" && epoch < 0 {
		if g != nil && len(g.Members) > 0 {
			return fmt.Errorf("group %q has %d members, and only members can commit offsets: %w",
				group, len(g.Members), ErrUnknownMember)
		}
		return nil
	}
	if g == nil {
		return fmt.Errorf("group %q does not exist, but the offset commit claims group epoch %d: %w",
			group, epoch, ErrStaleEpoch)
	}
	m := g.Member(member)
	if m == nil {
		return fmt.Errorf("group %q, member %q: %w", group, member, ErrUnknownMember)
	}
	switch {
	case g.Kind == Heartbeat || m.Epoch != 0:
		return g.mayCommitTo(m, epoch, offsets)
	case epoch != g.Epoch:
		return fmt.Errorf("group %q: member %q committed with epoch %d, but the group is at epoch %d: %w",
			group, member, epoch, g.Epoch, ErrStaleEpoch)
	case !g.Assigned:
		return fmt.Errorf("group %q: member %q cannot commit before partitions are assigned: %w",
			group, member, ErrRebalancing)
	}
	return nil
}

// commitOffsets proposes a commit without waiting for a change in flight. Whether the member may
// commit is checked when the command is applied.
func (c *Coordinator) commitOffsets(req *pendingRequest, q *CommitOffsets) {
	g := c.machine.Group(q.Group)
	err := c.limits.checkGroupName(q.Group)
	if err == nil && g == nil {
		err = c.checkGroupLimit()
	}
	if err == nil && !c.heldByConsumer(g, q.Instance) {
		err = g.checkInstance(q.Member, q.Instance)
	}
	if err != nil {
		c.reject(req, err)
		return
	}
	k := &commit{Group: q.Group, Member: q.Member, Epoch: q.Epoch}
	if q.Epoch < 0 && g.Member(q.Member) == nil {
		k.Member = "" // a consumer that assigns its own partitions may send an id without having joined
	}
	var errs []error
	k.Offsets, errs = c.validOffsets(q.Offsets)
	if g.Member(k.Member) != nil {
		c.dropLostOffsets(g, q, k, errs)
	}
	if err := c.checkCommitLimits(q.Group, g, k.Offsets); err != nil {
		c.reject(req, err)
		return
	}
	c.propose(c.commitCommand(k), func(err error) {
		if errors.Is(err, ErrStaleEpoch) && c.machine.Group(q.Group) == nil {
			err = fmt.Errorf("%w: %w", err, ErrUnknownGroup)
		}
		if err != nil {
			c.respond(req, &Committed{Outcome{err}, errs})
			return
		}
		c.subscribeToCommitted(q.Group, k.Offsets, k.Member == "", func() { c.respond(req, &Committed{Errors: errs}) })
	})
}

// validOffsets returns the offsets that can be committed. errs is nil if that is all of them, and
// otherwise has an entry for each.
func (c *Coordinator) validOffsets(offsets []Commit) (valid []Commit, errs []error) {
	valid, errs = make([]Commit, 0, len(offsets)), make([]error, len(offsets))
	for i, o := range offsets {
		errs[i] = c.committable(&o)
		if errs[i] == nil {
			o.At = 0 // the timestamp of the log record is used
			valid = append(valid, o)
		}
	}
	if len(valid) == len(offsets) {
		errs = nil
	}
	return valid, errs
}

// heldByConsumer reports whether a Kafka consumer holds an instance of a heartbeat group. Kafka
// reports a commit of its predecessor as that of an unknown member, which is not fatal.
func (c *Coordinator) heldByConsumer(g *Group, instance string) bool {
	holder := g.instance(instance)
	if holder == nil || !g.coordinatorAssigns() || c.groups[g.Name] == nil {
		return false
	}
	a := c.groups[g.Name].members[holder.ID]
	return holder.UsesClassic() || a != nil && a.reader.incremental
}

// commitCommand returns the command that stores a commit.
func (c *Coordinator) commitCommand(k *commit) command {
	if c.commitsAnyPartition(k.Group, k.Member) {
		return (*commitAny)(k)
	}
	return k
}

// commitsAnyPartition reports whether a member is a Kafka consumer. Kafka lets a consumer at its
// newest epoch commit for any partition. Kafka Streams commits only for its own tasks, so it needs no
// such exception.
func (c *Coordinator) commitsAnyPartition(group, member string) bool {
	g := c.groups[group]
	return g != nil && g.streams == nil && g.members[member] != nil && g.members[member].reader.incremental
}

// atLevel reports whether the cluster is known to be at a feature level.
func (c *Coordinator) atLevel(level id.Level) bool { return c.topics != nil && c.topics.Level >= level }

// committable returns an error if the offset is invalid for any client.
func (c *Coordinator) committable(o *Commit) error {
	switch {
	case len(o.Metadata) > c.limits.MetadataBytes:
		return fmt.Errorf("the commit metadata has %d bytes: must be at most %d: %w",
			len(o.Metadata), c.limits.MetadataBytes, ErrMetadataTooLong)
	case !c.exists(o.Partition):
		return fmt.Errorf("%v: %w", o.Partition, partitions.ErrUnknownTopic)
	}
	return nil
}

// exists reports whether a partition exists. It returns true until the topics are known.
func (c *Coordinator) exists(p id.Partition) bool {
	if c.topics == nil {
		return true
	}
	t := c.topics.Topics.At(p.Topic)
	return t != nil && p.Number >= 0 && int(p.Number) < len(t.Partitions)
}

// checkCommitLimits returns an error if the group's commits would become too large. It measures the
// group only if they grow.
func (c *Coordinator) checkCommitLimits(group string, g *Group, offsets []Commit) error {
	more := 0
	for _, o := range offsets {
		before, found := g.Commit(o.Partition)
		if !found || len(o.Metadata) > len(before.Metadata) {
			more += o.size() - len(before.Metadata)
		}
	}
	if more == 0 {
		return nil
	}
	return c.reserveBytes(group, g.size()+c.machine.pending.size(group), more)
}

// deleteOffsets deletes the commits of partitions that no member reads. The command is valid only
// in the current epoch, since members of a later one may read them.
func (c *Coordinator) deleteOffsets(req *pendingRequest, q *DeleteOffsets) {
	g := c.machine.Group(q.Group)
	err := c.limits.checkGroupName(q.Group)
	if err == nil && g == nil {
		err = unknownGroup(q.Group)
	}
	if err == nil && g.Kind == Classic && g.Type != consumerType {
		err = g.removable(q.Group) // what members of other types read is unknown
	}
	if err != nil {
		c.reject(req, err)
		return
	}
	k, errs := &removeOffsets{Group: q.Group, Epoch: g.Epoch}, make([]error, len(q.Partitions))
	for i, p := range q.Partitions {
		if c.subscribed(g, p.Topic) {
			errs[i] = fmt.Errorf("%v: %w", p, ErrSubscribed)
			continue
		}
		k.Partitions = append(k.Partitions, p)
	}
	if len(k.Partitions) == len(errs) {
		errs = nil
	}
	c.propose(k, func(err error) { c.respond(req, &Committed{Outcome{err}, errs}) })
}
