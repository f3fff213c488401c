package real

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"
)

// UnavailableError means that this machine cannot provide an emulated device.
type UnavailableError struct {
	Reason string
	// Missing is set if a program is not installed. Otherwise the kernel or the user is the limit.
	Missing bool
}

// Error returns the reason.
func (e *UnavailableError) Error() string { return e.Reason }

// volumeTimeout limits a request to a volume.
const volumeTimeout = 3 * time.Minute

// volume is a process of cmd/dev/volume: a real file system on an emulated device. That command
// documents the requests. A volume is not safe for concurrent use.
type volume struct {
	path      string         // of the file system's root
	counters  DeviceCounters // as of the last response
	process   *exec.Cmd
	requests  io.WriteCloser
	responses *json.Decoder
}

// DeviceCounters describes what emulated devices have done.
type DeviceCounters struct {
	Writes, Flushes, FailedWrites int
	// LostBlocks and KeptBlocks count the unflushed writes of a block at the power cuts.
	LostBlocks, KeptBlocks int
}

// volumeResponse is a line of a volume's output.
type volumeResponse struct {
	Path, Error          string
	Unsupported, Missing bool
	CachedBlocks         int
	DeviceCounters
	ReadBytes, WrittenBytes int64
}

// startVolume creates an empty file system. The given flags override the usual ones.
func startVolume(d *Devices, directory string, seed uint64, flags []string) (*volume, error) {
	// A broker uses syncfs only while 1 GiB is free.
	usual := []string{"-fs", d.FileSystem, "-gb", "2", "-volatile", "-latency", "0", "-seed", fmt.Sprint(seed)}
	process := exec.Command(d.Program, slices.Concat(usual, flags, []string{directory})...)
	process.Stderr, process.SysProcAttr = os.Stderr, childAttributes()
	requests, err := process.StdinPipe()
	if err != nil {
		return nil, err
	}
	responses, err := process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := process.Start(); err != nil {
		return nil, err
	}
	v := &volume{process: process, requests: requests, responses: json.NewDecoder(responses)}
	r, err := v.receive()
	if r.Unsupported || r.Missing {
		err = &UnavailableError{Reason: r.Error, Missing: r.Missing}
	}
	if err != nil {
		v.close()
		return nil, err
	}
	v.path = r.Path
	return v, nil
}

// watchdog kills the process, unless the timer is stopped in time.
func (v *volume) watchdog() *time.Timer {
	return time.AfterFunc(volumeTimeout, func() { _ = v.process.Process.Kill() })
}

func (v *volume) receive() (r volumeResponse, err error) {
	defer v.watchdog().Stop()
	if err := v.responses.Decode(&r); err != nil {
		return r, fmt.Errorf("the volume exited, or did not respond within %v: %w", volumeTimeout, err)
	}
	v.counters = r.DeviceCounters
	if r.Error != "" {
		return r, errors.New("volume: " + r.Error)
	}
	return r, nil
}

// query sends a request and returns the response.
func (v *volume) query(request string) (volumeResponse, error) {
	if _, err := fmt.Fprintln(v.requests, request); err != nil {
		return volumeResponse{}, fmt.Errorf("the volume exited: %w", err)
	}
	return v.receive()
}

// do sends a request and waits for its end.
func (v *volume) do(request string) error {
	_, err := v.query(request)
	return err
}

// writable reports whether the file system can still make a new file durable.
func (v *volume) writable() bool {
	f, err := os.Create(filepath.Join(v.path, "probe"))
	if err != nil {
		return false
	}
	_, err = f.WriteString("probe")
	return errors.Join(err, f.Sync(), f.Close(), os.Remove(f.Name())) == nil
}

// close discards the volume.
func (v *volume) close() {
	defer v.watchdog().Stop()
	_ = v.requests.Close()
	_ = v.process.Wait() // the kernel cleans up, however it exits
}
