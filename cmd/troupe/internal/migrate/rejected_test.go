package migrate

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestRejectedRecordsAreSkippedOnlyOnRequest(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 1, "retention.ms=-1")
	for i, r := range []*kgo.Record{{}, {}, {Timestamp: time.UnixMilli(-5000)}, {}, {Headers: make([]kgo.RecordHeader, 1025)}} {
		r.Topic, r.Value = "orders", fmt.Append(nil, i)
		f.producer.Produce(f.ctx, r, nil)
	}
	f.must(f.producer.Flush(f.ctx))
	const stuck = "the target rejects the record at offset 2"
	f.expectLoss(f.copyOnce(RunOptions{}), stuck)
	f.expectLine(f.verified().Problems, stuck)
	f.expectLoss(f.cutOverWith(CutoverOptions{}), stuck)
	f.must(f.copyOnce(RunOptions{SkipRejected: true}))
	f.produce("orders", "5")
	f.must(f.copyOnce(RunOptions{})) // a skipped record at the end is not a divergence
	f.expect(f.log("orders", 0), "0..6 0:0 1:1 3:3 5:5")
	f.expectEqual()
	f.expectLine(f.verified().Warnings, "offsets 4 to 4")
	f.expectLoss(f.cutOverWith(CutoverOptions{}), "offsets 2 to 2")
	f.must(f.cutOverWith(CutoverOptions{AcceptGaps: true}))
}

func TestGapEndsWhenRetentionPassesIt(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 1)
	f.must(f.copyOnce(RunOptions{}))
	f.produce("orders", "a", "b", "c")
	f.must(f.kafka.DeleteRecords("orders", 0, 1))
	f.expectLoss(f.copyOnce(RunOptions{}), "offsets 0 to 0")
	f.must(f.kafka.DeleteRecords("orders", 0, 2))
	f.must(f.copyOnce(RunOptions{}))
	f.expectEqual()
}
