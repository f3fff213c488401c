package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// The methods in this file are the steps of `troupe backup` and `troupe restore`. All are safe to
// retry, and retry until the request timeout.

// Types that backups use.
type (
	// TopicID identifies a topic. A topic that is deleted and created again gets a new one.
	TopicID = id.TopicID
	// BrokerLimits are the limits that a broker applies to requests.
	BrokerLimits = protocol.Limits
	// CheckRestoreRequest lists the steps of a restore.
	CheckRestoreRequest = protocol.CheckRestoreRequest
	// CheckRestoreResponse has the broker's limits for restored batches.
	CheckRestoreResponse = protocol.CheckRestoreResponse
	// RestoredReader is a group or queue in a CheckRestoreRequest.
	RestoredReader = protocol.RestoredReader
	// ExportMetadataResponse is the cluster metadata that a backup holds.
	ExportMetadataResponse = protocol.ExportMetadataResponse
	// ExportedTopic is a topic without its records and its placement.
	ExportedTopic = protocol.ExportedTopic
	// ExportedUser is a user with stored credentials.
	ExportedUser = protocol.ExportedUser
	// ExportedGroup holds the settings of a consumer group.
	ExportedGroup = protocol.ExportedGroup
	// FetchedPartition holds undecoded record batches of a partition.
	FetchedPartition = protocol.FetchedPartition
	// CopyOffsetsRequest holds a group's offsets in the source of mirrored topics.
	CopyOffsetsRequest = protocol.CopyOffsetsRequest
	// CopiedOffset is a group's position after a copy.
	CopiedOffset = protocol.CopiedOffset
	// RetiredMirror is a mirror that was deleted after its cut-over.
	RetiredMirror = protocol.RetiredMirror
	// OffsetCommit is an offset to commit, with its metadata.
	OffsetCommit = protocol.OffsetCommit
	// RestoreRecordsRequest is a range of offsets to restore.
	RestoreRecordsRequest = protocol.RestoreRecordsRequest
	// RestoreTopicResponse identifies a restored topic.
	RestoreTopicResponse = protocol.RestoreTopicResponse
)

// ExportMetadata returns the cluster's topics, settings, users and ACLs. It requires the permission
// to alter the cluster. Only the operator can export the users' credentials.
func (c *Client) ExportMetadata(ctx context.Context, credentials bool) (*ExportMetadataResponse, error) {
	resp := new(ExportMetadataResponse)
	req := &protocol.ExportMetadataRequest{Credentials: credentials}
	if err := c.cluster.query(ctx, "export metadata", req, resp); err != nil {
		return nil, err
	}
	return resp, nil
}

// FetchBatches returns about maxBytes of a partition's batches as they are stored, starting with the
// one that holds the offset. It does not wait for new records. If topicID is not 0, the topic must
// have that ID.
func (c *Client) FetchBatches(ctx context.Context, name string, topicID TopicID, partition int32, offset Offset,
	maxBytes int32) (*FetchedPartition, error) {
	return c.fetchBatches(ctx, protocol.ReadCommitted, name, topicID, partition, offset, maxBytes)
}

// FetchUncommittedBatches is like [Client.FetchBatches], but includes the batches of open and aborted
// transactions.
func (c *Client) FetchUncommittedBatches(ctx context.Context, name string, topicID TopicID, partition int32,
	offset Offset, maxBytes int32) (*FetchedPartition, error) {
	return c.fetchBatches(ctx, protocol.ReadUncommitted, name, topicID, partition, offset, maxBytes)
}

