package gateway

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/id"
)

// takingBroker reports that its partitions received each batch a fixed time ago.
type takingBroker struct {
	*fakeBroker
	ago time.Duration
}

func (b takingBroker) Produce(p id.Partition, r partitions.Produce, done func(partitions.ProduceAnswer)) {
	b.fakeBroker.Produce(p, r, func(a partitions.ProduceAnswer) {
		a.Taken = b.Now().Elapsed - b.ago
		done(a)
	})
}

// A slow request is logged with its stages, at most once a second. A fetch that only waited for
// records is not.
func TestSlowRequestsAreTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker(t, topic("orders", 8))
		server, dial := serve(t, takingBroker{b, time.Second}, Limits{})
		var log strings.Builder
		server.log = slog.New(slog.NewTextHandler(&log, nil))
		server.TellSlow(time.Second)
		client := dial().hello()
		held := func(d time.Duration, m protocol.Message) {
			t.Helper()
			b.hold()
			client.send(m)
			<-time.After(d)
			b.release()
			if _, a := client.receive(); a.err != nil {
				t.Fatal(a.err)
			}
			synctest.Wait()
		}
		held(900*time.Millisecond, produceTo("orders", 0, batchOf(t, "v", 1, testStart)))
		held(20*time.Second, fetchOf("orders", 60_000, 0))
		if log.Len() > 0 {
			t.Errorf("told of what was quick, or waited for records: %s", log.String())
		}
		held(3*time.Second, produceTo("orders", 7, batchOf(t, "v", 1, testStart)))
		for _, part := range []string{"request=Produce", `about="topic \"orders\" partition 7"`, "took=3s", "until_taken=2s", "until_stored=1s", "until_the_client_had_it=0s", "client=", "others=0"} {
			if !strings.Contains(log.String(), part) {
				t.Errorf("no %s in %s", part, log.String())
			}
		}
		other := dial().hello()
		b.hold()
		client.send(&protocol.DescribeTopicRequest{Topic: "orders"})
		other.send(&protocol.DescribeTopicRequest{Topic: "orders"})
		<-time.After(2 * time.Second)
		log.Reset()
		b.release()
		client.receive()
		other.receive()
		synctest.Wait()
		if n := strings.Count(log.String(), "\n"); n != 1 {
			t.Errorf("%d lines about two requests at once: %s", n, log.String())
		}
	})
}
