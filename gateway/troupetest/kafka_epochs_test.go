package troupetest_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/simulation/testenv"
)

// retryUntilLeader repeats a request while it fails with a code that a leader change causes.
func retryUntilLeader(t *testing.T, request func() (code int16)) {
	t.Helper()
	poll, deadline := time.NewTicker(10*time.Millisecond), time.Now().Add(time.Minute)
	defer poll.Stop()
	for code := request(); code != 0; code = request() {
		<-poll.C
		if code != 5 && code != 6 && code != 78 || time.Now().After(deadline) {
			t.Fatalf("error code %d", code)
		}
	}
}

// endOfEpoch sends OffsetForLeaderEpoch for partition 0 of "orders".
func endOfEpoch(t *testing.T, l *kafkaConn, epoch int32) (got kmsg.OffsetForLeaderEpochResponseTopicPartition) {
	t.Helper()
	r := &kmsg.OffsetForLeaderEpochRequest{Version: 4, ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{
		Topic: "orders", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1, LeaderEpoch: epoch}},
	}}}
	retryUntilLeader(t, func() int16 {
		got = l.roundTrip(r).(*kmsg.OffsetForLeaderEpochResponse).Topics[0].Partitions[0]
		return got.ErrorCode
	})
	return got
}

// listOffsetAt sends ListOffsets for partition 0 of "orders".
func listOffsetAt(t *testing.T, l *kafkaConn, timestamp int64) (got kmsg.ListOffsetsResponseTopicPartition) {
	t.Helper()
	r := &kmsg.ListOffsetsRequest{Version: 7, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{
		Topic: "orders", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: timestamp}},
	}}}
	retryUntilLeader(t, func() int16 {
		got = l.roundTrip(r).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
		return got.ErrorCode
	})
	return got
}

// recordEpochs fetches partition 0 of "orders" and returns the leader epoch of each of n records.
func recordEpochs(t *testing.T, l *kafkaConn, n int) (epochs []int32) {
	t.Helper()
	retryUntilLeader(t, func() int16 {
		p := kmsg.NewFetchRequestTopicPartition()
		p.PartitionMaxBytes, p.FetchOffset = 1<<20, int64(len(epochs))
		r := kmsg.NewPtrFetchRequest()
		r.Version, r.MaxBytes = 12, 1<<20
		r.Topics = []kmsg.FetchRequestTopic{{Topic: "orders", Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		got := l.roundTrip(r).(*kmsg.FetchResponse).Topics[0].Partitions[0]
		for rest := got.RecordBatches; len(rest) > 0; {
			h, err := batch.ParseHeader(rest)
			if err != nil {
				t.Fatal(err)
			}
			for range h.Records {
				epochs = append(epochs, h.Term)
			}
			rest = rest[h.Size():]
		}
		if got.ErrorCode == 0 && len(epochs) < n {
			return 78
		}
		return got.ErrorCode
	})
	return epochs
}

// checkEpochs compares OffsetForLeaderEpoch and ListOffsets with the epochs of the records, of
// which those below start are deleted.
func checkEpochs(t *testing.T, l *kafkaConn, epochs []int32, start int) {
	t.Helper()
	latest := listOffsetAt(t, l, -1)
	for epoch := int32(1); epoch <= latest.LeaderEpoch; epoch++ {
		end, floor := 0, int32(0)
		for ; end < len(epochs) && epochs[end] <= epoch; end++ {
			floor = epochs[end]
		}
		got := endOfEpoch(t, l, epoch)
		if want := int64(max(end, start)); got.EndOffset != want || got.LeaderEpoch < floor || got.LeaderEpoch > epoch {
			t.Errorf("epoch %d of %v from %d on: %+v, want end offset %d", epoch, epochs, start, got, want)
		}
	}
	for epoch, want := range map[int32]int64{-1: -1, 0: latest.Offset, latest.LeaderEpoch + 1000: -1} {
		if got := endOfEpoch(t, l, epoch); got.EndOffset != want {
			t.Errorf("epoch %d: %+v, want end offset %d", epoch, got, want)
		}
	}
	for _, timestamp := range []int64{-2, 0} {
		if got := listOffsetAt(t, l, timestamp); got.Offset != int64(start) || got.LeaderEpoch != epochs[start] {
			t.Errorf("timestamp %d: %+v, want offset %d in epoch %d", timestamp, got, start, epochs[start])
		}
	}
}

func produceOrders(t *testing.T, c *client.Client, n int) {
	t.Helper()
	for range n {
		if err := c.ProduceSync(t.Context(), &client.Record{Topic: "orders", Value: []byte("v")}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestKafkaLeaderEpochsAfterRestarts(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1))
	for _, n := range []int{3, 2, 0, 4} {
		produceOrders(t, b.Client(t), n)
		b.Restart(t)
	}
	l := dialKafka(t, b)
	epochs := recordEpochs(t, l, 9)
	if epochs[2] == epochs[3] || epochs[4] == epochs[5] {
		t.Fatalf("restarts did not begin new epochs: %v", epochs)
	}
	checkEpochs(t, l, epochs, 0)
	for _, start := range []int{3, 4, 6} {
		r := &kmsg.DeleteRecordsRequest{Version: 2, Topics: []kmsg.DeleteRecordsRequestTopic{{
			Topic: "orders", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: int64(start)}},
		}}}
		retryUntilLeader(t, func() int16 { return l.roundTrip(r).(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0].ErrorCode })
		checkEpochs(t, l, epochs, start)
	}
}

// The requests go to both surviving brokers, so one of them forwards them.
func TestKafkaLeaderEpochsAfterFailover(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := troupetest.StartCluster(t, 3, troupetest.WithTopic("orders", 1))
	producer := c.Client(t)
	produceOrders(t, producer, 3)
	killed := c.Leader("orders", 0)
	c.Kill(t, killed)
	produceOrders(t, producer, 2)
	for _, i := range []int{(killed + 1) % 3, (killed + 2) % 3} {
		l := dialKafka(t, c.Broker(i))
		epochs := recordEpochs(t, l, 5)
		if epochs[2] == epochs[3] {
			t.Fatalf("the failover did not begin a new epoch: %v", epochs)
		}
		checkEpochs(t, l, epochs, 0)
	}
}
