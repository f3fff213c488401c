package client

import (
	"context"

	"troupe/gateway/protocol"
)

// Argument and result types of the methods that administer queues. See package protocol for their
// fields.
type (
	AlterQueueRequest     = protocol.AlterQueueRequest
	DeleteQueueRequest    = protocol.DeleteQueueRequest
	DescribeQueueResponse = protocol.DescribeQueueResponse
	QueueInfo             = protocol.QueueInfo
	QueuePartition        = protocol.QueuePartition
	ResetPartition        = protocol.ResetPartition
	ResetQueueRequest     = protocol.ResetQueueRequest
	ResetTo               = protocol.ResetTo
	// Missing selects what [Client.RedriveQueue] does if a dead letter's original record is gone.
	Missing = protocol.Missing
)

// Positions for [Client.ResetQueue].
const (
	ResetEarliest = protocol.ResetEarliest // the log start
	ResetLatest   = protocol.ResetLatest   // the end of the log
	ResetOffset   = protocol.ResetOffset   // ResetQueueRequest.Offset, clamped to the log's bounds
	ResetTime     = protocol.ResetTime     // the first record at or after ResetQueueRequest.Time
)

// Choices for [Client.RedriveQueue].
const (
	MissingKeep    = protocol.MissingKeep    // keep the dead letter for a later redrive
	MissingCopy    = protocol.MissingCopy    // produce its copy to the original topic, unless that is compacted
	MissingDiscard = protocol.MissingDiscard // never redrive it
)

// CreateQueue creates a queue that reads the given topics, with group settings such as
// {"share.retry.backoff.ms": "1s"}. If they name a dead-letter topic, the broker creates or enables
// that topic. A queue with default settings needs no CreateQueue: see [Client.Queue]. Unless
// share.isolation.level is set, the queue gets the value read_committed. Unless they are set, it also gets a
// back-off of 1 s and 12 deliveries.
//
// Error codes: QUEUE_EXISTS, UNKNOWN_TOPIC_OR_PARTITION, INVALID_SETTING, QUEUE_LIMIT, and
// OUTCOME_UNKNOWN if the response was lost.
func (c *Client) CreateQueue(ctx context.Context, queue string, topics []string,
	settings map[string]string) (*QueueInfo, error) {
	req := &protocol.CreateQueueRequest{Queue: queue, Topics: topics, Settings: settings}
	resp := new(protocol.CreateQueueResponse)
	if err := c.cluster.callWithRetry(ctx, "create queue "+queue, req, resp, unlessDiskFull(retryIfNotDone)); err != nil {
		return nil, err
	}
	return &resp.QueueInfo, nil
}

// AlterQueue changes a queue's settings and adds topics to it. It is idempotent and retries if a
// response is lost.
//
// Error codes: UNKNOWN_QUEUE, UNKNOWN_TOPIC_OR_PARTITION, INVALID_SETTING and QUEUE_LIMIT.
func (c *Client) AlterQueue(ctx context.Context, req AlterQueueRequest) (*QueueInfo, error) {
	resp := new(protocol.AlterQueueResponse)
	if err := c.cluster.callWithRetry(ctx, "alter queue "+req.Queue, &req, resp, unlessDiskFull(retryIdempotent)); err != nil {
		return nil, err
	}
	return &resp.QueueInfo, nil
}

// ListQueues returns all queues, including Kafka clients' share groups, sorted by name.
func (c *Client) ListQueues(ctx context.Context) ([]QueueInfo, error) {
	resp := new(protocol.ListQueuesResponse)
	if err := c.cluster.query(ctx, "list queues", &protocol.ListQueuesRequest{}, resp); err != nil {
		return nil, err
	}
	return resp.Queues, nil
}

// DescribeQueue returns a queue's settings and its state in each partition. A partition whose leader
// does not respond has an error in its Err field. It fails with UNKNOWN_QUEUE if the queue does not
// exist.
func (c *Client) DescribeQueue(ctx context.Context, queue string) (*DescribeQueueResponse, error) {
	resp := new(protocol.DescribeQueueResponse)
	if err := c.cluster.query(ctx, "describe queue "+queue, &protocol.DescribeQueueRequest{Queue: queue}, resp); err != nil {
		return nil, err
	}
	return resp, nil
}

// ResetQueue moves a queue to a position: earlier records count as finished, and later ones are
// delivered again. It returns a result for each partition, whose Err field is set if that partition
// was not reset.
//
// Error codes: UNKNOWN_QUEUE, and QUEUE_IN_USE while records are locked or the queue has Kafka
// members.
func (c *Client) ResetQueue(ctx context.Context, req ResetQueueRequest) ([]ResetPartition, error) {
	resp := new(protocol.ResetQueueResponse)
	if err := c.cluster.callWithRetry(ctx, "reset queue "+req.Queue, &req, resp, retryIfNotDone); err != nil {
		return nil, err
	}
	return resp.Partitions, nil
}

// DeleteQueue deletes a queue with its settings, or only its state in some topics. The topics and the
// dead-letter topic remain.
//
// Error codes: UNKNOWN_QUEUE, and QUEUE_IN_USE while the queue has Kafka members or, without Force,
// locked records.
func (c *Client) DeleteQueue(ctx context.Context, req DeleteQueueRequest) error {
	return c.cluster.callWithRetry(ctx, "delete queue "+req.Queue, &req, new(protocol.DeleteQueueResponse), retryIfNotDone)
}

// A RedriveResult counts the dead letters that [Client.RedriveQueue] has read.
type RedriveResult struct {
	DeadLetterTopic string // empty if the queue has none
	Redriven        int64  // the original record is available again
	Copied          int64  // the original is gone, and the dead letter's copy was produced to its topic
	Missing         int64  // the original is gone, and nothing was produced
	Skipped         int64  // the original is unfinished anyway
	// Compacted counts those of the Missing dead letters whose topic is compacted. [MissingCopy] does
	// not apply to them, because a copy could replace a newer value or restore a deleted key.
	Compacted int64
}

func (r *RedriveResult) add(step *protocol.RedriveQueueResponse) {
	r.DeadLetterTopic = step.DeadLetterTopic
	r.Redriven += step.Redriven
	r.Copied += step.Copied
	r.Missing += step.Missing
	r.Skipped += step.Skipped
	r.Compacted += step.Compacted
}

// RedriveQueue makes the original records of a queue's dead letters available again, to this queue
// only and with a delivery count of 0. It covers the dead letters that exist when it starts and that
// no earlier redrive has covered, or in a queue without a dead-letter topic the exhausted records that it
// keeps. The result is valid even if there is an error.
//
// Error codes: UNKNOWN_QUEUE, and QUEUE_LIMIT if a partition has too many unfinished records. Call it
// again once workers have finished some.
func (c *Client) RedriveQueue(ctx context.Context, queue string, missing Missing) (RedriveResult, error) {
	var total RedriveResult
	action := "redrive queue " + queue
	for req := (&protocol.RedriveQueueRequest{Queue: queue, Missing: missing}); ; {
		resp := new(protocol.RedriveQueueResponse)
		if err := c.cluster.callWithRetry(ctx, action, req, resp, retryIfNotDone); err != nil {
			return total, err
		}
		total.add(resp)
		if resp.Err != nil || resp.Done {
			return total, wrapError(action, asError(resp.Err))
		}
		req.Cursor = resp.Cursor
	}
}
