package client

import (
	"context"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// RestoreLogStarts is [Client.DeleteRecords] for a restore or a mirror that follows its source. If the
// user is an administrator, a topic that is still loading accepts it even if it is protected.
func (c *Client) RestoreLogStarts(ctx context.Context, topic string, starts map[int32]id.Offset) error {
	_, err := c.deleteRecords(ctx, topic, starts, true)
	return err
}

// RestoreTopicSettings is [Client.AlterTopic] with the exemption of [Client.RestoreLogStarts].
func (c *Client) RestoreTopicSettings(ctx context.Context, topic string, set map[string]string) error {
	req := &protocol.AlterTopicRequest{Topic: topic, Settings: set, FromSource: true}
	return c.cluster.callWithRetry(ctx, "alter topic "+topic, req, new(protocol.AlterTopicResponse), retryIdempotent)
}

// RestoreInheritedRetention removes the own retention.ms of a topic that is still loading. The topic then inherits
// the cluster's, but at least the given one. It needs feature level 31.
func (c *Client) RestoreInheritedRetention(ctx context.Context, topic string, millis int64) error {
	req := &protocol.AlterTopicRequest{Topic: topic, Unset: []string{"retention.ms"}, FromSource: true, RetentionFloor: max(millis, 1)}
	return c.cluster.callWithRetry(ctx, "alter topic "+topic, req, new(protocol.AlterTopicResponse), retryIdempotent)
}

// RestoreClusterSettings is [Client.ClusterSettings] with the exemption of [Client.RestoreLogStarts]. To set
// only deleted.topic.retention.ms, an administrator needs no other permission.
func (c *Client) RestoreClusterSettings(ctx context.Context, set map[string]string, unset ...string) error {
	req := &protocol.ClusterSettingsRequest{Settings: set, Unset: unset, FromSource: true}
	return c.cluster.callWithRetry(ctx, "cluster settings", req, new(protocol.ClusterSettingsResponse), retryIdempotent)
}
