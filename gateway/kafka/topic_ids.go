package kafka

import (
	"encoding/binary"
	"errors"
	"fmt"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// topicIDsFrom is the first version of Produce and of Fetch that names topics by id.
const topicIDsFrom = 13

// errUnknownTopicID is reported as UNKNOWN_TOPIC_ID. A topic that was deleted and created again has
// another id, so a client that still uses the old one never reads or writes the wrong topic.
var errUnknownTopicID = fmt.Errorf("unknown topic id: %w", partitions.ErrTopicRecreated)

// errInconsistentTopicID is reported as INCONSISTENT_TOPIC_ID, for a topic that was re-created while
// it was in a fetch session.
var errInconsistentTopicID = fmt.Errorf("the topic has a new id: %w", partitions.ErrTopicRecreated)

// unnamedDenial is an authorization error for a topic that the client knows only by its ID. As in
// Kafka, the ID is no secret, but the name is.
type unnamedDenial struct{ cause error }

func (unnamedDenial) Error() string { return "not authorized to access the topic with this id" }

// Unwrap returns the error that names the topic, for the code and the audit log.
func (d unnamedDenial) Unwrap() error { return d.cause }

func mayDescribe(seen exchange.CatalogView, topic string) bool {
	return seen.Identity.May(seen.Security, catalog.OperationDescribe, catalog.ResourceTopic, topic)
}

// hideName removes the name from the denial of a topic that was requested by ID, unless the client may
// describe the topic. It returns other errors, and nil, unchanged.
func hideName(seen exchange.CatalogView, topic string, err error) error {
	if errors.Is(err, access.ErrNotAuthorized) && !mayDescribe(seen, topic) {
		return unnamedDenial{err}
	}
	return err
}

// topicName returns the name of a topic in a Produce or Fetch request.
func (c *call) topicName(seen exchange.CatalogView, name string, uuid [16]byte) (string, error) {
	if c.version < topicIDsFrom {
		return name, nil
	}
	if t := find(seen.State, nil, uuid); t != nil {
		return string(t.Name), nil
	}
	return "", errUnknownTopicID
}

// topicUUID returns a topic's Kafka UUID. Clients take it to stand for a name, so it changes with the name:
//
//	+---------------------------------+---------------------+--------------+
//	| cluster ID, high u32 ^ name tag | cluster ID, low u32 | topic ID u64 |
//	+---------------------------------+---------------------+--------------+
func topicUUID(cluster id.Cluster, t *catalog.Topic) [16]byte {
	return uuidOf(cluster^id.Cluster(t.NameTag)<<32, t.ID)
}

// uuidOf returns the UUID of a topic without a name tag.
func uuidOf(cluster id.Cluster, topic id.TopicID) (uuid [16]byte) {
	binary.BigEndian.PutUint64(uuid[:], uint64(cluster))
	binary.BigEndian.PutUint64(uuid[8:], uint64(topic))
	return uuid
}

// topicOf returns the topic that has a UUID, or had it under a former name. ours is false for a UUID of
// another cluster.
func topicOf(cluster id.Cluster, uuid [16]byte) (topic id.TopicID, ours bool) {
	return id.TopicID(binary.BigEndian.Uint64(uuid[8:])), binary.BigEndian.Uint32(uuid[4:]) == uint32(cluster)
}

// find returns the topic with the given name or, if that is nil, UUID. It returns nil if there is
// none.
func find(state *catalog.State, name *string, uuid [16]byte) *catalog.Topic {
	if name != nil {
		return state.Topic(id.Topic(*name))
	}
	topic, _ := topicOf(state.Cluster, uuid)
	if t := state.Topics.At(topic); t != nil && topicUUID(state.Cluster, t) == uuid {
		return t
	}
	return nil
}

// assignedUUID returns the UUID of a topic in a member's assignment, which may be deleted or unknown here.
func assignedUUID(state *catalog.State, topic id.TopicID) [16]byte {
	if t := state.StoredTopic(topic); t != nil {
		return topicUUID(state.Cluster, t)
	}
	return uuidOf(state.Cluster, topic)
}

// withAssigned calls then with a catalog for assignedUUID. A coordinator on another broker may know first
// that a topic is back under a new name, and a member gets its assignment only once.
func (c *call) withAssigned(assigned []id.Partition, then func(exchange.CatalogView)) {
	c.withCatalog(func(seen exchange.CatalogView) bool {
		return allowedAll(assigned, func(p *id.Partition) bool { return seen.Deleted.At(p.Topic) == nil })
	}, then)
}
