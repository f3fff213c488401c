package experiment

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"troupe/cmd/troupe/bench"
	"troupe/cmd/troupe/local"
)

// Transfer is one pass over a topic's records.
type Transfer struct {
	Records int64   `json:"records"`
	Seconds float64 `json:"seconds"`
	// PeakBytes is the largest resident memory of the command's process, or 0 if it was not measured.
	PeakBytes int64 `json:"peak_resident_bytes,omitempty"`
}

// Consume reads the whole topic with the Go client.
func (b *Broker) Consume(ctx context.Context) (t Transfer, err error) {
	load := b.load()
	load.Passes = 1
	err = bench.Consume(ctx, load, func(r *bench.Result) { t = Transfer{Records: r.Records, Seconds: r.Seconds} })
	return t, err
}

// Backup runs `troupe backup` to a directory in a process of its own, and returns what it copied.
func (b *Broker) Backup(ctx context.Context, dir string) (Transfer, error) {
	self, err := os.Executable()
	if err != nil {
		return Transfer{}, err
	}
	var out, problems bytes.Buffer
	command := exec.CommandContext(ctx, self, "backup", dir, "--broker", b.Gateway, "--output", "json")
	command.Stdout, command.Stderr, command.SysProcAttr = &out, &problems, local.ChildAttributes()
	began := time.Now()
	peak, err := runWatched(command)
	if err != nil {
		return Transfer{}, fmt.Errorf("troupe backup: %w: %s", err, &problems)
	}
	var report struct{ Copied Transfer }
	err = json.Unmarshal(out.Bytes(), &report)
	return Transfer{Records: report.Copied.Records, Seconds: time.Since(began).Seconds(), PeakBytes: peak}, err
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

// WriteFile measures a disk: it writes as many bytes as the given records have to a new file in a
// directory, syncs the file and removes it.
func WriteFile(dir string, records int64) (Transfer, error) {
	f, err := os.CreateTemp(dir, "probe-")
	if err != nil {
		return Transfer{}, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	chunk := make([]byte, 1<<20)
	rand.Read(chunk)
	began := time.Now()
	for left := records * RecordBytes; left > 0 && err == nil; left -= int64(len(chunk)) {
		_, err = f.Write(chunk[:min(left, int64(len(chunk)))])
	}
	err = errors.Join(err, f.Sync())
	return Transfer{Records: records, Seconds: time.Since(began).Seconds()}, err
}