func (c *Client) fetchBatches(ctx context.Context, isolation protocol.Isolation, name string, topicID TopicID,
	partition int32, offset Offset, maxBytes int32) (*FetchedPartition, error) {
	req := &protocol.FetchRequest{MaxBytes: maxBytes, Isolation: isolation, Partitions: []protocol.FetchPartition{
		{Topic: name, TopicID: topicID, Partition: partition, Offset: offset},
	}}
	var fetched *FetchedPartition
	var store storeWait
	delayed := false // by the store, according to the last response
	action := fmt.Sprintf("fetch %s/%d from offset %d", name, partition, offset)
	err := c.atLeader(ctx, action, name, partition, func(t *topic, leader string) (id.Term, error) {
		var resp protocol.FetchResponse
		if err := c.cluster.request(ctx, forFetch, leader, req, &resp); err != nil {
			return 0, err
		}
		if len(resp.Partitions) != 1 {
			return 0, protocol.NewError(protocol.CodeInternal, "the response has %d partitions, want 1", len(resp.Partitions))
		}
		fetched = &resp.Partitions[0]
		delayed = store.note(fetched, time.Now()) && fetched.Err != nil
		switch {
		case fetched.Term != 0 && t.stale(partition, fetched.Term):
			return 0, errStaleLeader
		case fetched.Err != nil:
			return fetched.Term, fetched.Err
		}
		return fetched.Term, nil
	})
	if delayed && (isStoreError(err) || errors.Is(err, context.DeadlineExceeded)) {
		// The last attempt may have ended before it learned why.
		cause := cmp.Or(store.failure, asError(fetched.Err))
		if err = wrapError(action, cause); ctx.Err() != nil {
			err = fmt.Errorf("%w (%w)", err, ctx.Err())
		}
	}
	if err != nil {
		return nil, err
	}
	return fetched, nil
}

// BrokerLimits returns the limits of the broker that the client sends administrative requests to.
func (c *Client) BrokerLimits(ctx context.Context) (BrokerLimits, error) {
	conn, err := c.cluster.connect(ctx, forCalls, "")
	if err != nil {
		return BrokerLimits{}, wrapError("look up the broker's limits", err)
	}
	return conn.hello.Limits, nil
}

// CheckRestore returns the error that the cluster would return for one of the steps of a restore. It
// changes nothing. Brokers of older releases return UNKNOWN_API.
func (c *Client) CheckRestore(ctx context.Context, req *CheckRestoreRequest) (*CheckRestoreResponse, error) {
	resp := new(CheckRestoreResponse)
	if err := c.cluster.callWithRetry(ctx, "check restore", req, resp, unlessDiskFull(retryIdempotent)); err != nil {
		return nil, err
	}
	return resp, nil
}

// RestoreUser creates a user from exported credentials. It reports whether a different user of that
// name exists, which it leaves unchanged.
func (c *Client) RestoreUser(ctx context.Context, user ExportedUser) (kept bool, err error) {
	var resp protocol.RestoreUserResponse
	req := &protocol.RestoreUserRequest{ExportedUser: user}
	err = c.cluster.callWithRetry(ctx, "restore user "+user.User, req, &resp, retryIdempotent)
	return resp.Kept, err
}

// RestoreGroup stores a group's settings, unless the group has some.
func (c *Client) RestoreGroup(ctx context.Context, group ExportedGroup) error {
	req := &protocol.RestoreGroupRequest{ExportedGroup: group}
	return c.cluster.callWithRetry(ctx, "restore group "+group.Group, req, new(protocol.RestoreGroupResponse), retryIdempotent)
}

// RestoreTopic creates a topic that accepts RestoreRecords, or finds the one that was created from
// the same backup. It returns TOPIC_EXISTS for any other topic of that name. With topic.Mirror,
// clients can read the topic while it is loading.
func (c *Client) RestoreTopic(ctx context.Context, topic ExportedTopic) (*RestoreTopicResponse, error) {
	resp := new(RestoreTopicResponse)
	req := &protocol.RestoreTopicRequest{ExportedTopic: topic}
	if err := c.cluster.callWithRetry(ctx, "restore topic "+topic.Topic, req, resp, unlessDiskFull(retryIdempotent)); err != nil {
		return nil, err
	}
	return resp, nil
}

// RestoreRecords appends batches at their original offsets, and returns the partition's high
// watermark.
func (c *Client) RestoreRecords(ctx context.Context, req *RestoreRecordsRequest) (Offset, error) {
	var end Offset
	action := fmt.Sprintf("restore %s/%d from offset %d", req.Topic, req.Partition, req.From)
	err := c.atLeader(ctx, action, req.Topic, req.Partition, func(_ *topic, leader string) (id.Term, error) {
		resp := new(protocol.RestoreRecordsResponse)
		if err := c.cluster.request(ctx, forProduce, leader, req, resp); err != nil {
			return 0, err
		}
		end = resp.HighWatermark
		return 0, nil
	})
	return end, err
}

