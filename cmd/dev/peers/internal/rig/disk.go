package rig

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"troupe/cmd/dev/peers/results"
	"troupe/cmd/troupe/bench"
)

// minFreeBytes is the free disk space below which no further run starts.
const minFreeBytes = 10e9

// CheckFreeSpace returns an error unless the directory's disk has room for a run.
func CheckFreeSpace(directory string) error {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(directory, &fs); err != nil {
		return err
	}
	if free := float64(fs.Bavail) * float64(fs.Bsize); free < minFreeBytes {
		return fmt.Errorf("%s has %.1f GB free, and a run needs %.0f GB", directory, free/1e9, minFreeBytes/1e9)
	}
	return nil
}

// ProbeDisk measures fsync latency and, if d is not 0, synced bandwidth.
func ProbeDisk(directory string, d time.Duration) (disk results.Disk, err error) {
	fsync, err := bench.ProbeFsync(directory)
	if err != nil {
		return disk, err
	}
	disk.FsyncP50, disk.FsyncP99 = fsync.MedianMS, fsync.P99MS
	if d > 0 {
		disk.BytesPerSecond, err = syncedBandwidth(directory, d)
	}
	return disk, err
}

// syncedBandwidth appends to six files concurrently, with an fsync after every MiB, and returns the
// bytes per second. A single stream would leave the disk idle between its writes.
func syncedBandwidth(directory string, d time.Duration) (float64, error) {
	const streams = 6
	block := make([]byte, 1<<20)
	_, _ = rand.Read(block) // never fails
	var written atomic.Int64
	var running sync.WaitGroup
	var files [streams]*os.File
	var errs [streams]error
	for i := range files {
		f, err := os.CreateTemp(directory, "bandwidth-probe-*")
		if err != nil {
			return 0, err
		}
		defer os.Remove(f.Name())
		defer f.Close()
		files[i] = f
	}
	began := time.Now()
	for i, f := range files {
		running.Go(func() {
			for errs[i] == nil && time.Since(began) < d {
				n, err := f.Write(block)
				errs[i] = errors.Join(err, f.Sync())
				written.Add(int64(n))
			}
		})
	}
	running.Wait()
	return float64(written.Load()) / time.Since(began).Seconds(), errors.Join(errs[:]...)
}
