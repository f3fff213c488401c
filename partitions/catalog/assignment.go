package catalog

import (
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Assignment lists the replicas that a partition should have, and those that it should remove. It
// is a target: the leader changes the Raft configuration until it equals Replicas, and then reports
// that with Moved.
//
// Founders is the initial configuration, from which the first replicas start. It never changes. All
// later replicas start empty.
type Assignment struct {
	Founders []partitions.Placed
	Replicas []partitions.Placed // 1, 3 or 5 unless Pinned, on different nodes; the first is the preferred leader
	// Leaving lists the replicas that are no longer assigned but may still be members, ordered by
	// replica. Their files are kept while they are listed.
	Leaving []partitions.Placed
	// Ruined lists those of Leaving that have lost their log, in the same order. They never rejoin.
	Ruined []id.Replica
	// Version is the offset of the record that wrote Replicas. A leader ignores a version below one
	// that it has already acted on.
	Version id.Offset
	// Fresh is the lowest ID of the replicas that were created for the current move, or for the
	// moves that it superseded. It is 0 if there are none.
	Fresh id.Replica
	// Settled is the last Version that a leader reported as reached. A move is in progress while it
	// differs from Version.
	Settled id.Offset
	// Recoveries lists the recoveries from a lost majority, oldest first.
	Recoveries []Recovery
	// Pinned is set while Replicas is a placement that a client chose. The planner then moves a
	// replica only off a broker that drains or is lost. Only a pinned partition can have 2 or 4
	// replicas, in a cluster that has no further broker. It is false below KafkaParity.
	Pinned bool
}

// Moving reports whether the leader has yet to confirm that its configuration equals Replicas.
func (a Assignment) Moving() bool { return a.Settled != a.Version }

// Doomed is a replica whose files are to be deleted, because its topic was deleted or its partition
// has moved away.
type Doomed struct {
	Partition id.Partition
	partitions.Placed
}

// Assign is the command that moves a partition's replicas to the given nodes. Nodes that already
// have a replica keep it.
//
// While replicas are leaving, it may only bring them back (which cancels the move) or repair the
// partition (Replace). This bounds the number of replicas that a partition has at once. A pinned
// command may also redirect the move, as Kafka allows, within the same bound.
type Assign struct {
	Partition id.Partition
	Nodes     []id.Node // 1, 3 or 5 distinct nodes, the preferred leader first
	// Replace lists replicas that have lost their log, through amnesia or a wiped disk. They leave
	// permanently. If their node is in Nodes, it gets a replica with a new ID.
	Replace []id.Replica
	// If is the Version of the assignment that the command is based on, or AnyVersion.
	If id.Offset
	// Pinned becomes Assignment.Pinned, and allows 2 or 4 nodes.
	Pinned bool
}

// AnyVersion is the Assign.If that matches every version.
const AnyVersion id.Offset = -1

// Moved is the command by which a leader reports that its configuration equals the Replicas of the
// assignment with this Version. The replicas in Gone are no longer members, and become Doomed.
type Moved struct {
	Partition id.Partition
	Version   id.Offset
	Gone      []id.Replica
}

// MaxLeaving bounds the leaving replicas of a partition, and so how often a move can be repaired.
const MaxLeaving = 2 * MaxReplicas

// All returns every replica that may be a member of the partition: first the assigned ones, then
// the leaving ones.
func (a Assignment) All() []partitions.Placed { return slices.Concat(a.Replicas, a.Leaving) }

// Partitions lists the partitions of all live topics, ordered by topic and number.
func (s *State) Partitions() []id.Partition {
	all := make([]id.Partition, 0, s.totals.partitions)
	for t := range s.Topics.Values() {
		for n := range t.Partitions {
			all = append(all, id.Partition{Topic: t.ID, Number: int32(n)})
		}
	}
	return all
}

// Moved returns the command that reports this assignment as reached.
func (a Assignment) Moved(p id.Partition) Moved {
	c := Moved{Partition: p, Version: a.Version}
	for _, l := range a.Leaving {
		c.Gone = append(c.Gone, l.Replica)
	}
	return c
}

// Assignment returns a partition's assignment, even if its topic is in State.Deleted. ok is false if
// there is no such partition.
func (s *State) Assignment(p id.Partition) (a Assignment, ok bool) {
	t := s.StoredTopic(p.Topic)
	if t == nil || p.Number < 0 || int(p.Number) >= len(t.Partitions) {
		return Assignment{}, false
	}
	return t.Partitions[p.Number], true
}

// Name returns a partition's name as TOPIC/N. If the topic does not exist, it uses the topic's ID.
func (s *State) Name(p id.Partition) string {
	if s != nil {
		if t := s.Topics.At(p.Topic); t != nil {
			return fmt.Sprintf("%s/%d", t.Name, p.Number)
		}
		if d := s.Deleted.At(p.Topic); d != nil {
			return fmt.Sprintf("%s/%d (deleted)", d.Topic.Name, p.Number)
		}
	}
	return p.String()
}

// checkNodes returns ErrInvalidAssignment or ErrUnknownNode if nodes cannot hold a partition whose
// current replicas are has. It returns the error draining for a draining node that has none of
// them. Nodes that are not enlisted yet are accepted, because the proposer has seen them.
func (s *State) checkNodes(nodes []id.Node, has []partitions.Placed, draining error, pinned bool) error {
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

// place allocates a replica ID for a replica on n.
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
		return Result{Topic: next.StoredTopic(c.Partition.Topic)}, fmt.Errorf("partition %v: %w", c.Partition, err)
	}
	to, fresh := c.target(next, a)
	to.Pinned = c.Pinned
	if slices.Equal(to.Replicas, a.Replicas) {
		if a.Pinned != c.Pinned {
			a.Pinned = c.Pinned
			next.assign(c.Partition, a)
		}
		return Result{Topic: next.StoredTopic(c.Partition.Topic)}, nil
	}
	switch returned := fresh == 0 && !slices.ContainsFunc(a.Leaving, to.leaves); {
	case len(a.Leaving) > 0 && len(c.Replace) == 0 && !returned && !c.Pinned:
		return Result{}, fmt.Errorf("partition %v: a reassignment is still removing %d replicas; wait for it to "+
			"finish, or reassign the partition to its previous brokers: %w",
			c.Partition, len(a.Leaving), ErrMoveUnderWay)
	case len(to.Leaving) > MaxLeaving:
		return Result{}, fmt.Errorf("partition %v: cannot remove %d replicas at once: the limit is %d: %w",
			c.Partition, len(to.Leaving), MaxLeaving, ErrMoveUnderWay)
	}
	return Result{Topic: next.assign(c.Partition, to)}, nil
}

