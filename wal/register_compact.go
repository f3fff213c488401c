package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// minRemovedToCompact is the number of removed replicas below which the register is not compacted.
const minRemovedToCompact = 8

// CompactRegister replaces the records of removed replicas with the register's floor, if they are at
// least half of all. Their ids still cannot be created again. It does nothing below RegisterFloorLevel.
//
// The caller guarantees that no unregistered id lower than below will ever have to be created here.
func (d *Directory) CompactRegister(below id.Replica) error {
	if !d.level.reached(RegisterFloorLevel) || d.register.err() != nil || !d.background.begin() {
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
