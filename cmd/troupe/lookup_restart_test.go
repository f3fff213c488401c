package main

import (
	"fmt"
	"os"
	"runtime"
	"testing"
	"time"

	"troupe/cmd/troupe/bench/experiment"
	"troupe/gateway/client"
	"troupe/simulation/testenv"
)

// A broker stores the index of its segments, and uses it after a restart.
func TestLookupByTimeAfterRestart(t *testing.T) {
	testenv.Long(t)
	if runtime.GOOS != "linux" {
		testenv.Unsupported(t, "only Linux has /proc")
	}
	if !besideOthers(t) {
		return
	}
	ctx, b := t.Context(), benchBroker(t, 1)
	if err := b.Fill(ctx, 24e6); err != nil {
		t.Fatal(err)
	}
	c, err := client.New(client.WithBroker(b.Gateway))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	at := time.Now().Truncate(time.Millisecond).Add(time.Millisecond)
	mark := (&client.Record{Topic: experiment.Topic, Value: []byte("mark"), Timestamp: at}).ToPartition(0)
	if err := c.ProduceSync(ctx, mark); err != nil {
		t.Fatal(err)
	}
	if err := b.Fill(ctx, 240e3); err != nil {
		t.Fatal(err)
	}
	if _, err := b.StopAndStart(ctx); err != nil {
		t.Fatal(err)
	}
	before := bytesReadBy(t, b.PID())
	listed, err := c.ListOffsets(ctx, experiment.Topic, client.FromTime(at), 0)
	if err != nil || listed[0].Offset != mark.Offset {
		t.Fatalf("got %+v, %v; want offset %d", listed, err, mark.Offset)
	}
	if read := bytesReadBy(t, b.PID()) - before; read == 0 || read > 12<<20 {
		t.Errorf("the lookup read %d bytes of 24 MB", read)
	}
}

// bytesReadBy returns how many bytes a process has read from files and sockets.
func bytesReadBy(t *testing.T, process int) (n int64) {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", process))
	if err == nil {
		_, err = fmt.Sscanf(string(text), "rchar: %d", &n)
	}
	if err != nil {
		t.Fatal(err)
	}
	return n
}