// check validates the command against the current assignment.
func (c Assign) check(s *State, a Assignment) error {
	if c.If != AnyVersion && c.If != a.Version {
		return fmt.Errorf("the assignment has changed: its version is %d, but the request expects %d; check the "+
			"current assignment and try again: %w", a.Version, c.If, ErrAssignmentChanged)
	}
	if err := s.checkNodes(c.Nodes, a.All(), ErrInvalidAssignment, c.Pinned); err != nil {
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

// target returns the requested assignment, and how many of its replicas are new.
func (c Assign) target(next *State, a Assignment) (to Assignment, fresh int) {
	to, all := Assignment{Founders: a.Founders, Version: next.Version, Recoveries: a.Recoveries, Fresh: a.Fresh}, a.All()
	first := next.NextReplica
	lost := func(p partitions.Placed) bool {
		return slices.Contains(c.Replace, p.Replica) || slices.Contains(a.Ruined, p.Replica)
	}
	for _, n := range c.Nodes {
		// An assigned replica is preferred to a leaving one.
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
		to.Settled = to.Version // the same replicas with a different preferred leader
	}
	for _, p := range to.Leaving {
		if lost(p) {
			to.Ruined = append(to.Ruined, p.Replica)
		}
	}
	return to, fresh
}

// leaves reports whether a replica is in Leaving.
func (a Assignment) leaves(p partitions.Placed) bool { return contains(a.Leaving, p.Replica) }

func (c Moved) apply(next *State) (Result, error) {
	a, ok := next.Assignment(c.Partition)
	if !ok {
		return Result{}, fmt.Errorf("partition %v: %w", c.Partition, partitions.ErrUnknownTopic)
	}
	t := next.StoredTopic(c.Partition.Topic)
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

// assign replaces a partition's assignment and returns the updated topic.
func (s *State) assign(p id.Partition, a Assignment) *Topic {
	t := *s.StoredTopic(p.Topic)
	t.Partitions = slices.Clone(t.Partitions)
	t.Partitions[p.Number] = a
	s.add(&t)
	return &t
}
