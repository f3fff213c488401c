package migrate

import (
	"context"
	"fmt"
	"strings"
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

func TestCutoverStopsForDeadLettersThatStayBehind(t *testing.T) {
	f, source := newStandby(t)
	f.Selection.Topics = []string{"orders"}
	f.ok(source.CreateQueue(f.ctx, "mail", []string{"orders"}, map[string]string{catalog.QueueDeadLetterTopic: "failed"}))
	q, err := source.Queue(f.ctx, "mail", nil)
	f.must(err)
	f.must(q.Work(f.ctx, 1, func(context.Context, *client.Delivery) error { return client.Reject("no") },
		client.WorkUntilDrained()))
	_ = f.copyOnce(RunOptions{})
	if err := f.cutOverWith(CutoverOptions{}); err == nil || !strings.Contains(err.Error(), "dead letters of queue") {
		t.Fatalf("got %v", err)
	}
	var letters []client.DeadLetter
	for l, err := range source.DeadLetters(f.ctx, "mail", client.DeadLetterOptions{}) {
		f.must(err)
		letters = append(letters, l)
	}
	f.ok(source.DiscardLetters(f.ctx, "mail", letters))
	f.must(f.cutOverWith(CutoverOptions{}))
}

func TestFailoverStopsForJobsWithoutTheirSchedule(t *testing.T) {
	f, source := newStandby(t)
	f.must(source.ProduceSync(f.ctx, &client.Record{Topic: "orders", Timestamp: time.Now().Add(30 * time.Minute)}))
	f.must(f.copyOnce(RunOptions{}))
	f.Source = nil
	if _, err := f.Failover(f.ctx, CutoverOptions{}); err == nil || !strings.Contains(err.Error(), "no scheduled queue") {
		t.Fatalf("got %v", err)
	}
	f.ok(f.Failover(f.ctx, CutoverOptions{AcceptGaps: true}))
}
