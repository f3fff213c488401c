package handover

import (
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Name is a topic name that is about to pass to a topic.
type Name struct {
	Name id.Topic
	To   id.TopicID
	// Reused is set if another topic is known to have had the name. Then a subscription suffices to count
	// as its consumer. Otherwise only a fetch does.
	Reused bool
}

// ReplacedName returns a name for a replaced topic that the same prefixed ACLs cover, and that no client
// has used.
func ReplacedName(t *catalog.Topic) id.Topic {
	suffix := "-replaced-" + t.ID.String()
	return t.Name[:min(len(t.Name), catalog.MaxNameBytes-len(suffix))] + id.Topic(suffix)
}

// QueuesLeftBehind returns the queues that read a replaced topic, and not the one that has taken its name.
func QueuesLeftBehind(state *catalog.State, replaced, undeleted id.TopicID) (names []string) {
	for _, name := range state.QueuesOf(replaced) {
		if !state.Queue(name).Internal() && !slices.Contains(state.QueuesOf(undeleted), name) {
			names = append(names, name)
		}
	}
	return names
}

// NewerDeleted returns the IDs of the deleted topics that have had a name after the given one.
func NewerDeleted(state *catalog.State, d *catalog.DeletedTopic) (ids []string) {
	for other := range state.Deleted.Values() {
		if other.Topic.Name == d.Topic.Name && other.Version > d.Version {
			ids = append(ids, other.Topic.ID.String())
		}
	}
	return ids
}
