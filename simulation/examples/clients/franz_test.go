package clients

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"example.com/shop/fixture"
	"troupe/simulation/simtest"
)

// TestFranzGo uses the classic group protocol.
func TestFranzGo(t *testing.T) { atLeastOnce(t, fixture.Shop(), consumeWithFranzGo()) }

// TestConsumerProtocol uses the group protocol of KIP-848, in which the broker assigns partitions.
func TestConsumerProtocol(t *testing.T) {
	atLeastOnce(t, fixture.Shop(), consumeWithFranzGo(kgo.ServerSideBalancer()))
}

func consumeWithFranzGo(options ...kgo.Opt) func(*simtest.Process, *fixture.Ledger) {
	return func(p *simtest.Process, billed *fixture.Ledger) {
		c := fixture.Must(kgo.NewClient(append(fixture.MemberOptions(p, kgo.AutoCommitMarks()), options...)...))
		defer c.Close()
		for p.Context().Err() == nil {
			c.PollFetches(p.Context()).EachRecord(func(order *kgo.Record) {
				billed.Add(p, order.Value)
				p.Processed(order.Topic, order.Partition, order.Offset)
				c.MarkCommitRecords(order)
			})
		}
	}
}
