package directory

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"sync"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// register is an open register.
type register struct {
	sys  fsys.System
	path string
	ids  map[id.Replica]wal.Registration // the durable records; guarded by Directory.mu
	// floor is the id below which those that are not in ids count as removed; guarded by Directory.mu.
	floor id.Replica

	mu       sync.Mutex
	queue    []wal.Registration // to be added, in order
	enqueued uint64             // records ever queued
	added    uint64             // of these, durable
	// failure is why no record can be added: damage, or a failed write that left the end of the
	// file uncertain.
	failure error

	writing  sync.Mutex // held while writing; guards the fields below
	file     *os.File
	contents []byte // of the file
}

// openRegister reads a data directory's register and rewrites it, which drops a torn record and
// makes all others certainly durable. A damaged register is left unchanged, and accepts no records.
func openRegister(sys fsys.System, directory string) (*register, error) {
	path := filepath.Join(directory, format.RegisterName)
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	r := &register{sys: sys, path: path, ids: make(map[id.Replica]wal.Registration)}
	records, floor, err := format.ParseRegisterWithFloor(b)
	if err != nil {
		r.failure = fmt.Errorf("%s: %w", path, err)
		if records == nil {
			return nil, r.failure
		}
	}
	for _, record := range records {
		r.ids[record.Replica] = record
		r.contents = record.AppendTo(r.contents)
	}
	r.floor, r.contents = floor, format.AppendFloor(r.contents, floor)
	if r.failure == nil {
		if err := fsys.ReplaceUsingSpare(sys, path, r.contents); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	r.file, err = os.OpenFile(path, os.O_WRONLY, 0)
	return r, err
}

// find returns the record of an id. One that the floor has replaced gets the partition p. The caller
// holds Directory.mu.
func (r *register) find(p id.Partition, replica id.Replica) (wal.Registration, bool) {
	if found, ok := r.ids[replica]; ok || replica >= r.floor {
		return found, ok
	}
	return wal.Registration{Replica: replica, Partition: p, Removed: true}, true
}

// err returns why no record can be added, or nil.
func (r *register) err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failure
}

// add makes records durable. The caller that gets to write also writes the records that others have
// queued.
func (r *register) add(records ...wal.Registration) error {
	r.mu.Lock()
	r.queue = append(r.queue, records...)
	r.enqueued += uint64(len(records))
	number := r.enqueued
	r.mu.Unlock()

	r.writing.Lock()
	defer r.writing.Unlock()
	r.mu.Lock()
	queued, through := r.queue, r.enqueued
	if number <= r.added || r.failure != nil {
		defer r.mu.Unlock()
		if number <= r.added {
			return nil
		}
		return r.failure
	}
	r.queue = nil
	r.mu.Unlock()
	err := r.write(queued)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		return r.poison(err)
	}
	r.added = through
	return nil
}

// manyRecords is the number of records from which replacing the file, with two fsyncs, is cheaper
// than one fsync per record.
const manyRecords = 3

// write appends records one at a time, each durable before the next, so that a crash tears at most
// the last one. For many records it replaces the whole file instead.
func (r *register) write(records []wal.Registration) error {
	contents := r.contents
	for _, record := range records {
		contents = record.AppendTo(contents)
	}
	if len(records) < manyRecords {
		for at := len(r.contents); at < len(contents); at += format.RecordBytes {
			write := func() error { return r.sys.WriteAt(r.file, contents[at:at+format.RecordBytes], int64(at)) }
			if err := fsys.SpareOf(r.sys).Retry(format.RecordBytes, write); err != nil {
				return err
			}
			if err := r.sys.SyncFile(r.file); err != nil {
				return err
			}
		}
		r.contents = contents
		return nil
	}
	return r.replace(contents)
}

// replace replaces the whole file.
func (r *register) replace(contents []byte) error {
	if err := fsys.ReplaceUsingSpare(r.sys, r.path, contents); err != nil {
		return err
	}
	file, err := os.OpenFile(r.path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	old := r.file
	r.file, r.contents = file, contents
	return old.Close()
}

// minRemovedToCompact is the number of removed replicas below which the register is not compacted.
const minRemovedToCompact = 8

// CompactRegister replaces the records of removed replicas with the register's floor, if they are at
// least half of all. Their ids still cannot be created again. It does nothing below RegisterFloorLevel.
//
// The caller guarantees that no unregistered id lower than below will ever have to be created here.
func (d *Directory) CompactRegister(below id.Replica) error {
	if !d.shared.Reached(wal.RegisterFloorLevel) || d.register.err() != nil || !d.background.begin() {
		return nil
	}
	defer d.background.end()
	obsolete := d.removedBelow(below)
	// The record of a removal makes the next start finish it, so it stays until that is durable.
	maps.DeleteFunc(obsolete, func(r id.Replica, p id.Partition) bool {
		_, err := os.Lstat(d.replica(p, r))
		return !errors.Is(err, fs.ErrNotExist)
	})
	if len(obsolete) == 0 {
		return nil
	}
	if err := d.options.system.SyncDirectory(d.replicas()); err != nil {
		return err
	}
	floor, err := d.register.compact(obsolete)
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.register.floor = max(d.register.floor, floor)
	for r := range obsolete { // any order: the replicas are independent
		delete(d.register.ids, r)
	}
	return nil
}

// removedBelow returns the removed replicas with lower ids, or nil if too few are removed.
func (d *Directory) removedBelow(below id.Replica) map[id.Replica]id.Partition {
	d.mu.Lock()
	defer d.mu.Unlock()
	removed := map[id.Replica]id.Partition{}
	for r, found := range d.register.ids { // any order: into a map
		if found.Removed && r < below {
			removed[r] = found.Partition
		}
	}
	if len(removed) < max(minRemovedToCompact, len(d.register.ids)/2) {
		return nil
	}
	return removed
}

// compact rewrites the file without the records of some replicas, and returns its new floor.
func (r *register) compact(obsolete map[id.Replica]id.Partition) (id.Replica, error) {
	r.writing.Lock()
	defer r.writing.Unlock()
	records, floor, err := format.ParseRegisterWithFloor(r.contents)
	if err := errors.Join(err, r.err()); err != nil {
		return 0, err
	}
	var contents []byte
	for _, record := range records {
		if _, drop := obsolete[record.Replica]; drop {
			floor = max(floor, record.Replica+1)
		} else {
			contents = record.AppendTo(contents)
		}
	}
	err = r.replace(format.AppendFloor(contents, floor))
	if err != nil && !errors.Is(err, fsys.ErrNotReplaced) { // a full disk must not prevent further removals
		r.mu.Lock()
		defer r.mu.Unlock()
		err = r.poison(err)
	}
	return floor, err
}

// poison rejects all further records, after a write with an uncertain outcome. The caller holds r.mu.
func (r *register) poison(err error) error {
	r.failure = fmt.Errorf("%s: %w: %w; restart the broker", r.path, partitions.ErrPoisoned, err)
	return r.failure
}
