package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// CreateTopic creates a topic. Values in settings may have units, as in {"max.message.bytes":
// "1MiB"}.
//
// Error codes: TOPIC_EXISTS, INVALID_TOPIC_NAME, INVALID_PARTITIONS, INVALID_SETTING, and
// OUTCOME_UNKNOWN if the response was lost.
func (c *Client) CreateTopic(ctx context.Context, topic string, partitions int32, settings map[string]string) (*protocol.CreateTopicResponse, error) {
	resp := new(protocol.CreateTopicResponse)
	request := &protocol.CreateTopicRequest{Topic: topic, Partitions: partitions, Settings: settings}
	if err := c.cluster.callWithRetry(ctx, "create topic "+topic, request, resp, unlessDiskFull(retryIfNotDone)); err != nil {
		return nil, err
	}
	c.topics.created(topic, resp.TopicID, resp.Catalog)
	return resp, nil
}

// AlterTopic applies the topic settings in set and resets those in unset to their defaults. It
// returns all of the topic's explicit settings in canonical form, or only those in set if an ACL
// denies the user describe-configs. It is idempotent and retries if a response is lost.
//
// Error codes: UNKNOWN_TOPIC_OR_PARTITION, INVALID_SETTING, and INVALID_TOPIC_NAME for an internal
// topic.
func (c *Client) AlterTopic(ctx context.Context, topic string, set map[string]string, unset []string) (map[string]string, error) {
	resp := new(protocol.AlterTopicResponse)
	request := &protocol.AlterTopicRequest{Topic: topic, Settings: set, Unset: unset}
	if err := c.cluster.callWithRetry(ctx, "alter topic "+topic, request, resp, retryIdempotent); err != nil {
		return nil, err
	}
	if _, changed := set[keyIndexSetting]; changed || slices.Contains(unset, keyIndexSetting) {
		c.topics.relearnPlacement(ctx, topic)
	}
	return resp.Settings, nil
}

// ClusterSettings applies the cluster-wide settings in set and resets those in unset to their
// defaults; pass nil for both to only read them. It returns all explicit cluster-wide settings, in
// canonical form. It is idempotent and retries if a response is lost.
//
// Error codes: INVALID_SETTING, and UNAVAILABLE for a change while the cluster's feature level is
// below 4.
func (c *Client) ClusterSettings(ctx context.Context, set map[string]string, unset []string) (map[string]string, error) {
	resp := new(protocol.ClusterSettingsResponse)
	req := &protocol.ClusterSettingsRequest{Settings: set, Unset: unset}
	if err := c.cluster.callWithRetry(ctx, "cluster settings", req, resp, retryIdempotent); err != nil {
		return nil, err
	}
	return resp.Settings, nil
}

// ClusterDefaults returns the defaults of cluster-wide settings that depend on how the cluster was created.
func (c *Client) ClusterDefaults(ctx context.Context) (map[string]string, error) {
	resp := new(protocol.ClusterSettingsResponse)
	if err := c.cluster.query(ctx, "cluster settings", new(protocol.ClusterSettingsRequest), resp); err != nil {
		return nil, err
	}
	return resp.DefaultSettings, nil
}

// AddPartitions increases a topic's total partition count to partitions and returns the new count.
// The count can never be decreased. AddPartitions is idempotent and retries if a response is lost.
//
// Adding partitions maps most keys to a different partition, so records with the same key are not
// ordered across the change. Other clients discover the new partitions within about a minute.
//
// Error codes: UNKNOWN_TOPIC_OR_PARTITION, TOO_MANY_TOPICS, TOO_FEW_BROKERS, INVALID_PARTITIONS if
// the count is below the current one or above the limit, and INVALID_TOPIC_NAME for an internal
// topic.
func (c *Client) AddPartitions(ctx context.Context, topic string, partitions int32) (int32, error) {
	resp := new(protocol.AddPartitionsResponse)
	request := &protocol.AddPartitionsRequest{Topic: topic, Partitions: partitions}
	if err := c.cluster.callWithRetry(ctx, "add partitions to topic "+topic, request, resp, unlessDiskFull(retryIdempotent)); err != nil {
		return 0, err
	}
	c.topics.reached(resp.Catalog) // older metadata lacks the new partitions
	if (*c.topics.known.Load())[topic] != nil {
		// The caller may use the new partitions at once. They exist even if this lookup fails.
		if _, err := c.topics.learn(ctx, topic); err != nil {
			c.topics.refresh(topic)
		}
	}
	return resp.Partitions, nil
}

