package directory

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"troupe/wal"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// A running broker reserves incarnation numbers as its logs grow, and announces the highest one to
// its peers. Its next start is above that number, but the start of a copy that was taken before the
// reservation is not. The broker's own reservation is the incarnation in its identity file.
//
// The reservations file holds those of its peers. It has the format of the lives file (see
// peer_starts.go); each record has the highest reserved incarnation, and the nonce of the start that
// reserved it. Both are written only from feature level 5.
const reservationsName = "reservations"

// errMoved means that the directory's path now leads to another directory, or to none.
var errMoved = errors.New("wal: the data directory was moved, deleted or unmounted")

// Initialized reports whether path is a data directory that has been opened before. It creates nothing.
func Initialized(path string) (bool, error) {
	_, err := os.Stat(filepath.Join(path, format.IdentityName))
	if errors.Is(err, os.ErrNotExist) {
		return fsys.HasAnyFile(path, format.RegisterName) && holdsReplicas(path), nil // OpenDirectory reports the damage
	}
	return err == nil, err
}

func holdsReplicas(path string) bool {
	names, _ := os.ReadDir(filepath.Join(path, format.ReplicasName))
	return len(names) > 0
}

// Reserve durably skips n incarnations and returns the highest one reserved. The next opening gets a
// higher one. Identity keeps returning the incarnation of this opening.
func (d *Directory) Reserve(n uint64) (uint64, error) {
	if err := d.checkPath(); err != nil {
		return 0, err
	}
	d.storedMu.Lock()
	defer d.storedMu.Unlock()
	next := d.stored
	next.Incarnation += n
	return next.Incarnation, d.storeIdentity(next)
}

// storeIdentity writes the identity file without lowering its incarnation. The caller holds storedMu.
func (d *Directory) storeIdentity(i wal.Identity) error {
	i.Incarnation = max(i.Incarnation, d.stored.Incarnation)
	if err := fsys.ReplaceUsingSpare(d.options.system, filepath.Join(d.path, format.IdentityName), i.AppendTo(nil)); err != nil {
		return fmt.Errorf("%s: %w", format.IdentityName, err)
	}
	d.stored = i
	return nil
}

// Reservations returns what SetReservations stored last.
func (d *Directory) Reservations() ([]PeerStart, error) {
	b, err := os.ReadFile(filepath.Join(d.path, reservationsName))
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return ParsePeerStarts(b)
}

// SetReservations durably stores the peers' reservations, which must be sorted by node. Calls must
// not overlap.
func (d *Directory) SetReservations(all []PeerStart) error {
	if err := d.checkPath(); err != nil {
		return err
	}
	return fsys.ReplaceUsingSpare(d.options.system, filepath.Join(d.path, reservationsName), AppendPeerStarts(nil, all))
}

// checkPath keeps background writes out of a bare mount point, or of a directory that was put in
// this one's place.
func (d *Directory) checkPath() error {
	opened, err := d.lock.Stat()
	if err != nil {
		return err
	}
	if now, err := os.Stat(filepath.Join(d.path, format.LockName)); err != nil || !os.SameFile(opened, now) {
		return errMoved
	}
	return nil
}

// Fingerprint returns a text that survives restarts and remounts. It differs for a directory at another
// path and, on the usual file systems of Linux, for a copy of the files at the same path. A snapshot of the
// block device keeps it. Hashes of it are stored, so its format must not change.
func (d *Directory) Fingerprint() string {
	// The data directory itself may be the root of a volume, whose inode number is always the same.
	path := filepath.Join(d.path, format.ReplicasName)
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	return path + fsys.InodeFingerprint(path)
}
