package troupetest_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// A worker dies with six records of three partitions. The next one must hold only one of them at a time.
func TestWorkRunsSuspectsAlone(t *testing.T) {
	testenv.Long(t)
	topics := []string{"a", "b", "c"}
	b := troupetest.Start(t, troupetest.WithTopic("a", 1), troupetest.WithTopic("b", 1), troupetest.WithTopic("c", 1))
	ctx, c := t.Context(), b.Client(t)
	_, err := c.CreateQueue(ctx, "q", topics,
		map[string]string{"share.record.lock.duration.ms": "3000", "share.delivery.count.limit": "2"})
	for _, topic := range topics {
		err = errors.Join(err, c.ProduceSync(ctx, &client.Record{Topic: topic}, &client.Record{Topic: topic}))
	}
	q, openErr := c.Queue(ctx, "q", nil)
	if err := errors.Join(err, openErr); err != nil {
		t.Fatal(err)
	}
	for left := 6; left > 0; {
		taken, err := q.Acquire(ctx, left, time.Second)
		if err != nil {
			t.Fatal(err)
		}
		left -= len(taken)
	}
	var done atomic.Int32
	err = q.Work(ctx, 8, func(ctx context.Context, _ *client.Delivery) error {
		described, err := c.DescribeQueue(ctx, "q")
		if err != nil {
			return err
		}
		held := int64(-6) // the dead worker's locks are either expired or still held
		for _, p := range described.Partitions {
			held += p.Locked + p.Expired
		}
		if held != 1 {
			t.Errorf("the worker holds %d records", held)
		}
		done.Add(1)
		return nil
	}, client.WorkUntilDrained())
	if err != nil || done.Load() != 6 {
		t.Errorf("finished %d of 6 records: %v", done.Load(), err)
	}
}
