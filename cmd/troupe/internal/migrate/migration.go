package migrate

import (
	"fmt"
	"slices"

	"troupe/gateway/client"
)

// Migration names the two clusters and the topics to move.
type Migration struct {
	Source    *Source
	Target    *client.Client
	Selection Selection
	// Native reaches the rest of a source that is Troupe. If it is nil, that is neither copied nor reported.
	Native *Native
	// AcceptNewReaders creates a mirror even if the target's ACLs give it readers that its topic does not have.
	AcceptNewReaders bool
	// Warn reports something that was left out or is being retried. It may be nil, and is called
	// concurrently.
	Warn func(message string)
}

func (m *Migration) warnf(format string, values ...any) {
	if m.Warn != nil {
		m.Warn(fmt.Sprintf(format, values...))
	}
}

// withTopics returns a copy of m that selects other topics, or all if there are none.
func (m *Migration) withTopics(topics ...string) *Migration {
	other := *m
	other.Selection.Topics, other.Selection.Exclude = topics, nil
	return &other
}

// Selection chooses topics by name. The source's internal topics are never selected.
type Selection struct {
	Topics  []string // all if empty
	Exclude []string
	// ExcludeGroups names groups and queues that are neither copied nor compared.
	ExcludeGroups []string
}

// Includes reports whether a topic is selected.
func (s Selection) Includes(topic string) bool {
	return (len(s.Topics) == 0 || slices.Contains(s.Topics, topic)) && !slices.Contains(s.Exclude, topic)
}

// TopicPartition identifies a partition in both clusters.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// String returns the partition as topic/number.
func (p TopicPartition) String() string { return fmt.Sprintf("%s/%d", p.Topic, p.Partition) }
