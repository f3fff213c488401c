package exchange

import (
	"errors"
	"fmt"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// ErrNotIndexed rejects a request by key for a topic without the setting key.index.
var ErrNotIndexed = errors.New("exchange: the topic has no index by key")

// KnowsIndex is Knows for a topic that must have an index by key.
func (s CatalogView) KnowsIndex(name string, topic id.TopicID) bool {
	return s.Knows(name, topic, 0) && s.Topic(id.Topic(name)).Indexed()
}

// ResolveIndexed is Resolve for a topic that must have an index by key.
func (s CatalogView) ResolveIndexed(name string, topic id.TopicID) (*catalog.Topic, error) {
	t, err := s.Resolve(name, topic)
	switch {
	case err != nil || t.Indexed():
		return t, err
	case s.Doubt != nil:
		return nil, s.missing("the topic has no index by key")
	}
	return nil, fmt.Errorf("the topic has no index by key; to add one, run `troupe topic alter %s --set %s=java`, or "+
		"with librdkafka or sarama if such producers write to it: %w", t.Name, catalog.KeyIndex, ErrNotIndexed)
}

// KeyEra returns the value of protocol.ReadKeyResponse.Era.
func KeyEra(s *catalog.State) uint64 { return s.Era() + 1 }
