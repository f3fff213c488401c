package migrate

import (
	"fmt"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/partitions/catalog"
)

func TestStandbyFollowsKeptRecords(t *testing.T) {
	f, source := newStandby(t)
	f.ok(source.CreateQueue(f.ctx, "mail", []string{"orders"}, map[string]string{catalog.QueueDeliveryLimit: "1"}))
	q, err := source.Queue(f.ctx, "mail", nil)
	f.must(err)
	for range 4 {
		got, err := q.Acquire(f.ctx, 1, 30*time.Second)
		f.must(err)
		f.must(q.Acknowledge(f.ctx, client.Ack{Delivery: got[0], Type: client.AckRelease})[0])
	}
	dead := func(c *client.Client) (all []client.DeadLetter) {
		for l, err := range c.DeadLetters(f.ctx, "mail", client.DeadLetterOptions{ValueBytes: 1}) {
			f.must(err)
			all = append(all, l)
		}
		return all
	}
	f.must(f.copyOnce(RunOptions{}))
	f.ok(source.DiscardLetters(f.ctx, "mail", dead(source)[1:2]))
	f.must(f.copyOnce(RunOptions{}))
	f.Source = nil
	f.ok(f.Failover(f.ctx, CutoverOptions{}))
	var values []string
	for _, l := range dead(f.Target) {
		values = append(values, string(l.Value))
	}
	f.expect(fmt.Sprint(values), "[a c d]")
}

func TestCutoverKeepsRetryDelays(t *testing.T) {
	f, source := newStandby(t)
	q, err := source.Queue(f.ctx, "mail", []string{"orders"})
	f.must(err)
	got, err := q.Acquire(f.ctx, 1, 30*time.Second)
	f.must(err)
	f.must(f.copyOnce(RunOptions{})) // the delay will change nothing else
	f.must(q.Acknowledge(f.ctx, client.Ack{Delivery: got[0], Type: client.AckRelease, Delay: time.Hour})[0])
	f.must(f.copyOnce(RunOptions{}))
	f.expectEqual()
	f.must(f.cutOverWith(CutoverOptions{}))
	described, err := f.Target.DescribeQueue(f.ctx, "mail")
	f.must(err)
	f.expect(fmt.Sprint(described.Partitions[0].Delayed), "1")
}
