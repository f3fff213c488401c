package directory

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// If the catalog permanently loses its majority, one survivor's directory begins a new epoch, and
// the other brokers' directories adopt it. A broker rejects all epochs but its own, so the old and
// the new catalog never meet. An epoch is on disk before a broker can announce it, and a directory
// never returns to an earlier one.
//
// The survivor's directory first records durably that the epoch begins here and that its log is
// unfinished. Then that log is built, resuming after any interruption, and the flag is cleared. No
// broker can open the directory in between, because it would have the new epoch with the old log.
//
// A directory that adopts an epoch first removes its catalog replicas, one by one, and changes its
// epoch last. A crash in between leaves a broker of the old epoch whose replica is lost or removed,
// and so cannot vote.

// BeginRecovery starts epoch e in this directory. No broker can run on it until EndRecovery. It
// returns ErrEpoch unless e is later than the directory's epoch.
func (d *Directory) BeginRecovery(e id.Epoch) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	next := d.identity
	if next.Recovering || e.Number() <= next.Epoch.Number() {
		return fmt.Errorf("data directory %s has catalog epoch %v and cannot advance to epoch %v: %w",
			d.path, next.Epoch, e, ErrEpoch)
	}
	next.Epoch, next.Recovering = e, true
	return d.setIdentity(next)
}

// EndRecovery records that the new epoch's log is complete.
func (d *Directory) EndRecovery() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	next := d.identity
	next.Recovering = false
	return d.setIdentity(next)
}

// Adopt switches the directory to an epoch that began elsewhere. It first removes its replicas of
// the catalog's partition permanently, and returns the paths to which their files were moved.
//
// It accepts an epoch with the same number as its own, because one of two independent recoveries
// has to yield. It returns ErrEpoch for a lower number.
func (d *Directory) Adopt(e id.Epoch, catalog id.Partition) (aside []string, err error) {
	own := d.Identity()
	if own.Epoch == e && !own.Recovering {
		return nil, nil
	}
	if own.Recovering || e.Number() < own.Epoch.Number() {
		return nil, fmt.Errorf("data directory %s has catalog epoch %v and cannot go back to epoch %v: %w",
			d.path, own.Epoch, e, ErrEpoch)
	}
	for _, r := range d.Replicas(catalog) {
		path, err := d.moveAside(catalog, r)
		if err == nil {
			err = d.Remove(catalog, r)
		}
		if err != nil {
			return aside, err
		}
		if path != "" {
			aside = append(aside, path)
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	next := d.identity
	next.Epoch = e
	return aside, d.setIdentity(next)
}

// moveAside durably moves a replica's directory into aside/ and returns the new path, or "" if the
// directory does not exist.
func (d *Directory) moveAside(p id.Partition, r id.Replica) (string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.open[r] {
		return "", fmt.Errorf("replica %d of %v: %w", r, p, ErrOpen)
	}
	sys, from := d.options.system, d.replica(p, r)
	to, err := fsys.AsidePath(sys, d.path, format.ReplicaName(p, r))
	if err != nil {
		return "", err
	}
	if err := os.Rename(from, to); errors.Is(err, os.ErrNotExist) {
		return "", nil // lost, or moved before a crash
	} else if err != nil {
		return "", err
	}
	return to, errors.Join(sys.SyncDirectory(filepath.Dir(to)), sys.SyncDirectory(d.replicas()))
}
