package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Create makes the durable beginning of a replica's log: a checkpoint, the hard state, and an empty log behind the
// checkpoint; then it registers the replica. Without a birth checkpoint the replica is registered and empty: it waits for
// a snapshot, and keeps its term and vote until then. Creating what is registered already changes nothing and is no error, even
// where its directory is gone: that is amnesia, and Open says so. It returns ErrRemoved for a replica that was removed,
// and an error that unwraps to partitions.ErrDamaged while the register is damaged: it cannot tell whether the id is new.
func (d *Directory) Create(p id.Partition, r id.Replica, birth *partitions.Checkpoint, state partitions.HardState) error {
	if begun, err := d.conceive(p, r); begun || err != nil {
		return err
	}
	record := Registration{Replica: r, Partition: p}
	d.births.begin()
	n, err := d.appear(d.replica(p, r), r, birth, state)
	n.record = record
	err = d.births.finish(n, err)
	n.close()
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.making, r)
	if err != nil {
		return fmt.Errorf("replica %d of %v: %w", r, p, err)
	}
	d.register.ids[r], d.fresh[r] = record, true
	return nil
}

// conceive claims an id that is to begin; begun: it has already.
func (d *Directory) conceive(p id.Partition, r id.Replica) (begun bool, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if found, ok := d.register.ids[r]; ok {
		return true, found.check(p)
	}
	refused := d.register.refusal()
	switch {
	case refused != nil:
		return false, fmt.Errorf("cannot create replica %d of %v: %w", r, p, refused)
	case d.making[r]:
		return false, fmt.Errorf("replica %d of %v is being created: %w", r, p, ErrOpen)
	}
	d.making[r] = true
	return false, nil
}

// appear writes a replica's directory. One that has its name is complete: a crash came between its renaming and the register.
func (d *Directory) appear(path string, r id.Replica, birth *partitions.Checkpoint, state partitions.HardState) (*newborn, error) {
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		return &newborn{}, err
	}
	n := &newborn{path: path}
	return n, d.build(n, r, birth, state)
}

// build writes a replica's directory under another name, which it bears until it is complete and durable.
func (d *Directory) build(n *newborn, r id.Replica, birth *partitions.Checkpoint, state partitions.HardState) error {
	making := n.path + newSuffix
	if err := os.RemoveAll(making); err != nil {
		return err
	}
	if err := makeDirectory(making); err != nil {
		return err
	}
	begin := func(name string, b []byte) error {
		f, err := beginFile(d.options.system, filepath.Join(making, name), b)
		if err == nil {
			n.files = append(n.files, f)
		}
		return err
	}
	slot := Slot{Sequence: 1, Replica: r, HardState: state, Phase: PhaseEmpty}
	if birth != nil {
		slot.Durable, slot.Phase = birth.Index, PhaseBegun
		if err := begin(checkpointName(birth.Index), AppendCheckpoint(nil, r, birth)); err != nil {
			return err
		}
	}
	buffer := slotsBuffers.Get().(*slotsBuffer)
	defer slotsBuffers.Put(buffer)
	if err := begin(hardStateName, fillSlots(buffer[:], slot)); err != nil {
		return err
	}
	return beginSegment(filepath.Join(making, segmentName(slot.Durable+1)))
}

// check tells why a registered replica cannot be used for a partition.
func (r Registration) check(p id.Partition) error {
	if r.Partition != p {
		return fmt.Errorf("replica %d belongs to %v, not to %v: %w", r.Replica, r.Partition, p, partitions.ErrMisplaced)
	}
	if r.Removed {
		return fmt.Errorf("replica %d of %v: %w", r.Replica, p, ErrRemoved)
	}
	return nil
}

// Open repairs and opens a replica's log: see the package comment. One that is damaged opens too, for reading only. Where
// there is nothing to read from, or the directory of a registered replica is gone, it returns an error that unwraps to
// partitions.ErrDamaged, and leaves everything as it is. The others: ErrNotRegistered, ErrRemoved, ErrOpen,
// partitions.ErrMisplaced, partitions.ErrNewer, and the operating system's.
func (d *Directory) Open(p id.Partition, r id.Replica) (partitions.Log, error) {
	o, err := d.begin(p, r)
	if err != nil {
		return nil, err
	}
	if p.Topic == catalogTopic {
		restrict(o.directory)
		o.journal = nil // the catalog must outlive the loss of the journal
	}
	var l *Log
	if err = d.journal.beforeOpen(r); err == nil {
		l, err = o.open()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil {
		delete(d.doubts, r)
		l.released = func(poison error, durable id.Index) { d.release(r, poison, durable) }
		return l, nil
	}
	delete(d.open, r)
	if errors.Is(err, os.ErrNotExist) {
		err = fmt.Errorf("a file is missing: %w: %w", err, partitions.ErrDamaged)
	}
	if !errors.Is(err, partitions.ErrDamaged) && !errors.Is(err, partitions.ErrNewer) {
		// A write or fsync of the repair may have failed. That poisons nothing: a repair only writes what was read there
		// already, and what a killed broker acknowledged may lie above the highest index known durable. The next one repairs
		// anew, whatever it finds.
		d.doubts[r] = o.doubt
	}
	return nil, fmt.Errorf("replica %d of %v: %w", r, p, err)
}

// begin claims a log for opening.
func (d *Directory) begin(p id.Partition, r id.Replica) (*opening, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.claim(p, r); err != nil {
		return nil, err
	}
	o := &opening{
		sys: d.options.system, directory: d.replica(p, r), owner: r, segmentBytes: d.options.SegmentBytes, spare: &d.spare, awake: d.awake,
		level: &d.level, indexCache: &d.indexCache, journal: d.journal,
	}
	o.doubt, o.doubted = d.doubts[r]
	o.named = d.fresh[r] || d.settled
	delete(d.fresh, r)
	return o, nil
}

// claim makes sure that a replica's directory has one user.
func (d *Directory) claim(p id.Partition, r id.Replica) error {
	found, ok := d.register.ids[r]
	if !ok {
		return fmt.Errorf("replica %d of %v: %w", r, p, ErrNotRegistered)
	}
	if err := found.check(p); err != nil {
		return err
	}
	if d.open[r] {
		return fmt.Errorf("replica %d of %v: %w", r, p, ErrOpen)
	}
	d.open[r] = true
	return nil
}

// release is told when a log was closed.
func (d *Directory) release(r id.Replica, poison error, durable id.Index) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.open, r)
	if poison != nil {
		d.doubts[r] = doubt{poisoned: !unwritten(poison), durable: durable}
	}
}

// Remove notes in the register that a replica is gone for good, and then deletes its directory. Its log must be closed:
// otherwise it returns ErrOpen. Removing what was removed is no error.
func (d *Directory) Remove(p id.Partition, r id.Replica) error {
	d.mu.Lock()
	err := d.claim(p, r)
	d.mu.Unlock()
	if errors.Is(err, ErrRemoved) {
		return nil
	}
	if err != nil {
		return err
	}
	defer d.release(r, nil, 0)
	record := Registration{Replica: r, Partition: p, Removed: true}
	if err := d.register.add(record); err != nil {
		return err
	}
	d.mu.Lock()
	d.register.ids[r] = record
	delete(d.doubts, r)
	d.mu.Unlock()
	d.journal.forget(r)
	return os.RemoveAll(d.replica(p, r)) // what a power loss brings back goes with the next start
}