// DeleteTopic deletes a topic and all its records. It fails with UNKNOWN_TOPIC_OR_PARTITION if the
// topic does not exist. The cluster may keep it for [Client.UndeleteTopic].
func (c *Client) DeleteTopic(ctx context.Context, topic string) error {
	return c.cluster.callWithRetry(ctx, "delete topic "+topic, &protocol.DeleteTopicRequest{Topic: topic}, new(protocol.DeleteTopicResponse), retryIfNotDone)
}

// DescribeTopic returns the state of a topic and each of its partitions.
func (c *Client) DescribeTopic(ctx context.Context, topic string) (*protocol.DescribeTopicResponse, error) {
	return c.describe(ctx, protocol.DescribeTopicRequest{Topic: topic}, nil)
}

// AssignReplicas starts a reassignment of a partition to 1, 3 or 5 brokers, with the preferred
// leader listed first. It returns once the cluster has accepted the reassignment; use
// [Client.DescribeTopic] to follow its progress.
//
// Error codes: INVALID_ASSIGNMENT, ASSIGNMENT_CHANGED, MOVE_UNDER_WAY, UNKNOWN_BROKER, and
// OUTCOME_UNKNOWN if the response was lost.
func (c *Client) AssignReplicas(ctx context.Context, r *protocol.AssignReplicasRequest) (*protocol.AssignReplicasResponse, error) {
	resp := new(protocol.AssignReplicasResponse)
	if err := c.cluster.callWithRetry(ctx, fmt.Sprintf("assign replicas of %s/%d", r.Topic, r.Partition), r, resp, retryIfNotDone); err != nil {
		return nil, err
	}
	return resp, nil
}

// DrainNode starts draining a broker if on is true, and cancels the drain otherwise. A draining
// broker gets no new replicas, and its existing replicas are moved to other brokers. DrainNode
// returns once the cluster has accepted the change; [Client.DescribeCluster] reports how many
// replicas remain.
//
// Error codes: UNKNOWN_BROKER, and BROKER_IN_USE if too few brokers would remain, or if the broker
// is up and the others lack the disk space for its replicas.
func (c *Client) DrainNode(ctx context.Context, node id.Node, on bool) error {
	return c.cluster.callWithRetry(ctx, fmt.Sprintf("drain broker %v", node),
		&protocol.DrainNodeRequest{Node: node, On: on}, new(protocol.DrainNodeResponse), repeatable)
}

// ForceDrainNode starts a drain like [Client.DrainNode], even if the other brokers lack the disk space.
// The drain then nearly fills their disks, which can block producers, and waits for more space.
func (c *Client) ForceDrainNode(ctx context.Context, node id.Node) error {
	req := &protocol.DrainNodeRequest{Node: node, On: true, AcceptFullDisks: true}
	return c.cluster.callWithRetry(ctx, fmt.Sprintf("drain broker %v", node), req, new(protocol.DrainNodeResponse), repeatable)
}

// DemoteNode demotes a broker if on is true: it keeps its replicas, and leads only what no other broker
// can. Otherwise it ends a demotion by an operator or for slowness. DemoteNode returns once the cluster
// has accepted the change; [Client.DescribeCluster] reports how many partitions the broker still leads.
//
// Error codes: UNKNOWN_BROKER, BROKER_IN_USE if all other brokers are demoted, UPGRADE_NEEDED below
// feature level 19, and UNKNOWN_API from a broker whose release lacks that level.
func (c *Client) DemoteNode(ctx context.Context, node id.Node, on bool) error {
	action := "demote broker "
	if !on {
		action = "promote broker "
	}
	req := &protocol.DemoteNodeRequest{Node: node, On: on}
	return c.cluster.callWithRetry(ctx, action+node.String(), req, new(protocol.DemoteNodeResponse), repeatable)
}

