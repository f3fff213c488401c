package main

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"troupe/cmd/troupe/bench"
	"troupe/cmd/troupe/bench/experiment"
	"troupe/cmd/troupe/local"
	"troupe/simulation/testenv"
)

var backupBytes = flag.Int64("backup-bytes", 1e9, "the amount of data in BenchmarkBackup")

// BenchmarkBackup compares the throughput of a full backup with that of consuming the same records.
func BenchmarkBackup(b *testing.B) {
	for b.Loop() {
		measureBackup(b, *backupBytes, 3)
	}
}

func TestBenchBackup(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	measureBackup(t, 1e6, 1)
}

// measureBackup fills a topic. Each round consumes it and then takes a full backup. Finally, it adds
// 1 % more records and takes an incremental backup.
func measureBackup(t testing.TB, size int64, rounds int) {
	ctx, b, dir := t.Context(), benchBroker(t, 6), filepath.Join(t.TempDir(), "backup")
	if err := b.Fill(ctx, size); err != nil {
		t.Fatal(err)
	}
	for range rounds {
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		consumed, err := timeConsume(ctx, b)
		if err != nil || consumed.Records != b.Written {
			t.Fatalf("consumed %d of %d records: %v", consumed.Records, b.Written, err)
		}
		copied, err := timeBackup(ctx, b, dir)
		if err != nil || copied.Records != b.Written {
			t.Fatalf("copied %d of %d records: %v", copied.Records, b.Written, err)
		}
		mebibytes := float64(size) / (1 << 20)
		t.Logf("consume %.0f MiB/s, backup %.0f MiB/s, ratio %.2f; the backup process used %d MiB",
			mebibytes/consumed.Seconds, mebibytes/copied.Seconds, consumed.Seconds/copied.Seconds, copied.PeakBytes>>20)
	}
	before := b.Written
	if err := b.Fill(ctx, size/100); err != nil {
		t.Fatal(err)
	}
	copied, err := timeBackup(ctx, b, dir)
	if err != nil || copied.Records != b.Written-before {
		t.Fatalf("copied %d of %d new records: %v", copied.Records, b.Written-before, err)
	}
	t.Logf("an incremental backup of %d records took %.2f s", copied.Records, copied.Seconds)
}

// timedPass is one pass over a topic's records.
type timedPass struct {
	Records int64
	Seconds float64
	// PeakBytes is the largest resident memory of the command's process, or 0 if it was not measured.
	PeakBytes int64
}

// timeConsume reads the whole topic with the Go client.
func timeConsume(ctx context.Context, b *experiment.Broker) (t timedPass, err error) {
	load := bench.DefaultLoad()
	load.Broker, load.Topic, load.Keep, load.Passes = b.Gateway, experiment.Topic, true, 1
	err = bench.Consume(ctx, load, func(r *bench.Result) { t = timedPass{Records: r.Records, Seconds: r.Seconds} })
	return t, err
}

// timeBackup runs `troupe backup` to a directory in a process of its own, and returns what it copied.
func timeBackup(ctx context.Context, b *experiment.Broker, dir string) (timedPass, error) {
	self, err := os.Executable()
	if err != nil {
		return timedPass{}, err
	}
	var out, problems bytes.Buffer
	command := exec.CommandContext(ctx, self, "backup", dir, "--broker", b.Gateway, "--output", "json")
	command.Stdout, command.Stderr, command.SysProcAttr = &out, &problems, local.ChildAttributes()
	began := time.Now()
	peak, err := runWatched(command)
	if err != nil {
		return timedPass{}, fmt.Errorf("troupe backup: %w: %s", err, &problems)
	}
	var report struct{ Copied timedPass }
	err = json.Unmarshal(out.Bytes(), &report)
	return timedPass{Records: report.Copied.Records, Seconds: time.Since(began).Seconds(), PeakBytes: peak}, err
}

// runWatched runs a command and samples its resident memory. The kernel's own maximum would include
// the memory of this process, from before the exec.
func runWatched(command *exec.Cmd) (peak int64, err error) {
	if err := command.Start(); err != nil {
		return 0, err
	}
	ended := make(chan error, 1)
	go func() { ended <- command.Wait() }()
	samples := time.NewTicker(20 * time.Millisecond)
	defer samples.Stop()
	for {
		select {
		case err := <-ended:
			return peak, err
		case <-samples.C:
			process, _ := bench.LookAt(command.Process.Pid)
			peak = max(peak, process.Bytes)
		}
	}
}
