package workload

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// brokerID returns the ID of the broker at an address.
func brokerID(ctx context.Context, c *kgo.Client, address string) (int32, error) {
	response, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c)
	if err != nil {
		return 0, err
	}
	for _, b := range response.Brokers {
		if net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))) == address {
			return b.NodeID, nil
		}
	}
	return 0, fmt.Errorf("the cluster has no broker at %s", address)
}

// place makes a request assign all partitions to t.Broker, if that is set.
func (t Topic) place(ctx context.Context, c *kgo.Client, topic *kmsg.CreateTopicsRequestTopic) error {
	if t.Broker == "" {
		return nil
	}
	broker, err := brokerID(ctx, c, t.Broker)
	if err != nil {
		return err
	}
	topic.NumPartitions, topic.ReplicationFactor, topic.ReplicaAssignment = -1, -1, nil
	for p := range int32(t.Partitions) {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: []int32{broker}})
	}
	return nil
}

// Move reassigns every partition to the broker at an address, and waits until that leads them all.
func (t Topic) Move(ctx context.Context, address string) error {
	c, err := newAdmin([]string{address}, nil)
	if err != nil {
		return err
	}
	defer c.Close()
	broker, err := brokerID(ctx, c, address)
	if err != nil {
		return err
	}
	var request kadm.AlterPartitionAssignmentsReq
	for p := range int32(t.Partitions) {
		request.Assign(t.Name, p, []int32{broker})
	}
	assigned, err := kadm.NewClient(c).AlterPartitionAssignments(ctx, request)
	if err := errors.Join(err, assigned.Error()); err != nil {
		return fmt.Errorf("reassign %s: %w", t.Name, err)
	}
	return retry(ctx, func() error {
		leaders, err := (&target{Workload: Workload{Partitions: t.Partitions}, topic: t.Name}).leaders(ctx, c)
		if moved := len(leaders[address]); err == nil && moved < t.Partitions {
			err = fmt.Errorf("%d of %d partitions have moved", moved, t.Partitions)
		}
		return err
	})
}
