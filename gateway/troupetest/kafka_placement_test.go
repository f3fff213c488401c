package troupetest_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/troupetest"
)

func describeOrders(l *kafkaLine) kmsg.DescribeTopicPartitionsResponseTopicPartition {
	r := &kmsg.DescribeTopicPartitionsRequest{Topics: []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: "orders"}}}
	return l.ask(r).(*kmsg.DescribeTopicPartitionsResponse).Topics[0].Partitions[0]
}

// A partition is created on named brokers, and each broker in turn is made its preferred leader.
func TestKafkaAssignsAndElects(t *testing.T) {
	t.Parallel()
	c := troupetest.StartCluster(t, 3, troupetest.WithAdvertisedBrokers())
	l := dialKafka(t, c.Broker(0))
	create := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{{
		Topic: "orders", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{2, 1, 0}}},
	}}}
	if got := l.ask(create).(*kmsg.CreateTopicsResponse).Topics[0]; got.ErrorCode != 0 {
		t.Fatalf("%+v", got)
	}
	if got := describeOrders(l); !slices.Equal(got.Replicas, []int32{2, 1, 0}) {
		t.Errorf("created on %v", got.Replicas)
	}
	for _, replicas := range [][]int32{{0, 1, 2}, {1, 2, 0}, {2, 0, 1}} {
		reassign := &kmsg.AlterPartitionAssignmentsRequest{Version: 1, TimeoutMillis: 60_000}
		reassign.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
			Topic: "orders", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: replicas}},
		}}
		if got := l.ask(reassign).(*kmsg.AlterPartitionAssignmentsResponse).Topics[0].Partitions[0]; got.ErrorCode != 0 {
			t.Fatalf("%+v", got)
		}
		elect := &kmsg.ElectLeadersRequest{Version: 2, TimeoutMillis: 60_000}
		elect.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "orders", Partitions: []int32{0}}}
		untilLed(t, func() int16 {
			switch code := l.ask(elect).(*kmsg.ElectLeadersResponse).Topics[0].Partitions[0].ErrorCode; code {
			case 84: // the leader has handed over by itself
				return 0
			case 7, 80: // the preferred replica is slow
				return 6
			default:
				return code
			}
		})
		if got := describeOrders(l); got.LeaderID != replicas[0] || !slices.Equal(got.Replicas, replicas) {
			t.Errorf("after the election for %v: %+v", replicas, got)
		}
	}
}
