package catalog

import (
	"fmt"
	"maps"
	"slices"

	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/sorted"
	"troupe/partitions/tier"
)

// The names and IDs that a cluster starts with. The catalog's own topic is its first entry. Topics
// below FirstUserTopic are internal.
const (
	Name           id.Topic   = "__catalog"
	TopicID        id.TopicID = 1
	FirstReplica   id.Replica = 1
	FirstUserTopic id.TopicID = 16
)

// Partition returns the partition that holds the catalog's commands.
func Partition() id.Partition { return id.Partition{Topic: TopicID} }

// Limits of the catalog.
const (
	MaxTopics     = 10_000 // not counting internal topics
	MaxPartitions = 10_000 // of one topic
	// MaxPartitionsInAll bounds the partitions of all topics. A list of all of them, with five
	// replicas each, must fit in one protocol frame.
	MaxPartitionsInAll = 50_000
	MaxReplicas        = 5   // of one partition
	MaxNameBytes       = 249 // of a topic's name
	MaxReserveAtOnce   = 1 << 20
	firstProducer      = id.Producer(1)
	// maxSettingsPerCommand exceeds the number of names in any table. Releases before CoordinatorSettings
	// decode only 64. Below that level there are fewer names, so all replicas reject a longer list.
	maxSettingsPerCommand = 128
)

// State is the cluster's metadata: topics, their settings and the locations of their replicas. It
// is immutable once it has been returned.
type State struct {
	// Version is an offset in the catalog's partition. The state includes all records below it.
	Version id.Offset
	// Cluster is 0 until the cluster's first command, Bootstrap, has been applied.
	Cluster id.Cluster
	// Epoch identifies the latest recovery of the catalog itself, and is 0 if there was none. Its
	// number only increases.
	Epoch id.Epoch
	// Level is the feature level. It never decreases, and every node that is not Gone supports it.
	Level id.Level
	// Topics and ByName hold the same topics, including the catalog's own: ByName[t.Name] = t.ID.
	Topics sorted.Map[id.TopicID, *Topic]
	ByName sorted.Map[id.Topic, id.TopicID]
	// Deleted holds the topics that can be undeleted. None is in Topics, and their names may repeat.
	// Undeletions counts the topics that have come back. Both are empty below Undo.
	Deleted     sorted.Map[id.TopicID, *DeletedTopic]
	Undeletions uint64
	// Nodes holds every broker that was ever enlisted. Those that are Gone stay, so that they
	// cannot rejoin.
	Nodes map[id.Node]*Node
	// Doomed lists the replicas that were deleted or moved away and may still have files on their
	// node, ordered by replica. The node removes the files and then reports that with Forget, so a
	// crash in between loses and leaks nothing. A replica that is not listed is never removed.
	Doomed []Doomed
	// Purging lists the deleted topics that may still have objects in the bucket, in ascending order.
	// The catalog's leader removes the objects and then reports that with Purged.
	Purging []Purge
	// Ownership has this cluster's claims to the bucket. It is zero below Safeguards.
	Ownership tier.Ownership
	// RetiredMirrors lists the last MaxTopics mirrors that were deleted after their cut-over, oldest
	// first. No mirror has one of their names. It is empty below Interoperability.
	RetiredMirrors []RetiredMirror
	// NextTopic, NextReplica and NextProducer are the next IDs to allocate. IDs are never reused.
	NextTopic    id.TopicID
	NextReplica  id.Replica
	NextProducer id.Producer
	// NextNumber is the next Node.Number. From NodeLevels on, every node has a lower one, even if
	// it is Gone. Below that level it is 0.
	NextNumber int32
	// Security holds the users and ACLs. It is never nil, and is empty below Access.
	Security *Security
	// Kafka has the addressing mode and the named Kafka listeners. It is zero below KafkaParity.
	Kafka KafkaState
	// ClusterSettings are the cluster-wide settings that were set. BrokerSettings and GroupSettings
	// hold those of single brokers, by decimal number, and of groups, by name; no entry is empty.
	// All values are canonical, and there are none below KafkaParity.
	ClusterSettings map[string]string
	BrokerSettings  sorted.Map[string, map[string]string]
	GroupSettings   sorted.Map[string, map[string]string]
	// Queues holds the queues by name, and LastQueue is the highest queue ID that was assigned. Both
	// are empty below feature level Queues.
	Queues    sorted.Map[string, *Queue]
	LastQueue queues.ID
	// DeadLetterUsers holds the user that chose each group's dead-letter topic. A group has no entry if
	// it has no such topic, or if the topic was restored without that user or chosen below feature level QueueKeys.
	DeadLetterUsers sorted.Map[string, *Principal]

	totals       totals // of Topics
	queueIndex   queueIndex
	keepsDeleted bool        // KeepDeletedTopics was applied
	purges       []purgeNote // nil except while a command is applied
	// vacated has the topics of Deleted whose name no other topic has had since their deletion. It is
	// empty below SafeDeletion.
	vacated sorted.Map[id.Topic, id.TopicID]
}

