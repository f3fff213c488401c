package troupetest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func TestReadByKeyBehindOpenTransaction(t *testing.T) {
	t.Parallel()
	b, ctx := troupetest.Start(t, troupetest.WithCompactedTopic("accounts", 1)), t.Context()
	c := b.Client(t)
	put := func(value string) {
		record := &client.Record{Topic: "accounts", Key: []byte("ann"), Value: []byte(value)}
		wantOutcome(t, c.ProduceSync(ctx, record), nil)
	}
	put("old")
	table, err := c.Table(ctx, "accounts")
	wantOutcome(t, err, nil)
	defer table.Close()
	wantBlocked := func(read func(context.Context) error) {
		t.Helper()
		for timeout := 100 * time.Millisecond; ; timeout *= 2 { // until the first response arrives in time
			short, cancel := context.WithTimeout(ctx, timeout)
			err := read(short)
			cancel()
			var blocked *client.BlockedError
			if !errors.Is(err, context.DeadlineExceeded) || timeout > time.Minute {
				t.Fatalf("got %v, want a BlockedError", err)
			} else if errors.As(err, &blocked) && blocked.Partitions[0].StableOffset == 1 && client.Retriable(err) {
				return
			}
		}
	}

	synced := make(chan error, 1)
	other := b.Client(t, client.WithTransactionalID("other"), client.WithTransactionTimeout(time.Hour))
	wantOutcome(t, other.Transact(ctx, func(tx *client.Tx) error {
		wantOutcome(t, writeValues(ctx, "accounts", nil, "ben")(tx), nil)
		wantOutcome(t, table.Sync(ctx), nil) // the transaction hides only its own record
		put("new")
		go func() { synced <- table.Sync(ctx) }()

		wantBlocked(table.Sync)
		wantBlocked(func(ctx context.Context) error {
			_, err := c.Lookup(ctx, "accounts", []byte("ann"))
			return err
		})
		found, blocked, err := c.LookupStale(ctx, "accounts", []byte("ann"), 0)
		if err != nil || len(found) != 1 || string(found[0].Value) != "old" ||
			len(blocked) != 1 || blocked[0].Transaction.ID != "other" {
			t.Errorf("LookupStale returned %+v, %+v, %v", found, blocked, err)
		}
		return errChangedMind
	}), client.ErrAborted)

	wantOutcome(t, <-synced, nil)
	if value, _ := table.Get("ann"); string(value) != "new" || table.Len() != 1 {
		t.Errorf("after Sync, ann is %q and the table has %d keys", value, table.Len())
	}
}
