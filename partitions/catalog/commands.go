package catalog

import (
	"cmp"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// A Command is one record of the catalog's log. Its preconditions are evaluated when it is applied.
type Command interface {
	// apply modifies next, which is a private copy of the state. If it returns an error, the
	// command is rejected and next is discarded. next.Version is the offset of the command's
	// record.
	apply(next *State) (Result, error)
	// encode appends the command's body, which follows the header.
	encode(b []byte) []byte
	kind() commandKind
}

// Result is the outcome of a command, for its proposer.
type Result struct {
	// Err is nil, or the reason for the rejection. It wraps a sentinel of this package or of
	// package partitions.
	Err error
	// Topic is the topic that the command created, deleted or changed. With ErrTopicExists it is
	// the existing one.
	Topic *Topic
	// First and Count describe the consecutive producer IDs that ReserveProducers reserved.
	First id.Producer
	Count int64
	// Version is the first State.Version that includes the command.
	Version id.Offset
}

// Bootstrap is a cluster's first command. It sets the cluster ID and adds the catalog's own topic.
type Bootstrap struct {
	Cluster id.Cluster
	Node    id.Node // the node of the catalog's first replica
	At      id.Timestamp
}

// CreateTopic is the command that creates a topic with its partitions on the given nodes.
type CreateTopic struct {
	Name       id.Topic
	Partitions int32
	Settings   map[string]string
	// Placements lists the nodes of each partition, the preferred leader first. Each has 1, 3 or 5
	// distinct nodes, and as many as the setting replicas if that is set. It may be empty in a
	// request, but must be filled in before the command is proposed.
	Placements [][]id.Node
	At         id.Timestamp
	// InheritsRetention becomes Topic.InheritsRetention. It needs KafkaParity.
	InheritsRetention bool
	// Pinned becomes Assignment.Pinned, and allows one node fewer than the setting replicas.
	Pinned bool
	// Origin is set if the topic is restored from a backup. It needs Operations, and excludes Pinned.
	Origin *Origin
}

// DeleteTopic is the command that deletes a topic. Its name can be reused at once, and its replicas
// become Doomed. If it is Tiered, it is listed in State.Purging.
type DeleteTopic struct {
	Topic id.TopicID
}

// ReserveProducers is the command that reserves a block of producer IDs for one broker. IDs that
// are unused when the broker stops are lost, which is harmless because there are plenty.
type ReserveProducers struct {
	Count int64
}

// Forget is the command that reports that the files of Doomed replicas have been deleted.
type Forget struct {
	Replicas []id.Replica
}

// Validate checks the command independently of any state, and ignores its placements. It returns
// ErrInvalidName, ErrInvalidPartitions or ErrInvalidSetting. A proposer calls it before writing to
// the log. Apply validates again, by the rules of the cluster's feature level.
func (c CreateTopic) Validate() error { return c.validate(NewestLevel) }

func (c CreateTopic) validate(level id.Level) error {
	if err := validName(c.Name, level); err != nil {
		return err
	}
	if c.Partitions < 1 || c.Partitions > MaxPartitions {
		return fmt.Errorf("topic %q: invalid partition count %d: must be 1 to %d: %w",
			c.Name, c.Partitions, MaxPartitions,
			ErrInvalidPartitions)
	}
	_, err := canonical(c.Settings, level)
	return err
}

// Replicas returns the replication factor in the settings, or 0 if it is not set or the settings
// are invalid.
func (c CreateTopic) Replicas() int {
	settings, err := canonical(c.Settings, NewestLevel)
	if err != nil {
		return 0
	}
	return wantedReplicas(settings)
}

// PlaceOn returns placements that put every partition on all of the nodes, and rotate the preferred
// leader.
func PlaceOn(partitions int32, nodes ...id.Node) [][]id.Node {
	placements := make([][]id.Node, max(partitions, 0))
	for i := range placements {
		first := i % len(nodes)
		placements[i] = slices.Concat(nodes[first:], nodes[:first])
	}
	return placements
}

func (c Bootstrap) apply(next *State) (Result, error) {
	if next.Cluster != 0 {
		return Result{}, fmt.Errorf("cluster %v is already bootstrapped: %w", next.Cluster, ErrBootstrapped)
	}
	if c.Cluster == 0 || c.Node == 0 {
		return Result{}, fmt.Errorf("cannot bootstrap cluster %v on broker %v: neither id may be 0: %w",
			c.Cluster, c.Node, ErrInvalidCommand)
	}
	next.Cluster = c.Cluster
	own := []partitions.Placed{{Replica: FirstReplica, Node: c.Node}}
	t := &Topic{ID: TopicID, Name: Name, Created: c.At, Partitions: []Assignment{
		{Founders: own, Replicas: own, Version: next.Version, Settled: next.Version},
	}}
	next.NextReplica = FirstReplica + 1
	next.add(t)
	next.Nodes[c.Node] = &Node{State: Active}
	return Result{Topic: t}, nil
}

func (c CreateTopic) apply(next *State) (Result, error) {
	if err := c.validate(next.Level); err != nil {
		return Result{}, err
	}
	if t := next.Topic(c.Name); t != nil {
		return Result{Topic: t}, errNameTaken(t)
	}
	if err := next.Room(c.Partitions, MaxTopics, MaxPartitionsInAll); err != nil {
		return Result{}, fmt.Errorf("topic %q: %w", c.Name, err)
	}
	settings, err := canonical(c.Settings, next.Level)
	if err != nil {
		return Result{}, err
	}
	if len(c.Placements) != int(c.Partitions) {
		return Result{}, fmt.Errorf("topic %q: the replica assignment covers %d partitions, but the topic has %d "+
			"partitions: %w",
			c.Name, len(c.Placements), c.Partitions, ErrInvalidCommand)
	}
	if err := next.checkPlacements(c.Name, 0, c.Placements, wantedReplicas(settings), c.Pinned); err != nil {
		return Result{}, err
	}
	t, err := c.topic(next, settings, next.newAssignments(c.Placements, c.Pinned))
	if err != nil {
		return Result{}, err
	}
	next.NextTopic++
	next.add(t)
	next.rejoinQueues(t)
	next.boundDeleted()
	return Result{Topic: t}, nil
}

// Preview returns the topic, without an ID, that a valid command would create with the given
// replication factor. It returns ErrInvalidSetting for settings that the state would reject.
func (c CreateTopic) Preview(s *State, replicas int) (*Topic, error) {
	settings, err := canonical(c.Settings, s.Level)
	if err != nil {
		return nil, err
	}
	assignments := make([]Assignment, c.Partitions)
	assignments[0].Replicas = make([]partitions.Placed, replicas)
	t, err := c.topic(s, settings, assignments)
	t.ID = 0
	return t, err
}

// topic builds the topic that the command creates in s. If the settings conflict, it returns both
// the topic and an error.
func (c CreateTopic) topic(s *State, settings map[string]string, assignments []Assignment) (*Topic, error) {
	t := &Topic{
		ID: s.NextTopic, Name: c.Name, Created: c.At, Settings: settings, Partitions: assignments,
		InheritsRetention: c.InheritsRetention, LegacyPolicy: s.Level < KafkaParity && hasSentinel(settings),
		Compactable: s.Level >= Compaction,
	}
	if s.Level >= RecordTimes {
		t.Level = s.Level
	}
	t.Inherited = inheritedFrom(s.ClusterSettings).of(t)
	if c.Origin != nil {
		if err := c.Origin.adopt(t, s.Level); err != nil {
			return t, err
		}
	}
	t.Tiered = t.isSet(RemoteStorageEnable)
	return t, cmp.Or(s.admitTiered(t), t.checkSettings())
}

// newAssignments returns the assignments of new partitions, and allocates their replica IDs.
func (s *State) newAssignments(placements [][]id.Node, pinned bool) []Assignment {
	all := make([]Assignment, len(placements))
	for i, nodes := range placements {
		own := make([]partitions.Placed, len(nodes))
		for j, n := range nodes {
			own[j] = s.place(n)
		}
		all[i] = Assignment{Founders: own, Replicas: own, Version: s.Version, Settled: s.Version, Pinned: pinned}
	}
	return all
}

// checkPlacements validates the placements of new partitions, which are numbered from first. wanted
// is the configured replication factor, or 0.
func (s *State) checkPlacements(topic id.Topic, first int, placements [][]id.Node, wanted int, pinned bool) error {
	for i, nodes := range placements {
		// If a chosen broker has started to drain since, ErrNotReady makes the proposer choose
		// again.
		if err := s.checkNodes(nodes, nil, partitions.ErrNotReady, pinned); err != nil {
			return fmt.Errorf("topic %q, partition %d: %w", topic, first+i, err)
		}
		if wanted != 0 && len(nodes)|1 != wanted {
			return fmt.Errorf("topic %q, partition %d: %d brokers are assigned, but the replication factor is %d: %w",
				topic, first+i, len(nodes), wanted, ErrInvalidAssignment)
		}
	}
	return nil
}

func (c DeleteTopic) apply(next *State) (Result, error) {
	t, err := next.topicToDelete(c.Topic)
	if err != nil {
		return Result{}, err
	}
	next.remove(t)
	next.retire(t)
	next.doom(t)
	return Result{Topic: t}, nil
}

// topicToDelete returns a live topic, or why it cannot be deleted.
func (s *State) topicToDelete(topic id.TopicID) (*Topic, error) {
	t := s.Topics.At(topic)
	if t == nil {
		return nil, fmt.Errorf("topic %v: %w", topic, partitions.ErrUnknownTopic)
	}
	if t.ID < FirstUserTopic {
		return nil, fmt.Errorf("topic %q cannot be deleted: the name is reserved for an internal topic: %w", t.Name, ErrInvalidName)
	}
	return t, cmp.Or(s.CheckDeletionEnabled(), t.CheckUnprotected())
}

// doom releases the files and objects of a topic that is no longer stored.
func (s *State) doom(t *Topic) {
	if t.Tiered {
		s.startPurge(t)
	}
	for n, a := range t.Partitions {
		for _, p := range a.All() {
			s.Doomed = append(s.Doomed, Doomed{Partition: id.Partition{Topic: t.ID, Number: int32(n)}, Placed: p})
		}
	}
	sortDoomed(s.Doomed)
}

func (c ReserveProducers) apply(next *State) (Result, error) {
	if c.Count < 1 || c.Count > MaxReserveAtOnce {
		return Result{}, fmt.Errorf("cannot reserve %d producer ids at once: %w", c.Count, ErrInvalidCommand)
	}
	first := next.NextProducer
	next.NextProducer += id.Producer(c.Count)
	return Result{First: first, Count: c.Count}, nil
}

func (c Forget) apply(next *State) (Result, error) {
	next.forget(c.Replicas)
	return Result{}, nil
}
