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

// QueuesLeftBehind returns the queues that have no position in d, but one in a later topic of its name: in a
// deleted one, or in replaced, which may be 0.
func QueuesLeftBehind(state *catalog.State, d *catalog.DeletedTopic, replaced id.TopicID) []string {
	names, own := slices.Clone(state.QueuesOf(replaced)), state.SuspendedQueues(d.Topic.ID)
	for _, newer := range NewerDeleted(state, d) {
		names = append(names, state.SuspendedQueues(newer)...)
	}
	return slices.DeleteFunc(names, func(name string) bool {
		return state.Queue(name).Internal() || slices.Contains(own, name)
	})
}

// NewerDeleted returns the deleted topics that have had a name after the given one.
func NewerDeleted(state *catalog.State, d *catalog.DeletedTopic) (ids []id.TopicID) {
	for other := range state.Deleted.Values() {
		if other.Topic.Name == d.Topic.Name && other.Version > d.Version {
			ids = append(ids, other.Topic.ID)
		}
	}
	return ids
}
