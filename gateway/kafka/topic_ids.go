package kafka

import (
	"fmt"

	"troupe/gateway/exchange"
	"troupe/partitions"
)

// topicIDsFrom is the first version of Produce and of Fetch that names topics by id.
const topicIDsFrom = 13

// errUnknownTopicID is reported as UNKNOWN_TOPIC_ID. A topic that was deleted and created again has
// another id, so a client that still uses the old one never reads or writes the wrong topic.
var errUnknownTopicID = fmt.Errorf("unknown topic id: %w", partitions.ErrTopicRecreated)

// errInconsistentTopicID is reported as INCONSISTENT_TOPIC_ID, for a topic that was re-created while
// it was in a fetch session.
var errInconsistentTopicID = fmt.Errorf("the topic has a new id: %w", partitions.ErrTopicRecreated)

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
