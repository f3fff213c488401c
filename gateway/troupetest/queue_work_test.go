package troupetest_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// The first record is held until all records of other keys are accepted. They are far more than the
// queue may lock, so a queue that waited for its oldest record would never finish.
func TestHeldRecordDelaysNoOtherKey(t *testing.T) {
	const records, keys = 400, 10
	ctx, c := t.Context(), troupetest.Start(t, troupetest.WithTopic("jobs", 1)).Client(t)
	settings := map[string]string{"share.order": "key", "share.partition.max.record.locks": "20"}
	if _, err := c.CreateQueue(ctx, "q", []string{"jobs"}, settings); err != nil {
		t.Fatal(err)
	}
	var all []*client.Record
	want := map[string][]client.Offset{}
	for i := range records {
		key := strconv.Itoa(i % keys)
		all = append(all, &client.Record{Topic: "jobs", Key: []byte(key)})
		want[key] = append(want[key], client.Offset(i))
	}
	if err := c.ProduceSync(ctx, all...); err != nil {
		t.Fatal(err)
	}
	q, err := c.Queue(ctx, "q", nil)
	if err != nil {
		t.Fatal(err)
	}

	var mu sync.Mutex
	got, others, othersDone := map[string][]client.Offset{}, 0, make(chan struct{})
	handle := func(_ context.Context, d *client.Delivery) error {
		if d.Offset == 0 {
			<-othersDone
		}
		mu.Lock()
		defer mu.Unlock()
		got[string(d.Key)] = append(got[string(d.Key)], d.Offset)
		return nil
	}
	count := client.WorkResults(func(r client.WorkResult) {
		if r.Err != nil {
			t.Error(r.Err)
		}
		others++
		if others == records-records/keys {
			close(othersDone)
		}
	})
	if err := q.Work(ctx, 16, handle, count, client.WorkUntilDrained()); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("offsets by key (-want +got):\n%s", diff)
	}
}

func TestWorkerDoesNotRecreateQueue(t *testing.T) {
	ctx, c := t.Context(), troupetest.Start(t, troupetest.WithTopic("jobs", 1)).Client(t)
	if _, err := c.Queue(ctx, "q", []string{"absent"}); !errors.Is(err, client.CodeUnknownTopic) {
		t.Errorf("Queue with an unknown topic returned %v", err)
	}
	q, err := c.Queue(ctx, "q", []string{"jobs"})
	if err != nil {
		t.Fatal(err)
	}
	if err := c.DeleteQueue(ctx, client.DeleteQueueRequest{Queue: "q"}); err != nil {
		t.Fatal(err)
	}
	if _, err := q.Acquire(ctx, 1, 0); !errors.Is(err, client.CodeUnknownQueue) {
		t.Errorf("Acquire from a deleted queue returned %v", err)
	}
}

// BenchmarkQueueWork drains a backlog of 100-byte records with a handler that does nothing.
func BenchmarkQueueWork(b *testing.B) {
	for _, parallel := range []int{1, 8, 256} {
		b.Run(fmt.Sprint("parallel=", parallel), func(b *testing.B) {
			ctx, c := b.Context(), troupetest.Start(b, troupetest.WithTopic("jobs", 1)).Client(b)
			records, value := make([]*client.Record, b.N), make([]byte, 100)
			for i := range records {
				records[i] = &client.Record{Topic: "jobs", Value: value}
			}
			if err := c.ProduceSync(ctx, records...); err != nil {
				b.Fatal(err)
			}
			q, err := c.Queue(ctx, "q", []string{"jobs"})
			if err != nil {
				b.Fatal(err)
			}
			b.ReportAllocs()
			b.ResetTimer()
			accept := func(context.Context, *client.Delivery) error { return nil }
			if err := q.Work(ctx, parallel, accept, client.WorkLimit(int64(b.N))); err != nil {
				b.Fatal(err)
			}
		})
	}
}
