package streams

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"troupe/partitions/id"
)

// Limits of one application.
const (
	MaxBytes         = 1 << 20 // of Topology.Size
	MaxSubtopologies = 5000
	MaxTasks         = 50_000 // active and standby tasks together
)

// Topology is the part of an application's topology that brokers know. It is never modified.
type Topology struct {
	Epoch         int32
	Subtopologies []Subtopology // ordered by CompareIDs
}

// Subtopology is a set of processors that run together. Its inputs are Sources and Repartitions.
type Subtopology struct {
	ID           string
	Sources      []id.Topic      // the user's topics that it reads
	Repartitions []InternalTopic // the repartition topics that it reads
	Sinks        []id.Topic      // the repartition topics that it writes
	Changelogs   []InternalTopic
	// Copartitions are sets of inputs that must have the same number of partitions.
	Copartitions [][]id.Topic
}

// InternalTopic is a repartition topic or a changelog, which the broker creates.
type InternalTopic struct {
	Name       id.Topic
	Partitions int32 // 0: it follows from the sources
	Replicas   int16 // 0 or -1: the cluster's default
	Settings   []Setting
}

// Setting is a setting of an internal topic.
type Setting struct{ Name, Value string }

// Task identifies a task within a topology.
type Task struct {
	Subtopology int32 // index in Topology.Subtopologies
	Partition   int32
}

// Compare orders tasks by subtopology and partition.
func (t Task) Compare(u Task) int {
	return cmp.Or(cmp.Compare(t.Subtopology, u.Subtopology), cmp.Compare(t.Partition, u.Partition))
}

// CompareIDs orders the ids of subtopologies. Kafka Streams uses decimal numbers, which it orders by value.
func CompareIDs(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b)) }

// Find returns the index of a subtopology, and reports whether it exists.
func (t *Topology) Find(subtopology string) (int32, bool) {
	i, found := slices.BinarySearchFunc(t.Subtopologies, subtopology, func(s Subtopology, wanted string) int {
		return CompareIDs(s.ID, wanted)
	})
	return int32(i), found
}

// Inputs returns the topics that the subtopology reads.
func (s *Subtopology) Inputs() []id.Topic {
	inputs := slices.Clone(s.Sources)
	for _, topic := range s.Repartitions {
		inputs = append(inputs, topic.Name)
	}
	return inputs
}

// Input returns Inputs()[i].
func (s *Subtopology) Input(i int) id.Topic {
	if i < len(s.Sources) {
		return s.Sources[i]
	}
	return s.Repartitions[i-len(s.Sources)].Name
}

// Inputs returns the topics that the application reads.
func (t *Topology) Inputs() []id.Topic {
	var inputs []id.Topic
	for i := range t.Subtopologies {
		inputs = append(inputs, t.Subtopologies[i].Inputs()...)
	}
	return inputs
}

// Reads reports whether a topic is an input.
func (t *Topology) Reads(name id.Topic) bool {
	return slices.ContainsFunc(t.Subtopologies, func(s Subtopology) bool {
		return slices.Contains(s.Sources, name) ||
			slices.ContainsFunc(s.Repartitions, func(topic InternalTopic) bool { return topic.Name == name })
	})
}

// Topics returns all topics that the topology names, sorted.
func (t *Topology) Topics() []id.Topic {
	all := t.Inputs()
	for i := range t.Subtopologies {
		all = append(all, t.Subtopologies[i].Sinks...)
		for _, topic := range t.Subtopologies[i].Changelogs {
			all = append(all, topic.Name)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Size returns an upper bound on the topology's encoded size.
func (t *Topology) Size() int {
	const overhead = 8 // of a string or a list
	n := 2 * overhead
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		n += 6*overhead + len(s.ID) + overhead*len(s.Copartitions)
		for _, names := range append([][]id.Topic{s.Sources, s.Sinks}, s.Copartitions...) {
			for _, name := range names {
				n += overhead + len(name)
			}
		}
		for _, topic := range slices.Concat(s.Repartitions, s.Changelogs) {
			n += 3*overhead + len(topic.Name)
			for _, setting := range topic.Settings {
				n += overhead + len(setting.Name) + len(setting.Value)
			}
		}
	}
	return n
}

// Validate returns an error if the topology is too large, or could not run with any topics.
func (t *Topology) Validate() error {
	if n := len(t.Subtopologies); n > MaxSubtopologies {
		return fmt.Errorf("the topology has %d subtopologies: must be at most %d", n, MaxSubtopologies)
	}
	if n := t.Size(); n > MaxBytes {
		return fmt.Errorf("the topology has %d bytes: must be at most %d", n, MaxBytes)
	}
	readers := map[id.Topic]int{}
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		if i > 0 && CompareIDs(t.Subtopologies[i-1].ID, s.ID) >= 0 {
			return fmt.Errorf("subtopology %.64q is listed twice or out of order", s.ID)
		}
		if err := s.validate(i, readers); err != nil {
			return fmt.Errorf("subtopology %.64q: %w", s.ID, err)
		}
	}
	counts := t.repartitionCounts(func(id.Topic) int32 { return 1 }, func(id.Topic) int32 { return 0 })
	for _, topic := range t.Inputs() {
		if counts[topic] == 0 {
			return fmt.Errorf("cannot compute the number of partitions of repartition topic %q: no subtopology "+
				"writes it, or it is in a loop without a source topic", topic)
		}
	}
	return nil
}

// validate checks the subtopology with the given index, and adds its inputs to readers.
func (s *Subtopology) validate(index int, readers map[id.Topic]int) error {
	inputs := s.Inputs()
	if len(inputs) == 0 {
		return errors.New("it reads no topic")
	}
	for _, topic := range inputs {
		if _, read := readers[topic]; read {
			return fmt.Errorf("topic %q is listed as an input more than once", topic)
		}
		readers[topic] = index
	}
	for _, topic := range slices.Concat(s.Copartitions...) {
		if reader, read := readers[topic]; !read || reader != index {
			return fmt.Errorf("the copartitioned topic %q is not among its inputs", topic)
		}
	}
	for _, topic := range s.Repartitions {
		if topic.Partitions < 0 {
			return fmt.Errorf("repartition topic %q has %d partitions", topic.Name, topic.Partitions)
		}
	}
	for _, topic := range s.Changelogs {
		if topic.Partitions != 0 {
			return fmt.Errorf("changelog %q must not have a partition count, but has %d", topic.Name, topic.Partitions)
		}
	}
	return nil
}
