package troupetest_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/troupetest"
	"troupe/partitions/id"
)

// Exactly one broker of three accepts a request that must not be forwarded, unless clients know only
// one address. A rejection leaves the connection open.
func TestKafkaNonLeaderRefuses(t *testing.T) {
	t.Parallel()
	requests := []struct {
		name    string
		wantErr *kerr.Error
		send    func(l *kafkaConn) int16
	}{
		{"Produce", kerr.NotLeaderForPartition, func(l *kafkaConn) int16 {
			req := produceRequest(9, -1, "orders", oneRecordBatch(l.t, "a", id.Timestamp(1)))
			req.TimeoutMillis = 30_000
			return l.roundTrip(req).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode
		}},
		{"InitProducerId", kerr.NotCoordinator, func(l *kafkaConn) int16 {
			req := &kmsg.InitProducerIDRequest{Version: 1, TransactionalID: new("t"), TransactionTimeoutMillis: 60_000}
			return l.roundTrip(req).(*kmsg.InitProducerIDResponse).ErrorCode
		}},
		{"ConsumerGroupHeartbeat", kerr.NotCoordinator, func(l *kafkaConn) int16 {
			return l.roundTrip(&kmsg.ConsumerGroupHeartbeatRequest{
				Version: 1, Group: "g", MemberID: "m", RebalanceTimeoutMillis: 60_000,
				SubscribedTopicNames: []string{"orders"}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
			}).(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode
		}},
	}
	for _, advertised := range []bool{true, false} {
		t.Run(fmt.Sprintf("advertised=%t", advertised), func(t *testing.T) {
			t.Parallel()
			options, want := []troupetest.Option{troupetest.WithTopic("orders", 1)}, 3
			if advertised {
				options, want = append(options, troupetest.WithAdvertisedBrokers()), 1
			}
			c := troupetest.StartCluster(t, 3, options...)
			for _, r := range requests {
				// Leaders may still move in a new cluster, so one consistent round is enough.
				untilFinal(t, func() int16 {
					accepted, rejected := 0, 0
					for i := range 3 {
						l := dialKafka(t, c.Broker(i))
						switch r.send(l) {
						case 0:
							accepted++
						case r.wantErr.Code:
							if l.isOpen() {
								rejected++
							}
						}
						l.conn.Close()
					}
					if accepted != want || rejected != 3-want {
						return kerr.NotLeaderForPartition.Code
					}
					return 0
				})
			}
		})
	}
}

// isOpen reports whether the broker still responds on the connection.
func (l *kafkaConn) isOpen() bool {
	_, _ = l.conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.ApiVersionsRequest{}, 0))
	_, err := l.conn.Read(make([]byte, 1))
	return err == nil
}
