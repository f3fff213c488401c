package kafka

import (
	"errors"
	"fmt"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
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
