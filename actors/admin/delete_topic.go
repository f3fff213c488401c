package admin

import (
	"cmp"
	"fmt"

	"troupe/partitions"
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
	propose := func(err error) {
		if err != nil {
			done(err)
			return
		}
		var command catalog.Command = catalog.DeleteTopic{Topic: topic}
		switch level := r.host.Catalog().Level; {
		case level >= catalog.SafeDeletion:
			command = catalog.HideTopic{Topic: topic, At: r.host.Now().Time, By: user}
		case level >= catalog.Undo:
			command = catalog.HideTopic{Topic: topic, At: r.host.Now().Time}
		}
		r.propose(command, done, r.logDeletion)
	}
	if r.host.Catalog().Level < catalog.Undo && r.host.CatalogMayLag() {
		r.host.Refresh(propose) // an outdated level would erase a topic that the cluster keeps
		return
	}
	propose(nil)
}

// PurgeTopic is DeleteTopic without a way back.
func (r Requests) PurgeTopic(topic id.TopicID, done func(error)) {
	r.propose(catalog.DeleteTopic{Topic: topic}, done, r.logDeletion)
}

// PurgeDeleted proposes to erase a topic of catalog.State.Deleted.
//
// Errors: partitions.ErrUnknownTopic, and those of a produce to the catalog's partition.
func (r Requests) PurgeDeleted(c catalog.PurgeDeleted, done func(error)) {
	if r.host.Catalog().Level < catalog.Undo { // an older broker would stop at the command
		done(fmt.Errorf("topic %v: %w", c.Topic, partitions.ErrUnknownTopic))
		return
	}
	if c.Reason = cmp.Or(c.Reason, "a client requested it"); r.host.Catalog().Level < catalog.SafeDeletion {
		c.Reason = ""
	}
	r.propose(c, done, nil)
}

// UndeleteTopic proposes to make a deleted topic live again, and sets At. It completes as CreateTopic does.
//
// Errors: those of catalog.UndeleteTopic.Check, and those of a produce to the catalog's partition.
func (r Requests) UndeleteTopic(c catalog.UndeleteTopic, done func(*catalog.Topic, error)) {
	switch state := r.host.Catalog(); {
	case c.Replace != 0 && state.Level < catalog.SafeDeletion:
		done(nil, r.host.PlannerInput(state).Below("replacing a topic needs", catalog.SafeDeletion))
		return
	case state.Level < catalog.Undo:
		done(nil, r.host.PlannerInput(state).Below("undeleting a topic needs", catalog.Undo))
		return
	}
	c.At = r.host.Now().Time
	r.host.ProposeTopic(c, "topic undeleted", done)
}

func (r Requests) logDeletion(result catalog.Result) {
	r.host.Logger().Info("topic deleted", "topic", string(result.Topic.Name), "id", result.Topic.ID.String())
}
