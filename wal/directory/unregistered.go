package directory

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// RemoveUnregistered deletes what a Create has left that failed, or was interrupted, before it
// registered the replica. The caller must know that the replica is no longer wanted.
//
// It deletes a directory only if that is exactly as Create writes it. Any other is kept without an
// error, because it has been used, and so the register has lost its record. If the register has
// failed, the registration may yet turn out to be durable, so that error is returned. It is ErrOpen
// during a Create.
func (d *Directory) RemoveUnregistered(p id.Partition, r id.Replica) error {
	if !d.background.begin() {
		return fmt.Errorf("replica %d of %v: %w", r, p, partitions.ErrClosed)
	}
	defer d.background.end()
	d.mu.Lock()
	_, registered := d.register.find(p, r)
	busy := registered || d.creating[r] // if it is registered by now, the caller's next attempt uses Remove
	if !busy {
		d.creating[r] = true
	}
	d.mu.Unlock()
	if busy {
		return fmt.Errorf("replica %d of %v is being created: %w", r, p, ErrOpen)
	}
	defer func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.creating, r)
	}()
	if err := d.discard(d.replica(p, r), r); err != nil {
		return fmt.Errorf("unregistered replica %d of %v: %w", r, p, err)
	}
	return nil
}

// discard gives an unused directory its temporary name again, so that a crash never leaves a part
// of it under the final one, and deletes it once that is durable.
func (d *Directory) discard(path string, r id.Replica) error {
	sys, tmp := d.options.system, path+fsys.NewSuffix
	switch unused, err := isUnused(path, r); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil || !unused:
		return err
	case d.register.err() != nil:
		return d.register.err()
	default:
		if err := errors.Join(os.RemoveAll(tmp), sys.Rename(path, tmp)); err != nil {
			return err
		}
	}
	if _, err := os.Lstat(tmp); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := sys.SyncDirectory(d.replicas()); err != nil {
		return err
	}
	return os.RemoveAll(tmp) // the next start removes whatever a power loss brings back
}

// isUnused reports whether a replica's directory has only what Directory.build writes: the first
// hard state, its checkpoint if there is one, and an empty segment.
func isUnused(path string, r id.Replica) (bool, error) {
	names, err := fsys.NamesIn(path)
	if err != nil || !slices.Contains(names, format.HardStateName) {
		return false, err
	}
	b, err := os.ReadFile(filepath.Join(path, format.HardStateName))
	if err != nil {
		return false, err
	}
	slot, damage := format.ParseSlots(b)
	segment := format.SegmentName(slot.Durable + 1)
	written := []string{segment, format.HardStateName}
	if slot.Phase == wal.PhaseBegun {
		written = append(written, format.CheckpointName(slot.Durable))
	}
	slices.Sort(names)
	slices.Sort(written)
	if damage != nil || slot.Sequence != 1 || slot.Replica != r || !slices.Equal(names, written) {
		return false, nil
	}
	info, err := os.Stat(filepath.Join(path, segment))
	return err == nil && info.Size() == 0, err
}