// DismissNode decommissions a broker, removing it from the cluster permanently. Drain the broker
// first with [Client.DrainNode].
//
// Error codes: UNKNOWN_BROKER, and BROKER_IN_USE if the broker still has replicas.
func (c *Client) DismissNode(ctx context.Context, node id.Node) error {
	action, maybeDone := fmt.Sprintf("decommission broker %v", node), false
	mayRetry := func(err error) bool {
		maybeDone = maybeDone || mayHaveHappened(err)
		return repeatable(err)
	}
	err := c.cluster.callWithRetry(ctx, action,
		&protocol.DismissNodeRequest{Node: node}, new(protocol.DismissNodeResponse), mayRetry)
	switch {
	case maybeDone && errors.Is(err, protocol.CodeUnknownBroker): // an earlier attempt has removed it
		return nil
	case maybeDone && err != nil && !errors.Is(err, ErrOutcomeUnknown):
		return unknownOutcome(action, err)
	}
	return err
}

// RecoverPartition restores a partition from one surviving replica after a majority of its replicas
// have been permanently lost. Records that only the other replicas had are lost. It returns once
// the cluster has accepted the recovery; use [Client.DescribeTopic] to follow its progress.
//
// Error codes: NOT_RECOVERABLE, ASSIGNMENT_CHANGED, and OUTCOME_UNKNOWN if the response was lost.
func (c *Client) RecoverPartition(ctx context.Context, r *protocol.RecoverPartitionRequest) (*protocol.Recovery, error) {
	resp := new(protocol.RecoverPartitionResponse)
	if err := c.cluster.callWithRetry(ctx, fmt.Sprintf("recover %s/%d", r.Topic, r.Partition), r, resp, retryIfNotDone); err != nil {
		return nil, err
	}
	return &resp.Recovery, nil
}

// PlanMoves returns the running, planned and deferred reassignments, as seen by one broker.
func (c *Client) PlanMoves(ctx context.Context) (*protocol.PlanMovesResponse, error) {
	resp := new(protocol.PlanMovesResponse)
	if err := c.cluster.query(ctx, "get reassignment plan", &protocol.PlanMovesRequest{}, resp); err != nil {
		return nil, err
	}
	return resp, nil
}

// CompareReplicas compares a range of a partition's log across its replicas, starting at log index
// from. Each replica reads a few MiB per call.
//
// To compare the whole log, pass 0 for end in the first call and the response's End in later calls.
// Continue after the response's Through until Through equals End or a replica differs.
func (c *Client) CompareReplicas(ctx context.Context, topic string, partition int32, from, end id.Index) (*protocol.CompareReplicasResponse, error) {
	return c.compare(ctx, &protocol.CompareReplicasRequest{Topic: topic, Partition: partition, From: from, End: end})
}

// ListTopics returns all topics except internal ones, sorted by name.
func (c *Client) ListTopics(ctx context.Context) ([]protocol.MetadataTopic, error) {
	resp, err := c.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	return resp.Topics, nil
}

// Metadata is ListTopics with the rest of the response, which says whether the list may be stale.
func (c *Client) Metadata(ctx context.Context) (*protocol.MetadataResponse, error) {
	resp := new(protocol.MetadataResponse)
	if err := c.cluster.query(ctx, "list topics", &protocol.MetadataRequest{}, resp); err != nil {
		return nil, err
	}
	return resp, nil
}

// DescribeCluster returns the state of the cluster and its brokers, as seen by one broker.
func (c *Client) DescribeCluster(ctx context.Context) (*protocol.DescribeClusterResponse, error) {
	resp := new(protocol.DescribeClusterResponse)
	if err := c.cluster.query(ctx, "describe cluster", &protocol.DescribeClusterRequest{}, resp); err != nil {
		return nil, err
	}
	return resp, nil
}

