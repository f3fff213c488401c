package client

import (
	"context"
	"maps"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// ListGroups returns all consumer groups, including those of Kafka clients, sorted by name.
func (c *Client) ListGroups(ctx context.Context) ([]protocol.ListedGroup, error) {
	resp := new(protocol.ListGroupsResponse)
	if err := c.cluster.query(ctx, "list groups", &protocol.ListGroupsRequest{}, resp); err != nil {
		return nil, err
	}
	return resp.Groups, nil
}

// DescribeGroup returns the state and members of a consumer group, and the tasks of a streams
// group. It fails with UNKNOWN_GROUP if the group does not exist.
func (c *Client) DescribeGroup(ctx context.Context, group string) (*protocol.DescribeGroupResponse, error) {
	resp := new(protocol.DescribeGroupResponse)
	if err := c.cluster.query(ctx, "describe group "+group, &protocol.DescribeGroupRequest{Group: group}, resp); err != nil {
		return nil, err
	}
	return resp, nil
}

// GroupOffsets returns a group's committed offsets for the given partitions, which are keyed by
// topic. If partitions is nil, it returns all of the group's committed offsets.
func (c *Client) GroupOffsets(ctx context.Context, group string, partitions map[string][]int32) ([]protocol.GroupOffset, error) {
	resp := new(protocol.GroupOffsetsResponse)
	request := &protocol.GroupOffsetsRequest{Group: group, Partitions: namedPartitions(partitions)}
	if err := c.cluster.query(ctx, "look up offsets of group "+group, request, resp); err != nil {
		return nil, err
	}
	return resp.Offsets, nil
}

// SetGroupOffsets resets the committed offsets of a group that has no members. The offsets are
// keyed by topic and partition. It is idempotent and retries if a response is lost.
//
// It fails with GROUP_IN_USE if the group has members. The result for a partition that does not
// exist has the code UNKNOWN_TOPIC_OR_PARTITION in its Err field.
func (c *Client) SetGroupOffsets(ctx context.Context, group string, offsets map[string]map[int32]id.Offset) ([]protocol.GroupOffset, error) {
	request, resp := &protocol.CommitOffsetsRequest{Group: group, Epoch: -1}, new(protocol.CommitOffsetsResponse)
	for _, topic := range slices.Sorted(maps.Keys(offsets)) {
		for _, number := range slices.Sorted(maps.Keys(offsets[topic])) {
			request.Offsets = append(request.Offsets, protocol.OffsetCommit{Topic: topic, Partition: number, Offset: offsets[topic][number]})
		}
	}
	if err := c.cluster.callWithRetry(ctx, "set offsets of group "+group, request, resp, retryIdempotent); err != nil {
		return nil, err
	}
	return resp.Offsets, nil
}

// DeleteGroup deletes a consumer group and its committed offsets.
//
// Error codes: UNKNOWN_GROUP, and GROUP_IN_USE if the group has members.
func (c *Client) DeleteGroup(ctx context.Context, group string) error {
	return c.cluster.callWithRetry(ctx, "delete group "+group, &protocol.DeleteGroupRequest{Group: group}, new(protocol.DeleteGroupResponse), retryIfNotDone)
}

// DeleteGroupOffsets deletes a group's committed offsets for the given partitions, which are keyed
// by topic. It is idempotent and retries if a response is lost.
//
// It fails with UNKNOWN_GROUP if the group does not exist. If members are subscribed to a topic,
// the results for its partitions have the code TOPIC_SUBSCRIBED in their Err field.
func (c *Client) DeleteGroupOffsets(ctx context.Context, group string, partitions map[string][]int32) ([]protocol.GroupOffset, error) {
	resp := new(protocol.DeleteGroupOffsetsResponse)
	request := &protocol.DeleteGroupOffsetsRequest{Group: group, Partitions: namedPartitions(partitions)}
	if err := c.cluster.callWithRetry(ctx, "delete offsets of group "+group, request, resp, retryIdempotent); err != nil {
		return nil, err
	}
	return resp.Offsets, nil
}

// RemoveGroupMembers removes members from a group by member ID or instance ID. It returns one
// result per member, in order; a result's Err is set if that member could not be removed. A removed
// member that is still running rejoins automatically.
func (c *Client) RemoveGroupMembers(ctx context.Context, group string, members ...protocol.LeavingMember) ([]protocol.LeftMember, error) {
	resp := new(protocol.LeaveGroupResponse)
	request := &protocol.LeaveGroupRequest{Group: group, Members: members}
	if err := c.cluster.callWithRetry(ctx, "remove members of group "+group, request, resp, retryIdempotent); err != nil {
		return nil, err
	}
	return resp.Members, nil
}

func namedPartitions(all map[string][]int32) []protocol.GroupPartitions {
	var named []protocol.GroupPartitions
	for _, topic := range slices.Sorted(maps.Keys(all)) {
		named = append(named, protocol.GroupPartitions{Topic: topic, Partitions: all[topic]})
	}
	return named
}
