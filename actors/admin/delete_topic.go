package admin

import (
	"cmp"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// DeleteTopic proposes to delete a topic. It completes when this broker no longer routes to it. The
// topic's files are deleted later, and not while the catalog keeps it for UndeleteTopic.
//
// Errors: partitions.ErrUnknownTopic, catalog.ErrInvalidName for an internal topic.
func (r Requests) DeleteTopic(topic id.TopicID, done func(error)) { r.DeleteTopicAs("", topic, done) }

// DeleteTopicAs is DeleteTopic with a user for the catalog to record.
func (r Requests) DeleteTopicAs(user string, topic id.TopicID, done func(error)) {
	r.propose(catalog.HideTopic{Topic: topic, At: r.host.Now().Time, By: user}, done, r.logDeletion)
}

// PurgeTopic is DeleteTopic without a way back.
func (r Requests) PurgeTopic(topic id.TopicID, done func(error)) {
	r.propose(catalog.DeleteTopic{Topic: topic}, done, r.logDeletion)
}

// PurgeDeleted proposes to erase a topic of catalog.State.Deleted.
//
// Errors: partitions.ErrUnknownTopic, and those of a produce to the catalog's partition.
func (r Requests) PurgeDeleted(c catalog.PurgeDeleted, done func(error)) {
	c.Reason = cmp.Or(c.Reason, "a client requested it")
	r.propose(c, done, nil)
}

// UndeleteTopic proposes to make a deleted topic live again, and sets At. It completes as CreateTopic does.
//
// Errors: those of catalog.UndeleteTopic.Check, and those of a produce to the catalog's partition.
func (r Requests) UndeleteTopic(c catalog.UndeleteTopic, done func(*catalog.Topic, error)) {
	c.At = r.host.Now().Time
	r.host.ProposeTopic(c, "topic undeleted", done)
}

func (r Requests) logDeletion(result catalog.Result) {
	r.host.Logger().Info("topic deleted", "topic", string(result.Topic.Name), "id", result.Topic.ID.String())
}
