package disk

import (
	"errors"
	"fmt"
	"math/rand/v2"

	"troupe/partitions"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// errPower is returned by every storage operation once the broker has crashed in one. The instance
// ends after the current step, so the error has no effect.
var errPower = errors.New("simulation: the broker is dead")

// ErrInjected is an injected I/O error.
var ErrInjected = errors.New("simulation: input/output error")

// Device gives one broker instance access to the volume. Each operation may fail or crash the
// broker.
type Device struct {
	broker string // the broker's name
	volume *Volume
	random *rand.Rand
	plan   *fault.Plan
	trace  *engine.Trace
	// crash and fail return the current number of crashes and errors per 10,000 operations.
	crash, fail func() int
	// freeBytes returns the current free space.
	freeBytes func() int64
	// dead is set once the broker has crashed. The volume then no longer changes.
	dead bool
}

// step decides whether an operation succeeds (nil), fails or crashes the broker.
func (d *Device) step(what, name string, size int) error {
	d.trace.MixString(what)
	d.trace.MixString(name)
	d.trace.Mix(uint64(size))
	switch {
	case d.dead:
		return errPower
	case d.random.IntN(10_000) < d.crash() && d.plan.Strike(fault.CrashInDisk, d.where(what, name)):
		d.dead = true
		d.trace.StorageEvent(d.broker, "disk", "crash", "the broker crashes during %s of %s", what, name)
		return errPower
	case d.random.IntN(10_000) < d.fail() && d.plan.Strike(failing(what), d.where(what, name)):
		d.trace.StorageEvent(d.broker, "disk", "I/O error", "during %s of %s", what, name)
		return fmt.Errorf("%s %s: %w", what, name, ErrInjected)
	}
	return nil
}

func (d *Device) where(what, name string) string { return d.broker + ", " + what + " of " + name }

// failing returns the kind of fault for a failed operation.
func failing(what string) fault.Kind {
	if what == "sync" || what == "sync tail" || what == "sync all" {
		return fault.SyncError
	}
	return fault.WriteError
}

// write models pwrite. After a failure or crash, part of the data may have been written.
func (d *Device) write(name string, at int64, b []byte) error {
	if d.dead {
		return errPower
	}
	err := d.step("write", name, len(b))
	if err == nil && d.freeBytes() == 0 && at+int64(len(b)) > d.volume.Size(name) {
		d.plan.Count(fault.NoRoom)
		d.trace.StorageEvent(d.broker, "disk", "is full", "during a write to %s", name)
		err = fmt.Errorf("write %s: %w", name, partitions.ErrDiskFull)
	} else if err == nil {
		d.trace.MixBytes(b)
		return d.volume.WriteAt(name, at, b)
	}
	if part := b[:d.random.IntN(len(b)+1)]; len(part) > 0 {
		if partly := d.volume.WriteAt(name, at, part); partly != nil {
			return partly
		}
	}
	return err
}

// sync models fsync. After a failure, the kernel has dropped the dirty pages and considers them
// clean.
func (d *Device) sync(name string) error {
	err := d.step("sync", name, 0)
	switch {
	case err == nil:
		return d.volume.Sync(name)
	case !d.dead:
		d.volume.Forget(name)
	}
	return err
}

func (d *Device) create(name string) error {
	if err := d.step("create", name, 0); err != nil {
		return err
	}
	d.volume.Create(name)
	return nil
}

func (d *Device) rename(from, to string) error {
	if err := d.step("rename", from, 0); err != nil {
		return err
	}
	return d.volume.Rename(from, to)
}

func (d *Device) unlink(name string) error {
	if err := d.step("unlink", name, 0); err != nil {
		return err
	}
	d.volume.Unlink(name)
	return nil
}

func (d *Device) truncate(name string, size int64) error {
	if err := d.step("truncate", name, int(size)); err != nil {
		return err
	}
	return d.volume.Truncate(name, size)
}

func (d *Device) syncDirectory(directory string) error {
	if err := d.step("sync directory", directory, 0); err != nil {
		return err
	}
	d.volume.SyncDirectory(directory)
	return nil
}

// space returns the free and total space.
func (d *Device) space() partitions.Space {
	return partitions.Space{Directory: "simulated", Free: d.freeBytes(), Total: Capacity}
}

// TempSuffix marks a file that is being written. Such files are removed when a log is opened.
const TempSuffix = ".new"

// replace replaces a file atomically: after a crash it has either the old or the new contents.
func (d *Device) replace(name string, b []byte) error {
	if err := d.create(name + TempSuffix); err != nil {
		return err
	}
	if err := d.write(name+TempSuffix, 0, b); err != nil {
		return err
	}
	if err := d.sync(name + TempSuffix); err != nil {
		return err
	}
	if err := d.rename(name+TempSuffix, name); err != nil {
		return err
	}
	return d.syncDirectory(directoryOf(name))
}
