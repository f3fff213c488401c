package directory

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/hardstate"
	"troupe/wal/internal/journal"
)

// Create durably creates a replica's log, with an initial checkpoint, the hard state and an empty
// segment, and then registers the replica. If initial is nil, the log is empty: it waits for a
// snapshot, and stores only its term and vote until then.
//
// Creating a registered replica does nothing and returns nil, even if its directory is gone. That
// is amnesia, which Open reports. Create returns ErrRemoved for a removed replica. If the register
// is damaged, it cannot tell whether the id is new, and the error unwraps to partitions.ErrDamaged.
func (d *Directory) Create(p id.Partition, r id.Replica, initial *partitions.Checkpoint, state partitions.HardState) error {
	if exists, err := d.reserveID(p, r); exists || err != nil {
		return err
	}
	record := wal.Registration{Replica: r, Partition: p}
	d.creations.begin()
	n, err := d.prepare(d.replica(p, r), r, initial, state)
	n.record = record
	err = d.creations.finish(n, err)
	n.close()
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.creating, r)
	if err != nil {
		return fmt.Errorf("replica %d of %v: %w", r, p, err)
	}
	d.register.ids[r], d.fresh[r] = record, true
	return nil
}

// reserveID claims an id for creation, or reports that it is already registered.
func (d *Directory) reserveID(p id.Partition, r id.Replica) (exists bool, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if found, ok := d.register.find(p, r); ok {
		return true, checkRegistration(found, p)
	}
	registerErr := d.register.err()
	switch {
	case registerErr != nil:
		return false, fmt.Errorf("cannot create replica %d of %v: %w", r, p, registerErr)
	case d.creating[r]:
		return false, fmt.Errorf("replica %d of %v is being created: %w", r, p, ErrOpen)
	}
	d.creating[r] = true
	return false, nil
}

// prepare writes a new replica's directory. If one already has the final name, it is complete: a
// crash came between the rename and the registration.
func (d *Directory) prepare(path string, r id.Replica, initial *partitions.Checkpoint, state partitions.HardState) (*newReplica, error) {
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		return &newReplica{}, err
	}
	n := &newReplica{path: path}
	return n, d.build(n, r, initial, state)
}

// build writes a replica's directory under a temporary name, which it keeps until it is complete
// and durable.
func (d *Directory) build(n *newReplica, r id.Replica, initial *partitions.Checkpoint, state partitions.HardState) error {
	tmp := n.path + fsys.NewSuffix
	if err := os.RemoveAll(tmp); err != nil {
		return err
	}
	if err := fsys.MakeDirectory(tmp); err != nil {
		return err
	}
	begin := func(name string, b []byte) error {
		f, err := fsys.BeginFile(d.options.system, filepath.Join(tmp, name), b)
		if err == nil {
			n.files = append(n.files, f)
		}
		return err
	}
	slot := wal.Slot{Sequence: 1, Replica: r, HardState: state, Phase: wal.PhaseEmpty}
	if initial != nil {
		slot.Durable, slot.Phase = initial.Index, wal.PhaseBegun
		if err := begin(format.CheckpointName(initial.Index), format.AppendCheckpoint(nil, r, initial)); err != nil {
			return err
		}
	}
	buffer := hardstate.Buffers.Get().(*hardstate.Buffer)
	defer hardstate.Buffers.Put(buffer)
	if err := begin(format.HardStateName, format.FillSlots(buffer[:], slot)); err != nil {
		return err
	}
	return fsys.BeginSegment(filepath.Join(tmp, format.SegmentName(slot.Durable+1)))
}

// checkRegistration returns an error if the replica was removed or belongs to another partition.
func checkRegistration(r wal.Registration, p id.Partition) error {
	if r.Partition != p {
		return fmt.Errorf("replica %d belongs to %v, not to %v: %w", r.Replica, r.Partition, p, partitions.ErrMisplaced)
	}
	if r.Removed {
		return fmt.Errorf("replica %d of %v: %w", r.Replica, p, wal.ErrRemoved)
	}
	return nil
}