// Topic is one topic with its partitions.
type Topic struct {
	ID      id.TopicID
	Name    id.Topic
	Created id.Timestamp
	// Level is the cluster's feature level when the topic was created, which determines some
	// defaults. It is 0 below RecordTimes.
	Level      id.Level
	Settings   map[string]string // only those that were set explicitly, in canonical form
	Partitions []Assignment      // by partition number
	// InheritsRetention is set for a topic that was created through the Kafka port from KafkaParity
	// on. Only such a topic follows the cluster's default retention and cleanup policy.
	InheritsRetention bool
	// LegacyPolicy is set while retention.bytes holds the sentinel: see legacy_policy.go.
	LegacyPolicy bool
	// Inherited holds the values that State.ClusterSettings supply, by the names of topic settings.
	// It is derived, except in a DeletedTopic.
	Inherited map[string]string
	// RetentionFloor is the least retention.ms that the topic inherits, or 0. A restore or undeletion sets it to
	// the original's inherited value, if the cluster's default is shorter, and a mirror raises it with its
	// source's. It needs InheritsRetention.
	RetentionFloor int64
	// KeyIndexChanges counts the changes of KeyIndex since the topic was created.
	KeyIndexChanges uint64
	// Restore is zero unless the topic was created from a backup.
	Restore RestoreState
	// Compactable is set for user topics from feature level Compaction on. It is derived, and no
	// snapshot holds it.
	Compactable bool
	// Tiered is set once RemoteStorageEnable has been true, and is never cleared: from then on the
	// bucket may hold objects of the topic.
	Tiered bool
	// Renamed is when the topic last got another name, or 0. From level Renames on, it
	// rises with each rename, whatever the clocks do.
	Renamed id.Timestamp
	// Reused is when the topic last took a name under which clients may have used another topic, or 0.
	// It rises each time, and is 0 below SafeDeletion.
	Reused id.Timestamp
	// NameTag is part of the topic's Kafka ID, so that the ID of a former name reaches nothing. It is 0
	// until the first rename from SafeDeletion on.
	NameTag uint32
}

// empty returns the state before the first command.
func empty() *State {
	return &State{
		Level:        FirstLevel,
		Nodes:        map[id.Node]*Node{},
		NextTopic:    FirstUserTopic,
		NextReplica:  FirstReplica,
		NextProducer: firstProducer,
		Security:     &Security{},
		totals:       totals{held: map[id.Node]Held{}},
	}
}

// Topic returns the topic with the given name, or nil.
func (s *State) Topic(name id.Topic) *Topic { return s.Topics.At(s.ByName.At(name)) }

// Room returns ErrTooMany if adding a topic with more partitions would exceed the given limits on
// topics and partitions.
func (s *State) Room(more int32, topics, partitions int) error {
	haveTopics, havePartitions := s.Count()
	switch {
	case haveTopics >= topics:
		return fmt.Errorf("the cluster has reached its limit of %d topics; delete some topics: %w",
			haveTopics, ErrTooMany)
	case havePartitions+int(more) > partitions:
		return fmt.Errorf("adding %d partitions to the existing %d would exceed the cluster's limit of %d; "+
			"delete some topics, or request fewer partitions: %w",
			more, havePartitions, partitions, ErrTooMany)
	}
	return nil
}

// clone copies the parts of s that a command may modify in place: the nodes and the doomed
// replicas, which are few. Topic and Node values are replaced, never modified. So the cost of a
// command does not depend on the number of topics, and readers need no lock.
func (s *State) clone() *State {
	next := *s
	next.Nodes = maps.Clone(s.Nodes)
	next.Doomed = slices.Clone(s.Doomed)
	next.totals.held = maps.Clone(s.totals.held)
	return &next
}
