package troupetest_test

import (
	"errors"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

func TestQueuesAndAbortedTransactions(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	c, ctx, jobs := b.Client(t), t.Context(), []string{"jobs"}
	created, worked, chosen := queueAt(t, b, "created"), queueAt(t, b, "worked"), queueAt(t, b, "chosen")
	restored, kafka := queueAt(t, b, "restored"), queueAt(t, b, "q")
	created.create("jobs", nil)
	chosen.create("jobs", map[string]string{catalog.QueueIsolationLevel: "read_uncommitted"})
	roundTrip[*protocol.CreateQueueResponse](restored, &protocol.CreateQueueRequest{Queue: restored.queue, Topics: jobs, Bare: true})
	shareAdmin{t, dialKafka(t, b).roundTrip}.reset("jobs", nil)

	errAbort := errors.New("abort")
	err := c.Transact(ctx, func(tx *client.Tx) error {
		return errors.Join(tx.Produce(ctx, &client.Record{Topic: "jobs", Value: []byte("aborted")}), tx.Flush(ctx), errAbort)
	})
	if !errors.Is(err, errAbort) {
		t.Fatal(err)
	}
	if p := created.describe()[0]; p.Waiting != 0 {
		t.Errorf("after the abort: %+v", p)
	}
	enqueue(t, c, "jobs", 0, "plain")
	wantJobs(t, worked.take(1, "jobs"), "plain") // so the marker is written
	if p := created.describe()[0]; p.Waiting != 1 {
		t.Errorf("after the next record: %+v", p)
	}
	for _, q := range []*queueConn{chosen, restored} {
		wantJobs(t, q.take(2, "jobs"), "aborted", "plain")
	}
	wantJobs(t, kafka.take(1, "jobs"), "plain")
	if _, err := c.DeleteRecords(ctx, "jobs", map[int32]client.Offset{0: created.describe()[0].HighWatermark}); err != nil {
		t.Fatal(err)
	}
	if p := created.describe()[0]; p.Trimmed != 1 {
		t.Errorf("after the deletion: %+v", p)
	}
}
