package exchange

import (
	"fmt"

	"troupe/gateway/access"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// CatalogView is the catalog as one request may see it. It checks the client's ACLs before it
// checks whether something exists.
type CatalogView struct {
	*catalog.State
	Identity *access.Identity // of the client
	Needs    access.Needs     // the ACLs that the request requires
	// Doubt is the error of a failed refresh: the state may be older than the request. If it is
	// nil, what the state lacks did not exist.
	Doubt error
}

// CheckTopic returns *access.Denied if the client may not make this request about a topic.
func (s CatalogView) CheckTopic(name string) error {
	return s.Identity.CheckTopic(s.Security, s.Needs, name)
}

// Lists reports whether a listing may show this topic to the client.
func (s CatalogView) Lists(name string) bool {
	return s.Needs.Topic == 0 || s.Identity.May(s.Security, s.Needs.Topic, catalog.ResourceTopic, name)
}

// ListsGroup is Lists for a group. Unlike in Kafka, a permission on the cluster does not override a denial.
func (s CatalogView) ListsGroup(name string) bool {
	if s.Needs.OrCluster {
		return s.Identity.MayOrCluster(s.Security, s.Needs.Group, catalog.ResourceGroup, name) &&
			!s.Identity.Denies(s.Security, s.Needs.Group, catalog.ResourceGroup, name)
	}
	return s.Identity.May(s.Security, s.Needs.Group, catalog.ResourceGroup, name)
}

// Knows reports whether the catalog has a partition, and allows the client to use it. If not, the
// partition or the ACL may just have been created through another broker.
func (s CatalogView) Knows(name string, topic id.TopicID, number int32) bool {
	t := s.Topic(id.Topic(name))
	return t != nil && !s.mayReplace(topic, t) && int(number) < len(t.Partitions) && s.CheckTopic(name) == nil
}

// mayReplace reports whether a newer catalog could give t's name to the topic with the given ID. That
// would be a new topic, whose ID is higher, or an undeleted one.
func (s CatalogView) mayReplace(topic id.TopicID, t *catalog.Topic) bool {
	return topic > t.ID || topic != 0 && topic != t.ID && s.StoredTopic(topic) != nil
}

// missing returns the error for a topic or a partition that the catalog does not have.
func (s CatalogView) missing(message string) error {
	if s.Doubt != nil {
		return fmt.Errorf("%s (this broker's metadata may be stale): %w", message, s.Doubt)
	}
	return fmt.Errorf("%s: %w", message, partitions.ErrUnknownTopic)
}

// Resolve returns the topic that a request names. If topic is not 0, it must be that topic's ID.
// The error is *access.Denied, ErrUnknownTopic or ErrTopicRecreated. Doubt replaces the last two if
// a newer catalog could have the topic.
func (s CatalogView) Resolve(name string, topic id.TopicID) (*catalog.Topic, error) {
	if err := s.CheckTopic(name); err != nil {
		return nil, err
	}
	t := s.Topic(id.Topic(name))
	switch {
	case t == nil:
		return nil, s.missing("the topic does not exist")
	case topic == 0 || topic == t.ID:
		return t, nil
	case s.mayReplace(topic, t) && s.Doubt != nil:
		return nil, s.missing(fmt.Sprintf("topic ID mismatch: the topic has ID %v but the request has %v", t.ID, topic))
	}
	return nil, fmt.Errorf("topic ID mismatch: the topic has ID %v but the request has %v: %w", t.ID, topic,
		partitions.ErrTopicRecreated)
}

// ResolvePartition is Resolve for one partition of the topic.
func (s CatalogView) ResolvePartition(name string, topic id.TopicID, number int32) (*catalog.Topic, error) {
	t, err := s.Resolve(name, topic)
	if err != nil {
		return nil, err
	}
	return t, s.Holds(t, number)
}

// ResolveRecords is ResolvePartition for requests that read the partition's records or offsets.
func (s CatalogView) ResolveRecords(name string, topic id.TopicID, number int32) (*catalog.Topic, error) {
	t, err := s.Resolve(name, topic)
	if err != nil {
		return nil, err
	}
	return t, s.ServesReads(t, number)
}

// ServesReads is Serves for requests that only read, which a mirror allows before its cut-over.
func (s CatalogView) ServesReads(t *catalog.Topic, number int32) error {
	if t.Restore.Mirror {
		return s.Holds(t, number)
	}
	return s.Serves(t, number)
}

// Serves is Holds for requests that write records or use a queue. A topic that is still being restored
// serves none: a write would take a restored record's offset, and a consumer could skip records.
func (s CatalogView) Serves(t *catalog.Topic, number int32) error {
	if t.Restore.Mirroring() {
		return partitions.ErrMirrored
	}
	if t.Restore.Phase == catalog.RestoreLoading {
		return fmt.Errorf("the topic is being restored from a backup: %w", partitions.ErrNotReady)
	}
	return s.Holds(t, number)
}

// Holds returns an error if a topic has no partition of that number.
func (s CatalogView) Holds(t *catalog.Topic, number int32) error {
	if number < 0 || int(number) >= len(t.Partitions) {
		return s.missing(fmt.Sprintf("the partition does not exist (the topic's partition count is %d)",
			len(t.Partitions)))
	}
	return nil
}

// ResolveWritable is Resolve for requests that change the topic or its records. It rejects internal
// topics.
func (s CatalogView) ResolveWritable(name string, topic id.TopicID) (*catalog.Topic, error) {
	t, err := s.Resolve(name, topic)
	if err != nil {
		return nil, err
	}
	if Internal(t) {
		return nil, fmt.Errorf("the topic is internal and read-only: %w", catalog.ErrInvalidName)
	}
	return t, nil
}

// Internal reports whether the topic is one of the broker's own.
func Internal(t *catalog.Topic) bool { return t.ID < catalog.FirstUserTopic }