// Open repairs and opens a replica's log: see the package comment. A damaged log opens read-only.
// If not even that is possible, or a registered replica's directory is gone, Open changes nothing
// and the error unwraps to partitions.ErrDamaged. The other errors are ErrNotRegistered,
// ErrRemoved, ErrOpen, partitions.ErrMisplaced, partitions.ErrNewer, and the operating system's.
func (d *Directory) Open(p id.Partition, r id.Replica) (partitions.Log, error) {
	c, err := d.beginOpen(p, r)
	if err != nil {
		return nil, err
	}
	if p.Topic == format.CatalogTopic {
		fsys.Restrict(c.Path)
		c.Journal = nil // the catalog must outlive the loss of the journal
	}
	var l *wal.Log
	if err = d.journal.BeforeOpen(r); err == nil {
		l, c.Failure, err = wal.OpenLog(c)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil {
		d.opened[r] = true
		delete(d.failures, r)
		return l, nil
	}
	delete(d.open, r)
	if errors.Is(err, os.ErrNotExist) {
		err = fmt.Errorf("a file is missing: %w: %w", err, partitions.ErrDamaged)
	}
	if !errors.Is(err, partitions.ErrDamaged) && !errors.Is(err, partitions.ErrNewer) {
		// A write or fsync of the repair may have failed. That does not poison the log: a repair
		// writes only what it has read, and a killed broker may have acknowledged entries above the
		// highest index known durable. The next open repeats the repair, even if the files look
		// clean.
		d.failures[r] = c.Failure
	}
	return nil, fmt.Errorf("replica %d of %v: %w", r, p, err)
}

// beginOpen claims a log for opening.
func (d *Directory) beginOpen(p id.Partition, r id.Replica) (wal.Config, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.claim(p, r); err != nil {
		return wal.Config{}, err
	}
	c := wal.Config{
		System: d.options.system, Path: d.replica(p, r), Owner: r, SegmentBytes: d.segmentBytes(r), Shared: d.shared,
		Spare: d.spare, Journal: d.journal, Pacer: d.pacer,
		FirstOpen: !d.opened[r], NamesDurable: d.fresh[r] || d.namesDurable,
		OnRelease: func(poison error, durable id.Index) { d.release(r, poison, durable) },
	}
	c.Failure, c.HasFailure = d.failures[r]
	delete(d.fresh, r)
	return c, nil
}

// claim takes exclusive use of a replica's directory.
func (d *Directory) claim(p id.Partition, r id.Replica) error {
	if d.closed {
		return fmt.Errorf("replica %d of %v: %w", r, p, partitions.ErrClosed)
	}
	found, ok := d.register.find(p, r)
	if !ok {
		return fmt.Errorf("replica %d of %v: %w", r, p, ErrNotRegistered)
	}
	if err := checkRegistration(found, p); err != nil {
		return err
	}
	if d.open[r] {
		return fmt.Errorf("replica %d of %v: %w", r, p, ErrOpen)
	}
	d.open[r] = true
	return nil
}

// release ends a claim, and records the failure of a poisoned log.
func (d *Directory) release(r id.Replica, poison error, durable id.Index) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.open, r)
	if poison != nil {
		d.failures[r] = wal.Failure{Poisoned: !fsys.IsDiskFullWrite(poison), Durable: durable}
	}
}

// Remove records in the register that a replica is permanently removed, and then deletes its
// directory. It returns ErrOpen if the log is open. Removing a replica twice is not an error.
func (d *Directory) Remove(p id.Partition, r id.Replica) error {
	if err := d.unregister(p, r); err != nil {
		return err
	}
	return os.RemoveAll(d.replica(p, r)) // the next start removes whatever a power loss brings back
}

// unregister durably records that a replica is removed, unless it already is, and drops its records
// in the journal.
func (d *Directory) unregister(p id.Partition, r id.Replica) error {
	d.mu.Lock()
	err := d.claim(p, r)
	d.mu.Unlock()
	if errors.Is(err, wal.ErrRemoved) {
		return nil
	}
	if err != nil {
		return err
	}
	defer d.release(r, nil, 0)
	record := wal.Registration{Replica: r, Partition: p, Removed: true}
	if err := d.register.add(record); err != nil {
		return err
	}
	d.mu.Lock()
	d.register.ids[r] = record
	delete(d.fresh, r)
	delete(d.failures, r)
	delete(d.opened, r)
	d.mu.Unlock()
	d.journal.Forget(r)
	d.journal.Erase(journal.AllGenerations)
	return nil
}
