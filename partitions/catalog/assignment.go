package catalog

import (
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Assignment says which replicas a partition has, and which it is to get rid of. It is a target: the partition's leader
// changes the configuration of its replicas until it equals Replicas, and then says so with Moved.
//
// Founders never change: they are what each of the first replicas is born from. Every other replica begins empty.
type Assignment struct {
	Founders []partitions.Placed
	Replicas []partitions.Placed // 1, 3 or 5, on different nodes; the first is the preferred leader
	// Leaving are replicas that an assignment left out and that may still be members, ordered by replica. Nothing of theirs
	// is removed while they are listed here.
	Leaving []partitions.Placed
	// Ruined are those of Leaving whose log is lost, in the same order: they never come back.
	Ruined []id.Replica
	// Version is the offset of the record that wrote Replicas. A leader never acts on a lower one than it has acted on.
	Version id.Offset
	// Fresh is, while a move is under way, the first of the replicas that were made for it, or for those that it took the place of:
	// they are numbered from there on. 0: none was made.
	Fresh id.Replica
	// Settled is the Version that a leader last reported as reached; while it is another than Version, a move is under way.
	Settled id.Offset
	// Recoveries are how the partition went on after it had lost its majority, oldest first.
	Recoveries []Recovery
	// Pinned is set while Replicas is what a client named. The planner then moves a replica only off
	// a broker that drains or is lost. Only a pinned partition can have 2 or 4 replicas, in a
	// cluster that has no further broker. It is false below KafkaParity.
	Pinned bool
}

// Moving tells that no leader has reported yet that its configuration equals Replicas.
func (a Assignment) Moving() bool { return a.Settled != a.Version }

// Doomed is a replica that lost its topic, or its place.
type Doomed struct {
	Partition id.Partition
	partitions.Placed
}

// Assign is a command: a partition's replicas are to live on these nodes. Nodes that have a replica keep it.
//
// While replicas are leaving, only their return (a cancelled move) or a repair (Replace) is accepted: what a partition can
// be made of at one time stays bounded. A pinned command may also redirect the move, as Kafka
// allows, within the same bound.
type Assign struct {
	Partition id.Partition
	Nodes     []id.Node // 1, 3 or 5 different ones, the preferred leader first
	// Replace are replicas of the partition that lost their log (amnesia, a wiped disk). They leave for ever; their node gets
	// a replica of a new id if it is among Nodes.
	Replace []id.Replica
	// If is the Version of the assignment that this one was made from; AnyVersion accepts each.
	If id.Offset
	// Pinned becomes Assignment.Pinned, and allows 2 or 4 nodes.
	Pinned bool
}

// AnyVersion is an Assign.If that makes no condition.
const AnyVersion id.Offset = -1

// Moved is a command: the leader's configuration equals the Replicas of the assignment of that Version, and these replicas
// are no members any more. They become Doomed.
type Moved struct {
	Partition id.Partition
	Version   id.Offset
	Gone      []id.Replica
}

// maxLeaving bounds the replicas of a partition that leave at one time: repairs of repairs end here.
const maxLeaving = 2 * MaxReplicas

// All returns every replica that may be a member of the partition: those assigned, then those that leave.
func (a Assignment) All() []partitions.Placed { return slices.Concat(a.Replicas, a.Leaving) }

// Partitions lists all partitions, ordered by topic and number.
func (s *State) Partitions() []id.Partition {
	all := make([]id.Partition, 0, s.totals.partitions)
	for t := range s.Topics.Values() {
		for n := range t.Partitions {
			all = append(all, id.Partition{Topic: t.ID, Number: int32(n)})
		}
	}
	return all
}

// Moved returns the command that reports that this assignment of a partition is reached.
func (a Assignment) Moved(p id.Partition) Moved {
	c := Moved{Partition: p, Version: a.Version}
	for _, l := range a.Leaving {
		c.Gone = append(c.Gone, l.Replica)
	}
	return c
}

// Assignment returns a partition's assignment; ok is false if there is no such partition.
func (s *State) Assignment(p id.Partition) (a Assignment, ok bool) {
	t := s.Topics.At(p.Topic)
	if t == nil || p.Number < 0 || int(p.Number) >= len(t.Partitions) {
		return Assignment{}, false
	}
	return t.Partitions[p.Number], true
}

// Name names a partition as people do, TOPIC/N; one of a topic that is not there by its ids.
func (s *State) Name(p id.Partition) string {
	if s != nil {
		if t := s.Topics.At(p.Topic); t != nil {
			return fmt.Sprintf("%s/%d", t.Name, p.Number)
		}
	}
	return p.String()
}

// takes tells whether nodes could hold a partition that has these replicas: ErrInvalidAssignment or ErrUnknownNode if not, and
// why where one drains and has none of them. Nodes that were not enlisted yet pass: whoever proposes them has seen them.
func (s *State) takes(nodes []id.Node, has []partitions.Placed, draining error, pinned bool) error {
	if n := len(nodes); n == 0 || n%2 == 0 && !pinned || n > MaxReplicas {
		return fmt.Errorf("invalid replication factor %d: must be 1, 3 or 5: %w", n, ErrInvalidAssignment)
	}
	for i, n := range nodes {
		if n == 0 || slices.Contains(nodes[:i], n) {
			return fmt.Errorf("broker %v is invalid or listed twice: %w", n, ErrInvalidAssignment)
		}
		known := s.Nodes[n]
		if known == nil {
			continue
		}
		switch there := slices.ContainsFunc(has, func(p partitions.Placed) bool { return p.Node == n }); {
		case known.State == Gone:
			return fmt.Errorf("broker %v was permanently removed from the cluster: %w", n, ErrUnknownNode)
		case known.State == Draining && !there:
			return fmt.Errorf("broker %v is being drained and accepts no replicas; "+
				"choose another broker, or run `troupe cluster drain %v --undo`: %w",
				n, n, draining)
		}
	}
	return nil
}

// place gives the next replica id to a node.
func (s *State) place(n id.Node) partitions.Placed {
	p := partitions.Placed{Replica: s.NextReplica, Node: n}
	s.NextReplica++
	return p
}

func (c Assign) apply(next *State) (Result, error) {
	a, ok := next.Assignment(c.Partition)
	if !ok {
		return Result{}, fmt.Errorf("partition %v: %w", c.Partition, partitions.ErrUnknownTopic)
	}
	if err := c.check(next, a); err != nil {
		return Result{Topic: next.Topics.At(c.Partition.Topic)}, fmt.Errorf("partition %v: %w", c.Partition, err)
	}
	to, fresh := c.target(next, a)
	to.Pinned = c.Pinned
	if slices.Equal(to.Replicas, a.Replicas) {
		if a.Pinned != c.Pinned {
			a.Pinned = c.Pinned
			next.assign(c.Partition, a)
		}
		return Result{Topic: next.Topics.At(c.Partition.Topic)}, nil
	}
	switch returned := fresh == 0 && !slices.ContainsFunc(a.Leaving, to.leaves); {
	case len(a.Leaving) > 0 && len(c.Replace) == 0 && !returned && !c.Pinned:
		return Result{}, fmt.Errorf("partition %v: a reassignment is still removing %d replicas; wait for it to "+
			"finish, or reassign the partition to its previous brokers: %w",
			c.Partition, len(a.Leaving), ErrMoveUnderWay)
	case len(to.Leaving) > maxLeaving:
		return Result{}, fmt.Errorf("partition %v: cannot remove %d replicas at once: the limit is %d: %w",
			c.Partition, len(to.Leaving), maxLeaving, ErrMoveUnderWay)
	}
	return Result{Topic: next.assign(c.Partition, to)}, nil
}

// check tells what is wrong with the command itself, given what it would change.
func (c Assign) check(s *State, a Assignment) error {
	if c.If != AnyVersion && c.If != a.Version {
		return fmt.Errorf("the assignment has changed: its version is %d, but the request expects %d; check the "+
			"current assignment and try again: %w", a.Version, c.If, ErrAssignmentChanged)
	}
	if err := s.takes(c.Nodes, a.All(), ErrInvalidAssignment, c.Pinned); err != nil {
		return err
	}
	for i, r := range c.Replace {
		if !contains(a.Replicas, r) || slices.Contains(c.Replace[:i], r) {
			return fmt.Errorf("cannot replace replica %d: it does not belong to this partition, or the request lists "+
				"it twice: %w", r, ErrInvalidAssignment)
		}
	}
	return nil
}

// target makes the assignment that the command asks for, and tells how many of its replicas are new.
func (c Assign) target(next *State, a Assignment) (to Assignment, fresh int) {
	to, all := Assignment{Founders: a.Founders, Version: next.Version, Recoveries: a.Recoveries, Fresh: a.Fresh}, a.All()
	first := next.NextReplica
	lost := func(p partitions.Placed) bool {
		return slices.Contains(c.Replace, p.Replica) || slices.Contains(a.Ruined, p.Replica)
	}
	for _, n := range c.Nodes {
		// One that is assigned stands before one that leaves.
		at := slices.IndexFunc(all, func(p partitions.Placed) bool { return p.Node == n && !lost(p) })
		if at >= 0 {
			to.Replicas = append(to.Replicas, all[at])
			continue
		}
		to.Replicas = append(to.Replicas, next.place(n))
		fresh++
	}
	for _, p := range all {
		if !contains(to.Replicas, p.Replica) {
			to.Leaving = append(to.Leaving, p)
		}
	}
	sortPlaced(to.Leaving)
	if fresh > 0 && to.Fresh == 0 {
		to.Fresh = first
	}
	to.Settled = a.Settled
	if fresh == 0 && len(to.Leaving) == 0 && !a.Moving() && len(to.Replicas) == len(a.Replicas) {
		to.Settled = to.Version // the same replicas, and another preferred leader
	}
	for _, p := range to.Leaving {
		if lost(p) {
			to.Ruined = append(to.Ruined, p.Replica)
		}
	}
	return to, fresh
}

// leaves tells whether a replica is to go.
func (a Assignment) leaves(p partitions.Placed) bool { return contains(a.Leaving, p.Replica) }

func (c Moved) apply(next *State) (Result, error) {
	a, ok := next.Assignment(c.Partition)
	if !ok {
		return Result{}, fmt.Errorf("partition %v: %w", c.Partition, partitions.ErrUnknownTopic)
	}
	t := next.Topics.At(c.Partition.Topic)
	if c.Version != a.Version {
		return Result{Topic: t}, fmt.Errorf("partition %v: the assignment has changed: its version is %d, but the "+
			"request expects %d: %w", c.Partition, a.Version, c.Version, ErrAssignmentChanged)
	}
	to := a
	to.Leaving, to.Ruined = nil, nil
	for _, p := range a.Replicas {
		if slices.Contains(c.Gone, p.Replica) {
			return Result{Topic: t}, fmt.Errorf("partition %v: cannot mark replica %d as removed, because it is "+
				"still in the partition's assignment: %w", c.Partition, p.Replica, ErrInvalidCommand)
		}
	}
	for _, p := range a.Leaving {
		if slices.Contains(c.Gone, p.Replica) {
			next.Doomed = append(next.Doomed, Doomed{Partition: c.Partition, Placed: p})
			continue
		}
		to.Leaving = append(to.Leaving, p)
		if slices.Contains(a.Ruined, p.Replica) {
			to.Ruined = append(to.Ruined, p.Replica)
		}
	}
	if len(to.Leaving) == 0 {
		to.Settled, to.Fresh = to.Version, 0
	}
	sortDoomed(next.Doomed)
	return Result{Topic: next.assign(c.Partition, to)}, nil
}

// assign replaces a partition's assignment and returns the topic as it is then.
func (s *State) assign(p id.Partition, a Assignment) *Topic {
	t := *s.Topics.At(p.Topic)
	t.Partitions = slices.Clone(t.Partitions)
	t.Partitions[p.Number] = a
	s.add(&t)
	return &t
}
