package real

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// clean ends all processes, and removes the mounts and the network.
func (r *run) clean() {
	if r.load != nil {
		r.load.stop()
		r.load.producing.Wait()
		r.load.reading.Wait()
		for _, t := range r.expiring {
			t.load.finish()
		}
	}
	if r.keyed != nil {
		r.keyed.stop()
	}
	if r.txns != nil {
		r.txns.stop()
	}
	if r.queues != nil {
		r.queues.stop()
	}
	if r.tiered != nil {
		r.tiered.stop()
	}
	for _, b := range slices.Concat(r.brokers, r.retired) {
		b.kill()
		if b.volume != nil {
			b.volume.close()
		}
	}
	for _, path := range r.mounted {
		_ = unmountMemory(path)
	}
	r.network.close(r.shape.places)
	if r.report.Kept == "" {
		_ = os.RemoveAll(r.directory)
	}
}

// directoryPrefix and a process ID start the name of a run's directory.
const directoryPrefix = "troupe-torture-"

// sweepDisks removes the disks that killed runs have left.
func sweepDisks() {
	left, _ := filepath.Glob(filepath.Join(os.TempDir(), directoryPrefix+"*"))
	for _, directory := range left {
		var pid int
		if n, _ := fmt.Sscanf(filepath.Base(directory), directoryPrefix+"%d-", &pid); n != 1 || running(pid) {
			continue
		}
		if _, err := os.Stat(filepath.Join(directory, historyName)); err == nil {
			continue // it was kept on purpose
		}
		mounts, _ := filepath.Glob(filepath.Join(directory, "*"))
		for _, path := range mounts {
			_ = unmountMemory(path) // most were never mounted
		}
		_ = os.RemoveAll(directory)
	}
}

// running reports whether a process exists.
func running(pid int) bool { return syscall.Kill(pid, 0) != syscall.ESRCH }

// keep saves the history and data of a failed run, and records where they are.
func (r *run) keep() error {
	if r.report.Violation == nil {
		return nil
	}
	r.report.Kept = r.directory
	for _, path := range r.mounted { // the tmpfs will be unmounted
		if err := os.CopyFS(path+"-data", os.DirFS(path)); err != nil {
			return err
		}
	}
	if r.keyed != nil {
		if err := r.keyed.history.save(filepath.Join(r.directory, keyedHistoryName)); err != nil {
			return err
		}
	}
	if r.txns != nil {
		if err := r.txns.history.save(filepath.Join(r.directory, txnHistoryName)); err != nil {
			return err
		}
	}
	if r.tiered != nil && r.tiered.load != nil {
		if err := writeHistory(filepath.Join(r.directory, tieredHistoryName), &r.tiered.load.chronicle.history); err != nil {
			return err
		}
	}
	if r.queues != nil {
		if err := r.queues.history.save(filepath.Join(r.directory, queueHistoryName)); err != nil {
			return err
		}
	}
	for _, t := range r.expiring {
		path := filepath.Join(r.directory, t.load.topic+"-"+historyName)
		if err := writeHistory(path, &t.load.chronicle.history); err != nil {
			return err
		}
	}
	for _, s := range r.scenarios {
		if err := s.save(filepath.Join(r.directory, s.name()+"-"+historyName)); err != nil {
			return err
		}
	}
	return writeHistory(filepath.Join(r.directory, historyName), &r.chronicle.history)
}
