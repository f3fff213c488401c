package troupetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// The request goes to every broker, so two of them forward it.
func TestKafkaDescribeProducers(t *testing.T) {
	t.Parallel()
	c := troupetest.StartCluster(t, 3, troupetest.WithTopic("orders", 1))
	l := dialKafka(t, c.Broker(0))
	for _, b := range []struct {
		producer id.Producer
		sequence int32
		at       id.Timestamp
	}{{7, 0, 1000}, {8, 0, 3000}, {7, 2, 2000}} {
		builder := batch.NewBuilder(batch.None)
		builder.Append(b.at-1, nil, []byte("v"), nil)
		builder.Append(b.at, nil, []byte("v"), nil)
		records, err := builder.Build(b.producer, 5, b.sequence)
		if err != nil {
			t.Fatal(err)
		}
		r := produceRequest(9, -1, "orders", records)
		retryUntilLeader(t, func() int16 { return l.roundTrip(r).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode })
	}
	r := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: "orders", Partitions: []int32{0, 1}}}}
	for i := range 3 {
		var got []kmsg.DescribeProducersResponseTopicPartition
		l := dialKafka(t, c.Broker(i))
		retryUntilLeader(t, func() int16 {
			got = l.roundTrip(r).(*kmsg.DescribeProducersResponse).Topics[0].Partitions
			return got[0].ErrorCode
		})
		var rows [][4]int64
		for _, p := range got[0].ActiveProducers {
			rows = append(rows, [4]int64{p.ProducerID, int64(p.ProducerEpoch), int64(p.LastSequence), p.LastTimestamp})
		}
		if len(rows) != 2 || rows[0] != [4]int64{7, 5, 3, 2000} || rows[1] != [4]int64{8, 5, 1, 3000} || got[1].ErrorCode != kafkaUnknownTopic {
			t.Errorf("broker %d: producers %v, and code %d for a missing partition", i, rows, got[1].ErrorCode)
		}
	}
}
