package troupetest_test

import (
	"errors"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
)

// The console resets a queue to the offsets of a dry run, which must not skip an open transaction.
func TestDryRunOfAResetStopsAtAnOpenTransaction(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	c, ctx, q := b.Client(t), t.Context(), queueAt(t, b, "q")
	q.create("jobs", nil)
	enqueue(t, c, "jobs", 0, "committed")
	err := c.Transact(ctx, func(tx *client.Tx) error {
		err := errors.Join(tx.Produce(ctx, &client.Record{Topic: "jobs"}), tx.Flush(ctx))
		for _, dryRun := range []bool{true, false} {
			r := &protocol.ResetQueueRequest{Queue: q.queue, To: protocol.ResetLatest, DryRun: dryRun}
			if p := roundTrip[*protocol.ResetQueueResponse](q, r).Partitions[0]; p.Err != nil || p.Offset != 1 {
				t.Errorf("dry run %v: got %+v, want offset 1", dryRun, p)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
