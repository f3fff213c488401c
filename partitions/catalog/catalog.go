package catalog

import (
	"fmt"
	"maps"
	"slices"

	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/sorted"
)

// The ids a cluster begins with. The catalog's own partition is the first thing in the catalog; topics up to
// FirstUserTopic are the broker's own.
const (
	Name           id.Topic   = "__catalog"
	TopicID        id.TopicID = 1
	FirstReplica   id.Replica = 1
	FirstUserTopic id.TopicID = 16
)

// Partition names the partition whose records this package folds.
func Partition() id.Partition { return id.Partition{Topic: TopicID} }

// Limits of what the catalog takes.
const (
	MaxTopics     = 10_000 // that are not the broker's own
	MaxPartitions = 10_000 // of one topic
	// MaxPartitionsInAll bounds the partitions of all topics. What lists all of them must fit one frame of the protocol,
	// with five replicas each.
	MaxPartitionsInAll = 50_000
	MaxReplicas        = 5   // of one partition
	MaxNameBytes       = 249 // of a topic's name
	MaxReserveAtOnce   = 1 << 20
	firstProducer      = id.Producer(1)
	maxSettingsInHand  = 64 // settings in one command: more than there are names
)

// State is what the whole cluster agrees on: topics, their settings and where their replicas live. A State that has been
// handed out is immutable.
type State struct {
	// Version is the catalog partition's offset below which every record is in this state.
	Version id.Offset
	// Cluster is 0 until the cluster's first command, Bootstrap, has been applied.
	Cluster id.Cluster
	// Epoch is that of the newest recovery of the catalog itself, 0 if there was none. Its number only grows.
	Epoch id.Epoch
	// Level is the feature level, which never falls. Every node that is not gone knows it.
	Level id.Level
	// Topics and ByName hold the same topics: ByName[t.Name] = t.ID for every one of them, the catalog's own included.
	Topics sorted.Map[id.TopicID, *Topic]
	ByName sorted.Map[id.Topic, id.TopicID]
	// Nodes are the brokers that were ever enlisted, those that are gone included: a gone node never comes back.
	Nodes map[id.Node]*Node
	// Doomed are replicas of deleted topics, and such that their partition has moved away from, whose bytes may still be on
	// their node's disk, ordered by replica. Their node removes the bytes and then says so with Forget; a crash in between
	// loses nothing and leaks nothing. A replica that is not listed here is never removed.
	Doomed []Doomed
	// NextTopic, NextReplica and NextProducer are the next ids to give; none is ever given twice.
	NextTopic    id.TopicID
	NextReplica  id.Replica
	NextProducer id.Producer
	// NextNumber is the next number for a node. From NodeLevels on every node has one below it, those that are gone included; before, it is 0.
	NextNumber int32
	// Security is who may log in and do what. It is never nil, and empty below Access.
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
	// it has no such topic, or if the topic was restored or chosen below feature level QueueKeys.
	DeadLetterUsers sorted.Map[string, *Principal]

	totals     totals // of Topics
	queueIndex queueIndex
}

// Topic is one topic with its partitions.
type Topic struct {
	ID      id.TopicID
	Name    id.Topic
	Created id.Timestamp
	// Level is the cluster's feature level when the topic was made, for defaults that hold from one on; 0 below RecordTimes.
	Level      id.Level
	Settings   map[string]string // only those somebody chose, in canonical form
	Partitions []Assignment      // by partition number
	// InheritsRetention is set for a topic that was created through the Kafka port from KafkaParity
	// on. Only such a topic follows the cluster's default retention and cleanup policy.
	InheritsRetention bool
	// LegacyPolicy is set while retention.bytes holds the sentinel: see legacy_policy.go.
	LegacyPolicy bool
	// Inherited holds the values that State.ClusterSettings supply, by the names of topic settings.
	// It is derived, and no snapshot holds it.
	Inherited map[string]string
	// Restore is zero unless the topic was created from a backup.
	Restore RestoreState
	// Compactable is set for user topics from feature level Compaction on. It is derived, and no
	// snapshot holds it.
	Compactable bool
}

// empty is the state before the first command.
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

// Topic returns the topic of a name, or nil.
func (s *State) Topic(name id.Topic) *Topic { return s.Topics.At(s.ByName.At(name)) }

// Room tells whether a topic may be added, and so many partitions, where topics and partitions are the most there may be:
// ErrTooMany if not.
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

// branch copies s as deep as a command may change it: the brokers and the list, which are short, and no topic or broker, for these are
// replaced whole. So a command costs the same whether there are ten topics or ten thousand, and readers never lock.
func (s *State) branch() *State {
	next := *s
	next.Nodes = maps.Clone(s.Nodes)
	next.Doomed = slices.Clone(s.Doomed)
	next.totals.held = maps.Clone(s.totals.held)
	return &next
}
