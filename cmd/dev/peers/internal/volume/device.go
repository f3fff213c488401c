package volume

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"troupe/cmd/internal/launch"
)

// The limits of the emulated volume.
const volumeBytesPerSecond, volumeIOPS, volumeGiB = 125e6, 3000, 8

// deviceCounters describes what a device has done.
type deviceCounters struct{ Operations, Flushes, ReadBytes, WrittenBytes float64 }

func (c deviceCounters) since(old deviceCounters) deviceCounters {
	return deviceCounters{c.Operations - old.Operations, c.Flushes - old.Flushes, c.ReadBytes - old.ReadBytes,
		c.WrittenBytes - old.WrittenBytes}
}

// volume is a system whose first broker has its data directory on an emulated device: a process of
// cmd/dev/volume, which documents the requests. The broker runs in the device's mount namespace.
type volume struct {
	launch.System
	program, fileSystem string
	volatile, unlimited bool
	gibibytes, iops     int

	path      string // of the data directory, from outside the namespace
	process   *exec.Cmd
	requests  io.WriteCloser
	responses *json.Decoder
}

type volumeResponse struct {
	Path, Error string
	deviceCounters
}

// Prepare implements launch.System. The caller must call close, even after an error.
func (v *volume) Prepare(ctx context.Context, brokers []launch.Broker, i int) (err error) {
	if err := v.System.Prepare(ctx, brokers, i); err != nil || i > 0 {
		return err
	}
	data := brokers[0].Data
	if err := os.MkdirAll(data, 0o755); err != nil {
		return err
	}
	mbps, iops := fmt.Sprint(volumeBytesPerSecond/1e6), fmt.Sprint(v.iops)
	if v.unlimited {
		mbps, iops = "1000000", "1000000000"
	}
	process := exec.Command(v.program, "-fs", v.fileSystem, "-gb", fmt.Sprint(v.gibibytes), "-mbps", mbps,
		"-iops", iops, "-latency", "1ms", fmt.Sprint("-volatile=", v.volatile), data)
	process.Stderr = os.Stderr
	if v.requests, err = process.StdinPipe(); err != nil {
		return err
	}
	responses, err := process.StdoutPipe()
	if err != nil {
		return err
	}
	if err := process.Start(); err != nil {
		return fmt.Errorf("%w; run `make bin/volume`", err)
	}
	v.process, v.responses = process, json.NewDecoder(responses)
	r, err := v.receive()
	if err != nil {
		return err
	}
	v.path = r.Path
	// Kafka has formatted the directory beneath the mount, and rejects unknown subdirectories.
	return errors.Join(os.RemoveAll(filepath.Join(v.path, "lost+found")), os.CopyFS(v.path, os.DirFS(data)))
}

// Command implements launch.System. The command's paths must be absolute.
func (v *volume) Command(brokers []launch.Broker, i int) *exec.Cmd {
	inner := v.System.Command(brokers, i)
	if i > 0 {
		return inner
	}
	owner, _, _ := strings.Cut(v.path, "/root/") // /proc/PID
	outer := exec.Command("nsenter", append([]string{"--mount=" + owner + "/ns/mnt", inner.Path}, inner.Args[1:]...)...)
	outer.Env = inner.Env
	return outer
}

func (v *volume) receive() (r volumeResponse, err error) {
	if err := v.responses.Decode(&r); err != nil {
		return r, fmt.Errorf("the volume has exited: %w", err)
	}
	if r.Error != "" {
		return r, errors.New("volume: " + r.Error)
	}
	return r, nil
}

// do executes a request, and returns the counters after it.
func (v *volume) do(request string) (deviceCounters, error) {
	if _, err := fmt.Fprintln(v.requests, request); err != nil {
		return deviceCounters{}, fmt.Errorf("the volume has exited: %w", err)
	}
	r, err := v.receive()
	return r.deviceCounters, err
}

// close discards the device.
func (v *volume) close() {
	if v.process != nil {
		_ = v.requests.Close()
		_ = v.process.Wait() // the kernel cleans up, however it exits
	}
}