// AdvanceRestore moves a restored topic to the phase "loaded", in which it serves clients, or from
// there to "confirmed", in which retention applies.
func (c *Client) AdvanceRestore(ctx context.Context, topic string, topicID TopicID, phase string) error {
	req := &protocol.AdvanceRestoreRequest{Topic: topic, TopicID: topicID, Phase: phase}
	return c.cluster.callWithRetry(ctx, "restore topic "+topic, req, new(protocol.AdvanceRestoreResponse), retryIdempotent)
}

// GroupOffsetsNoWait returns all of a group's committed offsets. Unlike [Client.GroupOffsets], it does
// not wait for open transactions that have pending offsets, so do not start to consume at its results.
func (c *Client) GroupOffsetsNoWait(ctx context.Context, group string) ([]GroupOffset, error) {
	req, resp := &protocol.GroupOffsetsRequest{Group: group, IgnorePending: true}, new(protocol.GroupOffsetsResponse)
	if err := c.cluster.query(ctx, "look up offsets of group "+group, req, resp); err != nil {
		return nil, err
	}
	return resp.Offsets, nil
}

// GroupPosition is GroupOffsets for a tool that saves a group's position. It does not wait for transactions. In
// a partition without a commit, it returns the offset at which a member would start, if the broker decides that.
// Such an offset has no time. If the partition is unavailable, its result has an error.
func (c *Client) GroupPosition(ctx context.Context, group string, partitions map[string][]int32) ([]GroupOffset, error) {
	req := &protocol.GroupOffsetsRequest{Group: group, Partitions: namedPartitions(partitions), IgnorePending: true, Starts: true}
	resp := new(protocol.GroupOffsetsResponse)
	if err := c.cluster.query(ctx, "look up offsets of group "+group, req, resp); err != nil {
		return nil, err
	}
	return resp.Offsets, nil
}

// CommitGroupOffsets is SetGroupOffsets with metadata and topic IDs.
func (c *Client) CommitGroupOffsets(ctx context.Context, group string, offsets []OffsetCommit) ([]GroupOffset, error) {
	req, resp := &protocol.CommitOffsetsRequest{Group: group, Epoch: -1, Offsets: offsets}, new(protocol.CommitOffsetsResponse)
	if err := c.cluster.callWithRetry(ctx, "set offsets of group "+group, req, resp, retryIdempotent); err != nil {
		return nil, err
	}
	return resp.Offsets, nil
}

// CopyOffsets stores the offsets that a group has in the source of mirrored topics, and returns a result
// for each. It needs feature level 18.
func (c *Client) CopyOffsets(ctx context.Context, req CopyOffsetsRequest) ([]CopiedOffset, error) {
	resp := new(protocol.CopyOffsetsResponse)
	if err := c.cluster.callWithRetry(ctx, "copy offsets of group "+req.Group, &req, resp, retryIdempotent); err != nil {
		return nil, err
	}
	return resp.Offsets, nil
}

// atLeader calls send with the address of a partition's leader until it succeeds, fails permanently
// or the request timeout has passed. send must be safe to repeat.
func (c *Client) atLeader(ctx context.Context, action, name string, partition int32,
	send func(t *topic, leader string) (id.Term, error)) error {
	deadline := time.Now().Add(c.settings.requestTimeout)
	for attempt := 0; ; attempt++ {
		t, err := c.topics.get(ctx, name)
		if err != nil {
			return err
		}
		term, err := send(t, t.leader(partition))
		c.topics.noteLeader(t, partition, term, err)
		if err == nil {
			return nil
		}
		// A mismatch follows a change of leader in the middle of a request.
		retry := unlessDiskFull(retryIdempotent)(err) ||
			errors.Is(err, protocol.CodeOutcomeUnknown) || errors.Is(err, protocol.CodeOffsetMismatch)
		pause := backoff(attempt, err)
		if !retry || time.Now().Add(pause).After(deadline) || wait(ctx, c.closing, pause) != nil {
			return wrapError(action, err)
		}
		c.topics.refresh(name)
	}
}
