package actors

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
func (r *Router) DeleteTopic(topic id.TopicID, done func(error)) { r.DeleteTopicAs("", topic, done) }

// DeleteTopicAs is DeleteTopic with a user for the catalog to record.
func (r *Router) DeleteTopicAs(user string, topic id.TopicID, done func(error)) {
	propose := func(err error) {
		q := &deleteTopicRequest{command: catalog.DeleteTopic{Topic: topic}, done: done}
		if err != nil {
			q.reject(err)
			return
		}
		switch level := r.Catalog().Level; {
		case level >= catalog.SafeDeletion:
			q.command = catalog.HideTopic{Topic: topic, At: r.Now().Time, By: user}
		case level >= catalog.Undo:
			q.command = catalog.HideTopic{Topic: topic, At: r.Now().Time}
		}
		r.submitToCatalog(q)
	}
	if r.Catalog().Level < catalog.Undo && r.shared.seams.Peers != nil && r.shared.fence.err() == nil {
		r.Refresh(propose) // an outdated level would erase a topic that the cluster keeps
		return
	}
	propose(nil)
}

// PurgeTopic is DeleteTopic without a way back.
func (r *Router) PurgeTopic(topic id.TopicID, done func(error)) {
	r.submitToCatalog(&deleteTopicRequest{command: catalog.DeleteTopic{Topic: topic}, done: done})
}

// PurgeDeleted proposes to erase a topic of catalog.State.Deleted.
//
// Errors: partitions.ErrUnknownTopic, and those of a produce to the catalog's partition.
func (r *Router) PurgeDeleted(c catalog.PurgeDeleted, done func(error)) {
	if r.Catalog().Level < catalog.Undo { // an older broker would stop at the command
		done(fmt.Errorf("topic %v: %w", c.Topic, partitions.ErrUnknownTopic))
		return
	}
	if c.Reason = cmp.Or(c.Reason, "a client requested it"); r.Catalog().Level < catalog.SafeDeletion {
		c.Reason = ""
	}
	r.submitToCatalog(&deleteTopicRequest{command: c, done: done})
}

// UndeleteTopic proposes to make a deleted topic live again, and sets At. It completes as CreateTopic does.
//
// Errors: those of catalog.UndeleteTopic.Check, and those of a produce to the catalog's partition.
func (r *Router) UndeleteTopic(c catalog.UndeleteTopic, done func(*catalog.Topic, error)) {
	switch state := r.Catalog(); {
	case c.Replace != 0 && state.Level < catalog.SafeDeletion:
		done(nil, r.plannerInput(state).Below("replacing a topic needs", catalog.SafeDeletion))
		return
	case state.Level < catalog.Undo:
		done(nil, r.plannerInput(state).Below("undeleting a topic needs", catalog.Undo))
		return
	}
	c.At = r.Now().Time
	r.submitToCatalog(&createRequest{command: c, logMessage: "topic undeleted", done: done})
}

type deleteTopicRequest struct {
	command catalog.Command
	done    completion[error]
}

func (o *deleteTopicRequest) begin(c *catalogActor) { c.propose(o.command, o) }

func (o *deleteTopicRequest) conclude(c *catalogActor, r catalog.Result, err error) {
	if _, purged := o.command.(catalog.PurgeDeleted); err == nil && !purged {
		c.log.Info("topic deleted", "topic", string(r.Topic.Name), "id", r.Topic.ID.String())
	}
	c.reconcile()
	o.reject(err)
}

func (o *deleteTopicRequest) reject(err error) { o.done.call(err) }
