package migrate

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestVerifyWaitsForANewLeader(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 1)
	f.produce("orders", "a")
	f.must(f.copyOnce(RunOptions{}))
	// The Kafka client gives up after 20 retries.
	f.kafka.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Err: kerr.OffsetNotAvailable, Count: 100})
	f.expectEqual()
}
