package main

import (
	"bufio"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"troupe/cmd/troupe/backup"
	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// coldBroker returns a broker whose topic "orders" has one record, which is only in the store. The
// topic has enough partitions for a fetch to include several.
func coldBroker(t *testing.T) (*troupetest.Broker, *troupetest.Store) {
	testenv.Long(t)
	t.Parallel()
	store := new(troupetest.Store)
	b := troupetest.Start(t, troupetest.WithStore(store), troupetest.WithSegmentBytes(16<<10))
	must(t, "", "topic", "create", "orders", "--partitions=4", "--set=remote.storage.enable=true",
		"--set=local.retention.ms=1", "--set=segment.ms=1", "--broker", b.Addr())
	must(t, "cold\n", "produce", "orders", "--partition=0", "--broker", b.Addr())
	uploaded := func(p *protocol.DescribedPartition) bool {
		return p.Ready && p.Tier != nil && p.Tier.End == p.HighWatermark
	}
	awaitTopic(t, b.Addr(), "orders", "uploaded", uploaded)
	b.Restart(t)
	awaitTopic(t, b.Addr(), "orders", "restarted", uploaded)
	return b, store
}

func TestConsumeSaysThatItWaitsForTheStore(t *testing.T) {
	t.Parallel()
	const slow, failure = "the broker's download has not finished", "the store is on fire"
	for _, c := range []struct{ flag, reason string }{
		{"--partition=0", slow}, {"--group=g", slow},
		{"--until=end", failure}, {"--group=g", failure}, {"--from=-1h", failure},
	} {
		t.Run(c.flag+" "+c.reason, func(t *testing.T) {
			b, store := coldBroker(t)
			if c.reason == slow {
				store.Hold(troupetest.StoreGet)
			} else {
				store.Fail(troupetest.StoreGet, errors.New(failure))
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var out strings.Builder
			notices, problems := io.Pipe()
			go func() {
				defer problems.Close()
				execute(ctx, []string{"consume", "orders", "-n1", c.flag, "--broker", b.Addr()}, nil, &out, problems)
			}()
			for lines := bufio.NewScanner(notices); lines.Scan(); {
				t.Log(lines.Text())
				rest, ok := strings.CutPrefix(lines.Text(), "waiting for the object store to read partition 0 of topic orders")
				if ok && strings.Contains(rest, c.reason) {
					store.Fail(0, nil)
					store.Release()
				}
			}
			if out.String() != "cold\n" {
				t.Errorf("printed %q; the store recovers only after the notice", &out)
			}
		})
	}
}

func TestStoreOutageIsNamedAsTheCause(t *testing.T) {
	b, store := coldBroker(t)
	store.Fail(troupetest.StoreGet, errors.New("the store is on fire"))
	c, dir := b.Client(t, client.WithRequestTimeout(3*time.Second)), t.TempDir()
	_, err := c.FetchBatches(t.Context(), "orders", 0, 0, 0, 1)
	if text := cli.Explain(err, b.Addr()).Error(); !strings.Contains(text, "tier check") || !strings.Contains(text, "fire") {
		t.Errorf("explained as: %s", text)
	}
	if _, err := backup.NewDirectory(dir).Create(t.Context(), c, backup.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	wantExit(t, cli.ExitIncomplete, "orders/0 lacks offsets 0 to 0 (the brokers could not read them from the object store)",
		"backup", "verify", dir)
}
