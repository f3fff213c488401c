package client

import (
	"context"

	"troupe/gateway/protocol"
)

// CopyRules is [Client.RestoreRules], and marks the ACLs that it adds as copies from a source cluster, for
// which the caller chooses a number other than 0. [Client.ExportMetadata] lists the copies. It needs feature
// level 31.
func (c *Client) CopyRules(ctx context.Context, source uint64, rules []Rule) error {
	return c.putRules(ctx, protocol.PutRulesRequest{Rules: rules, Restored: true, Source: source})
}

// CopyUser creates a user as a copy from a source cluster, as in [Client.CopyRules], or gives such a copy new
// credentials. It leaves the cluster's own users unchanged.
func (c *Client) CopyUser(ctx context.Context, source uint64, user ExportedUser) error {
	req := &protocol.RestoreUserRequest{ExportedUser: user, Source: source}
	return c.cluster.callWithRetry(ctx, "copy user "+user.User, req, new(protocol.RestoreUserResponse), retryIdempotent)
}