// ListOffsets returns the offset at the given position for each of the listed partitions, in the
// order listed. If no partitions are listed, it returns all of them in partition order.
//
// A [FromOffset] position is treated like [FromStart]: the result's Offset is the log start offset.
// For a quarantined partition, the result covers the intact part of the log and its Err has the
// code DAMAGED.
//
// The end of a partition, and the result's HighWatermark, is the offset after the last record that
// this client can read: see [WithUncommittedReads].
func (c *Client) ListOffsets(ctx context.Context, topic string, at Position, partitions ...int32) ([]protocol.ListedOffset, error) {
	t, err := c.topics.learn(ctx, topic)
	if err != nil {
		return nil, err
	}
	return c.listOffsets(ctx, t, at, t.numbers(partitions))
}

func (t *topic) numbers(chosen []int32) []int32 {
	if len(chosen) > 0 {
		return chosen
	}
	all := make([]int32, len(t.producers))
	for i := range all {
		all[i] = int32(i)
	}
	return all
}

// listOffsets looks up the offsets of the given partitions. It retries those whose leader is not
// ready, until ctx is done or the request timeout expires.
func (c *Client) listOffsets(ctx context.Context, t *topic, at Position, numbers []int32) ([]protocol.ListedOffset, error) {
	return c.listOffsetsAs(ctx, c.settings.isolation, t, at, numbers)
}

// listOffsetsAs is listOffsets for a given isolation level.
func (c *Client) listOffsetsAs(ctx context.Context, isolation protocol.Isolation, t *topic, at Position,
	numbers []int32) ([]protocol.ListedOffset, error) {
	action := fmt.Sprintf("list offsets (%v) of topic %s", at, t.name)
	listed := make([]protocol.ListedOffset, len(numbers))
	missing := make([]int, len(numbers)) // indexes into numbers
	for i := range missing {
		missing[i] = i
	}
	began := time.Now()
	deadline := began.Add(c.settings.requestTimeout)
	for attempt := 0; len(missing) > 0; attempt++ {
		request, resp := &protocol.ListOffsetsRequest{Isolation: isolation}, new(protocol.ListOffsetsResponse)
		for _, i := range missing[:min(len(missing), protocol.MaxPartitions)] {
			kind, stamp := at.lookup()
			request.Partitions = append(request.Partitions, protocol.OffsetPartition{
				Topic: t.name, TopicID: t.id, Partition: numbers[i], At: kind, Time: stamp,
			})
		}
		if err := c.cluster.query(ctx, action, request, resp); err != nil {
			return nil, err
		}
		if len(resp.Partitions) != len(request.Partitions) {
			return nil, wrapError(action, protocol.NewError(protocol.CodeInternal,
				"requested %d partitions but the response has %d", len(request.Partitions), len(resp.Partitions)))
		}
		var retryErr error
		var retry []int
		for k, p := range resp.Partitions {
			i := missing[k]
			switch {
			case p.Err == nil && t.stale(numbers[i], p.Term):
				retryErr, retry = errStaleLeader, append(retry, i)
			case p.Err == nil || p.Offset != protocol.NoOffset:
				t.noteLeader(numbers[i], p.Term, nil)
				listed[i] = p
			case p.Err.Retriable:
				retryErr, retry = p.Err, append(retry, i)
				if notify := c.settings.onStoreWait; notify != nil && p.Err.Details.ObjectStore {
					notify(StoreWait{t.name, numbers[i], time.Since(began), p.Err})
				}
			default:
				return nil, wrapError(fmt.Sprintf("%s/%d", action, numbers[i]), p.Err)
			}
		}
		missing = append(retry, missing[len(resp.Partitions):]...)
		if retryErr == nil {
			continue
		}
		c.cluster.rotate()
		pause := backoff(attempt, retryErr)
		if time.Now().Add(pause).After(deadline) || wait(ctx, c.closing, pause) != nil {
			return nil, wrapError(action, retryErr)
		}
	}
	return listed, nil
}
