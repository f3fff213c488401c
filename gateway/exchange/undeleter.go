package exchange

import (
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Undeleter is an optional interface of a Broker that keeps deleted topics for a while. actors.Router
// implements it. Callers must write the audit log.
type Undeleter interface {
	// HasRoomToKeep reports false if a disk is so short of space that the topic may be purged at once.
	HasRoomToKeep(t *catalog.Topic) bool
	UndeleteTopic(c catalog.UndeleteTopic, done func(*catalog.Topic, error))
	// PurgeTopic deletes a live topic without keeping it.
	PurgeTopic(topic id.TopicID, done func(error))
	PurgeDeleted(c catalog.PurgeDeleted, done func(error))
}

// UndeleterOf returns the broker's Undeleter, or nil.
func UndeleterOf(b Broker) Undeleter { return optional[Undeleter](b) }
