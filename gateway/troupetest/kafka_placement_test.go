package troupetest_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

func describeFirst(l *kafkaConn, topic string) kmsg.DescribeTopicPartitionsResponseTopicPartition {
	r := &kmsg.DescribeTopicPartitionsRequest{Topics: []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: topic}}}
	return l.roundTrip(r).(*kmsg.DescribeTopicPartitionsResponse).Topics[0].Partitions[0]
}

// controllerChanged reports whether code is NOT_CONTROLLER, or the REQUEST_TIMED_OUT of a request
// during which the catalog's leader changed. Admin clients retry both.
func controllerChanged(code int16) bool { return code == 41 || code == 7 }

func createOn(t *testing.T, l *kafkaConn, topic string, replicas ...int32) {
	t.Helper()
	create := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{{
		Topic: topic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}},
	}}}
	retried := false
	retryUntilLeader(t, func() int16 {
		switch code := l.roundTrip(create).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode; {
		case controllerChanged(code):
			retried = true
			return 6
		case code == 36 && retried: // TOPIC_ALREADY_EXISTS: an earlier attempt was committed
			return 0
		default:
			return code
		}
	})
}

func reassign(t *testing.T, l *kafkaConn, topic string, replicas ...int32) {
	t.Helper()
	r := &kmsg.AlterPartitionAssignmentsRequest{Version: 1, TimeoutMillis: 60_000}
	r.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic: topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: replicas}},
	}}
	retryUntilLeader(t, func() int16 {
		got := l.roundTrip(r).(*kmsg.AlterPartitionAssignmentsResponse)
		if controllerChanged(got.ErrorCode) || controllerChanged(got.Topics[0].Partitions[0].ErrorCode) {
			return 6
		}
		return got.Topics[0].Partitions[0].ErrorCode
	})
}

// A partition is created on named brokers, and each broker in turn is made its preferred leader.
func TestKafkaAssignsAndElects(t *testing.T) {
	t.Parallel()
	c := troupetest.StartCluster(t, 3, troupetest.WithAdvertisedBrokers())
	l := dialKafka(t, c.Broker(0))
	createOn(t, l, "orders", 2, 1, 0)
	if got := describeFirst(l, "orders"); !slices.Equal(got.Replicas, []int32{2, 1, 0}) {
		t.Errorf("created on %v", got.Replicas)
	}
	for _, replicas := range [][]int32{{0, 1, 2}, {1, 2, 0}, {2, 0, 1}} {
		reassign(t, l, "orders", replicas...)
		elect := &kmsg.ElectLeadersRequest{Version: 2, TimeoutMillis: 60_000}
		elect.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "orders", Partitions: []int32{0}}}
		retryUntilLeader(t, func() int16 {
			switch code := l.roundTrip(elect).(*kmsg.ElectLeadersResponse).Topics[0].Partitions[0].ErrorCode; code {
			case 84: // the leader has handed over by itself
				return 0
			case 7, 41, 80: // the preferred replica is slow, or the catalog is electing a leader
				return 6
			default:
				return code
			}
		})
		if got := describeFirst(l, "orders"); got.LeaderID != replicas[0] || !slices.Equal(got.Replicas, replicas) {
			t.Errorf("after the election for %v: %+v", replicas, got)
		}
	}
}

// Two equal partitions move to broker 1, and only the one of "orders" is throttled. It is then sent
// to broker 2 instead, which has no throttle.
func TestKafkaThrottledMoveIsRedirected(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := troupetest.StartCluster(t, 3, troupetest.WithAdvertisedBrokers())
	l := dialKafka(t, c.Broker(0))
	const records = 12
	for _, topic := range []string{"orders", "free"} {
		createOn(t, l, topic, 0)
		for range records {
			r := produceRequest(9, -1, topic, oneRecordBatch(t, strings.Repeat("v", 500_000), 1))
			retryUntilLeader(t, func() int16 { return l.roundTrip(r).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode })
		}
	}
	if err := errors.Join(
		setConfig(l, kmsg.ConfigResourceTypeTopic, "orders", "follower.replication.throttled.replicas", "0:1"),
		setConfig(l, kmsg.ConfigResourceTypeBroker, "1", "follower.replication.throttled.rate", "1"),
	); err != nil {
		t.Fatal(err)
	}
	awaitMove := func(topic string, to int32) {
		retryUntilLeader(t, func() int16 {
			if got := describeFirst(l, topic); !slices.Equal(got.Replicas, []int32{to}) || got.LeaderID != to {
				return 6
			}
			return 0
		})
	}
	reassign(t, l, "orders", 1)
	for _, to := range []int32{1, 2, 1} {
		reassign(t, l, "free", to)
		awaitMove("free", to)
	}
	if got := describeFirst(l, "orders"); !slices.Equal(got.Replicas, []int32{1, 0}) || !slices.Equal(got.ISR, []int32{0}) {
		t.Fatalf("the throttled partition: %+v", got)
	}
	reassign(t, l, "orders", 2)
	awaitMove("orders", 2)
	if got := recordEpochs(t, l, records); len(got) != records {
		t.Errorf("%d of %d records after the move", len(got), records)
	}
}
