package kafka

import (
	"sync"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// metadataAgeMillis is the longest default interval between two metadata refreshes: Sarama's.
const metadataAgeMillis = 10 * 60_000

// staleMetadata finds producers that may have the partition count of another topic of a name, although
// they have not written to that one on this connection. Only an error makes them refresh it.
//
// Clients get their metadata from any broker, so a producer that has just started looks the same. It
// gets the error only if it is idempotent, because then it has retries.
type staleMetadata struct {
	// The time and catalog.State.Undeletions when the connection opened. The latter keeps a clock's
	// skew from making a new connection look old.
	opened      id.Timestamp
	undeletions uint64

	mu    sync.Mutex
	known map[id.TopicID]id.Timestamp // Topic.Reused as of the connection's last metadata or error
}

// learn notes that the client learns of a topic. It reports whether the topic has recently taken
// its name back, and that is news on this connection.
func (m *staleMetadata) learn(t *catalog.Topic, now id.Timestamp) bool {
	if t.Reused <= t.Renamed || now-t.Reused > metadataAgeMillis {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.known == nil {
		m.known = map[id.TopicID]id.Timestamp{}
	}
	news := m.known[t.ID] != t.Reused
	m.known[t.ID] = t.Reused
	return news
}

// suspects reports, once for a topic, that a batch which names it must get errNameMoved.
func (m *staleMetadata) suspects(s *catalog.State, t *catalog.Topic, idempotent bool, now id.Timestamp) bool {
	return (idempotent || m.opened <= t.Reused && m.undeletions != s.Undeletions) && m.learn(t, now)
}
