package client

import (
	"context"
	"fmt"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// PlanRecovery reports what RecoverPartition would do, and changes nothing. from is the broker to
// recover from, or 0 for the default. A broker that is too old for that returns INVALID_REQUEST.
func (c *Client) PlanRecovery(ctx context.Context, topic string, partition int32, from id.Node) (*protocol.RecoveryPlan, error) {
	request := &protocol.RecoverPartitionRequest{Topic: topic, Partition: partition, From: from, DryRun: true}
	var response protocol.RecoverPartitionResponse
	action := fmt.Sprintf("plan the recovery of %s/%d", topic, partition)
	if err := c.cluster.query(ctx, action, request, &response); err != nil {
		return nil, err
	}
	if response.Plan == nil {
		return nil, fmt.Errorf("cannot %s: the response has no plan", action)
	}
	return response.Plan, nil
}
