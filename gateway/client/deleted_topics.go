package client

import (
	"context"

	"troupe/gateway/protocol"
)

// PurgeTopic is like [Client.DeleteTopic], but the topic cannot be undeleted.
func (c *Client) PurgeTopic(ctx context.Context, topic string) error {
	req := &protocol.DeleteTopicRequest{Topic: topic, Purge: true}
	return c.cluster.callWithRetry(ctx, "delete topic "+topic, req, new(protocol.DeleteTopicResponse), retryIfNotDone)
}

// ListDeletedTopics returns the topics of a name that can be undeleted, or all of them if it is empty.
func (c *Client) ListDeletedTopics(ctx context.Context, topic string) (*protocol.ListDeletedTopicsResponse, error) {
	req, resp := &protocol.ListDeletedTopicsRequest{Topic: topic}, new(protocol.ListDeletedTopicsResponse)
	if err := c.cluster.query(ctx, "list deleted topics", req, resp); err != nil {
		return nil, err
	}
	return resp, nil
}

// UndeleteTopic brings a deleted topic back, with its records, settings, committed offsets and queue
// positions. It needs the permission to alter the cluster.
//
// Error codes: UNKNOWN_TOPIC_OR_PARTITION, TOPIC_EXISTS, INVALID_TOPIC_NAME, TOPIC_GAINS_READERS,
// TOPIC_HAS_CONSUMERS, TOPIC_PROTECTED, TOO_MANY_TOPICS, INVALID_REQUEST if several deleted topics
// match, and OUTCOME_UNKNOWN if the response was lost.
func (c *Client) UndeleteTopic(ctx context.Context, r UndeleteTopicRequest) (*protocol.UndeleteTopicResponse, error) {
	resp := new(protocol.UndeleteTopicResponse)
	if err := c.cluster.callWithRetry(ctx, "undelete topic "+r.Topic, &r, resp, retryIfNotDone); err != nil {
		return nil, err
	}
	c.topics.reached(resp.Catalog)
	if old := (*c.topics.known.Load())[resp.Topic]; old != nil && old.id != resp.TopicID {
		c.topics.forget(resp.Topic, old.id, recreated(resp.Topic))
	}
	return resp, nil
}

// PurgeDeletedTopic erases a topic that is deleted already, and never a live one. topicID may be 0 if
// only one deleted topic has the name.
//
// Error codes: UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST if several deleted topics match, and
// OUTCOME_UNKNOWN if the response was lost.
func (c *Client) PurgeDeletedTopic(ctx context.Context, topic string, topicID TopicID) error {
	req, resp := &protocol.PurgeDeletedTopicRequest{Topic: topic, TopicID: topicID}, new(protocol.PurgeDeletedTopicResponse)
	return c.cluster.callWithRetry(ctx, "purge topic "+topic, req, resp, retryIfNotDone)
}
