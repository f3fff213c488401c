package groups

import (
	"cmp"
	"fmt"
	"math"

	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// A command is one record in the log of a partition of __groups. Its preconditions held when it was
// proposed, and are checked again when it is applied. If they no longer hold, it changes nothing.
// No command depends on the local clock, a limit or the known topics, so replicas of all releases
// reach the same state.
type command interface {
	kind() commandKind
	code(c *codec.Coder)
	// apply changes the state machine, or returns why it cannot. at is the state machine's clock.
	apply(f *StateMachine, at id.Timestamp) error
}

type (
	// change changes a group's members, or their partitions. A member in Put replaces the one with the same id.
	//
	// In a classic group a higher epoch removes all assignments: see assign. The change of a share
	// or streams group is stored as its own kind of command, which older brokers recognize as newer.
	change struct {
		Group string
		From  int32 // the group's current epoch; 0 for a new group
		Epoch int32 // the group's next epoch
		Kind  Kind
		Left  bool
		// Of a classic group: see Group.
		Type, Protocol, Leader string
		Put                    []Member
		Gone                   []string // ids of members that leave; unknown ones are ignored

		Application applicationChange // of a streams group
	}
	// assign stores the assignment of a classic group's leader, in an epoch that has none yet.
	// Members that it omits get nothing.
	assign struct {
		Group       string
		Epoch       int32
		Assignments []Assigned
	}
	// commit stores offsets: see CommitOffsets.
	commit struct {
		Group, Member string
		Epoch         int32 // -1 if the client is not a member
		Offsets       []Commit
	}
	// commitAny is commit, except that a member at its newest epoch may commit for partitions that
	// another member owns.
	commitAny commit
	// convert changes the kind of a group with members, within its epoch: see migration.go.
	convert struct {
		Group    string
		Epoch    int32
		Kind     Kind
		Protocol string   // of a classic group
		Put      []Member // as in change
	}
	// remove deletes a group without members and pending offsets.
	remove struct{ Group string }
	// removeOffsets deletes the committed and pending offsets of some partitions. It applies only
	// in Epoch, in which no member read them.
	removeOffsets struct {
		Group      string
		Epoch      int32
		Partitions []id.Partition
	}
	// expire deletes a group that has had no members since Emptied.
	expire struct {
		Group   string
		Emptied id.Timestamp
	}
	// removeTopics deletes the offsets of deleted topics in all groups.
	removeTopics struct{ Topics []id.TopicID }
)

func (c *change) apply(f *StateMachine, at id.Timestamp) error {
	g := f.groups[c.Group]
	if g == nil {
		g = &Group{Name: c.Group}
	}
	switch {
	case g.Kind == Share && c.Kind != Share:
		return notConsumerGroup(c.Group, ErrOtherProtocol)
	case g.Kind != Share && c.Kind == Share && f.groups[c.Group] != nil:
		return notShareGroup(c.Group)
	case g.Epoch != c.From:
		return fmt.Errorf("group %q is at epoch %d, but the update expects epoch %d: %w",
			c.Group, g.Epoch, c.From, ErrStaleEpoch)
	case c.Epoch < c.From || c.Kind < Classic || c.Kind > Streams:
		return fmt.Errorf("group %q: invalid change from epoch %d to %d (kind %d): %w",
			c.Group, c.From, c.Epoch, c.Kind, ErrInvalidRequest)
	case len(g.Members) > 0 && g.Kind != c.Kind:
		return fmt.Errorf("group %q has %d members that use the %v protocol: %w",
			c.Group, len(g.Members), g.Kind, ErrOtherProtocol)
	}
	application, err := c.nextApplication(g)
	if err != nil {
		return err
	}
	f.groups[c.Group], g.Application = g, application
	g.Kind, g.Left, g.Type, g.Protocol, g.Leader = c.Kind, c.Left, c.Type, c.Protocol, c.Leader
	if c.Epoch > c.From {
		g.Epoch, g.Assigned = c.Epoch, false
		for i := range g.Members {
			m := &g.Members[i]
			m.Assignment = nil
			if c.Kind == Classic { // left over from a downgrade
				m.Topics, m.Epoch, m.Owned, m.Target, m.Since = nil, 0, nil, nil, nil
			}
		}
	}
	ran := len(g.Members) > 0
	for _, member := range c.Gone {
		g.drop(member)
	}
	for _, m := range c.Put {
		g.put(m)
	}
	if runs := len(g.Members) > 0; runs && !ran {
		f.keepHorizon(g, at)
	} else if !runs && ran {
		f.endRun(g, at)
	}
	g.Emptied = 0
	if len(g.Members) == 0 {
		g.Emptied = at
	}
	return nil
}

func (c *convert) apply(f *StateMachine, _ id.Timestamp) error {
	g := f.groups[c.Group]
	switch {
	case g == nil || len(g.Members) == 0 || g.Epoch != c.Epoch || g.Kind == c.Kind || g.Kind >= Share:
		return fmt.Errorf("cannot switch the protocol of group %q, because the group has changed since epoch %d: %w",
			c.Group, c.Epoch, ErrRebalancing)
	case c.Kind != Classic && c.Kind != Heartbeat:
		return fmt.Errorf("group %q: cannot convert to unknown kind %d: %w", c.Group, c.Kind, ErrInvalidRequest)
	}
	for _, m := range c.Put {
		g.put(m)
	}
	// Left makes this coordinator, or the next one, assign the partitions again.
	g.Kind, g.Left, g.Type, g.Protocol, g.Leader, g.Assigned = c.Kind, true, "", c.Protocol, "", false
	if c.Kind == Classic {
		g.Type, g.Leader, g.Assigned = consumerType, g.Members[0].ID, true
	}
	return nil
}

func (c *assign) apply(f *StateMachine, _ id.Timestamp) error {
	g := f.groups[c.Group]
	switch {
	case g == nil || g.Kind != Classic:
		return fmt.Errorf("cannot store an assignment for group %q: %w", c.Group, ErrUnknownGroup)
	case g.Epoch != c.Epoch || g.Assigned:
		return fmt.Errorf("group %q is at epoch %d and no longer accepts an assignment for epoch %d: %w",
			c.Group, g.Epoch, c.Epoch, ErrStaleEpoch)
	}
	g.Assigned = true
	for _, a := range c.Assignments {
		if m := g.Member(a.Member); m != nil {
			m.Assignment = a.Assignment
		}
	}
	return nil
}

func (c *commit) apply(f *StateMachine, at id.Timestamp) error {
	g := f.groups[c.Group]
	if err := g.mayCommit(c.Group, c.Member, c.Epoch, c.Offsets); err != nil {
		return err
	}
	c.store(f, at)
	return nil
}

func (c *commitAny) apply(f *StateMachine, at id.Timestamp) error {
	if m := f.groups[c.Group].Member(c.Member); m == nil || m.Epoch == 0 || m.Epoch != c.Epoch ||
		f.groups[c.Group].Kind == Share {
		return (*commit)(c).apply(f, at)
	}
	(*commit)(c).store(f, at)
	return nil
}

func (c *commit) store(f *StateMachine, at id.Timestamp) {
	g := f.create(c.Group)
	if len(c.Offsets) > 0 {
		f.beforeCommit(g)
	}
	for _, o := range c.Offsets {
		o.At = at
		f.putCommit(g, o)
		f.pending.supersede(offsetKey{c.Group, o.Partition}, math.MaxInt)
	}
	if len(g.Members) == 0 {
		g.Emptied = at
	}
}

func (c *remove) apply(f *StateMachine, _ id.Timestamp) error {
	g := f.groups[c.Group]
	if err := cmp.Or(g.removable(c.Group), f.pending.checkNone(c.Group)); err != nil {
		return err
	}
	f.deleteGroup(g)
	return nil
}

func (c *removeOffsets) apply(f *StateMachine, at id.Timestamp) error {
	g := f.groups[c.Group]
	switch {
	case g == nil:
		return unknownGroup(c.Group)
	case g.Epoch != c.Epoch:
		return fmt.Errorf("group %q changed during the request: it is at epoch %d, but its subscriptions were "+
			"checked at epoch %d: %w",
			c.Group, g.Epoch, c.Epoch, ErrRebalancing)
	}
	for _, p := range c.Partitions {
		if i, found := g.committed(p); found {
			f.keepHorizon(g, 0)
			f.deleteCommits(g, i, i+1)
			f.noteDeletion(c.Group, p, at)
		}
		f.dropPending(offsetKey{c.Group, p})
	}
	return nil
}

func (c *expire) apply(f *StateMachine, _ id.Timestamp) error {
	g := f.groups[c.Group]
	if err := cmp.Or(g.removable(c.Group), f.pending.checkNone(c.Group)); err != nil {
		return err
	}
	if g.Emptied == c.Emptied {
		f.deleteGroup(g)
	}
	return nil
}

func (c *removeTopics) apply(f *StateMachine, _ id.Timestamp) error {
	for _, g := range f.groups { // any order: groups are independent
		for _, t := range c.Topics {
			if from, until := g.commitsIn(t); from < until {
				f.beforePurge(g)
				f.deleteCommits(g, from, until)
			}
			f.unsubscribe(g.Name, t)
		}
	}
	f.dropPendingTopics(c.Topics)
	return nil
}
