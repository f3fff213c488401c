package troupetest_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// set writes a key to partition 0 of the topic "state". The value "" makes a tombstone.
func set(t *testing.T, c *client.Client, key, value string) {
	t.Helper()
	r := &client.Record{Topic: "state", Key: []byte(key)}
	if value != "" {
		r.Value = []byte(value)
	}
	if err := c.ProduceSync(t.Context(), r.ToPartition(0)); err != nil {
		t.Fatal(err)
	}
}

func expectTable(t *testing.T, table *client.Table, want ...string) {
	t.Helper()
	if err := table.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	var got []string
	for key, value := range table.All() {
		got = append(got, key+"="+string(value))
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Fatalf("the table has %v, want %v", got, want)
	}
}

// A table that cannot reach the broker until a tombstone has expired still loses the key.
func TestTableBehindDeleteRetention(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithCompactedTopic("state", 1))
	writer, network := b.Client(t), new(gatedDialer)
	if _, err := writer.AlterTopic(t.Context(), "state", map[string]string{"delete.retention.ms": "0"}, nil); err != nil {
		t.Fatal(err)
	}
	set(t, writer, "a", "1")
	set(t, writer, "b", "2")
	table, err := b.Client(t, client.WithDialer(network.dial)).Table(t.Context(), "state")
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	expectTable(t, table, "a=1", "b=2")

	network.closed.Store(true)
	b.Restart(t)
	set(t, writer, "a", "")
	set(t, writer, "c", "3")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for found := []client.Record{{}}; len(found) > 0; {
		err := b.Compact(ctx, "state")
		if err == nil {
			found, err = writer.Lookup(ctx, "state", []byte("a"))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if _, ok := table.Get("a"); !ok {
		t.Fatal("the table has read the tombstone")
	}
	network.closed.Store(false)
	expectTable(t, table, "b=2", "c=3")

	if err := writer.DeleteTopic(t.Context(), "state"); err != nil {
		t.Fatal(err)
	}
	<-table.Done()
	if !errors.Is(table.Err(), client.CodeUnknownTopic) {
		t.Errorf("after the topic's deletion: %v", table.Err())
	}
}

func TestCompactAndTableThroughAFailover(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	cluster := troupetest.StartCluster(t, 3, troupetest.WithCompactedTopic("state", 1))
	c := cluster.Client(t)
	table, err := c.Table(t.Context(), "state")
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	for i := range 6 {
		set(t, c, fmt.Sprint(i%2), fmt.Sprint(i))
	}
	var last client.CompactionProgress
	report := func(all []client.CompactionProgress) { last = all[0] }
	finished := func() (n int) {
		for _, m := range last.Now.Members {
			if m.Compaction != nil && m.Compaction.End == last.Now.HighWatermark && m.Compaction.Records == 2 {
				n++
			}
		}
		return n
	}
	if err := c.CompactAndWait(t.Context(), "state", report); err != nil || finished()+len(last.Unreachable) != 3 {
		t.Fatalf("%v: %+v", err, last)
	}

	set(t, c, "0", "new")
	leader := cluster.Leader("state", 0)
	cluster.Kill(t, leader)
	if err := c.CompactAndWait(t.Context(), "state", report); err != nil || finished()+len(last.Unreachable) != 3 ||
		len(last.Unreachable) == 0 {
		t.Fatalf("without broker %d: %v: %+v", leader, err, last)
	}
	set(t, c, "1", "")
	expectTable(t, table, "0=new")
}

// gatedDialer refuses new connections while it is closed.
type gatedDialer struct{ closed atomic.Bool }

func (d *gatedDialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if d.closed.Load() {
		return nil, errors.New("the network is down")
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}
