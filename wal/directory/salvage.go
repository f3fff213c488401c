package directory

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/offline"
)

// Salvage opens a replica's log as the source of a recovery, and verifies all of it. For a damaged
// log it returns a temporary copy that is repaired as by an offline repair, with the entries that
// the copy has replaced by gaps. The copy ends with the last entry that is known to have existed:
// the recovery skips the offsets that may have followed. The log must only be read.
//
// The replica's own files change no more than by Open, so it cannot pass for intact afterwards, and
// the result is the same after a crash. If the copy lacks any data, they are also linked into
// aside/.
func (d *Directory) Salvage(p id.Partition, r id.Replica) (partitions.Log, []partitions.Hole, error) {
	return d.salvage(p, r, d.linkAside)
}

// PreviewSalvage is Salvage, but leaves nothing in aside/.
func (d *Directory) PreviewSalvage(p id.Partition, r id.Replica) (partitions.Log, []partitions.Hole, error) {
	return d.salvage(p, r, func(string) {})
}

// salvage calls keep with the replica's directory if the copy lacks any data.
func (d *Directory) salvage(p id.Partition, r id.Replica, keep func(string)) (partitions.Log, []partitions.Hole, error) {
	original, err := d.Open(p, r)
	if err != nil {
		return nil, nil, err
	}
	i, err := offline.Inspect(wal.OfflineLogs{}, Stored{Path: d.replica(p, r), Partition: p, Replica: r, Registered: true})
	if err != nil {
		return nil, nil, errors.Join(err, original.Close())
	}
	if i.Health() < HealthHole && original.Recovered().Damage == nil {
		return original, nil, nil
	}
	// The original stays open, which keeps others from building a copy in the same place. The next
	// start removes a copy that a crash leaves behind.
	path := i.Stored.Path + ".salvaged" + fsys.NewSuffix
	release := func() {
		_ = os.RemoveAll(path)
		_ = original.Close() // nothing was written to it
	}
	log, loss, err := d.openRepairedCopy(i, path, release)
	if err != nil {
		release()
		return nil, nil, fsys.MarkDiskFull(err)
	}
	var holes []partitions.Hole
	for _, h := range loss.Holes {
		holes = append(holes, partitions.Hole{First: h.From, Last: h.To})
	}
	if c := loss.Compacted; len(holes) > 0 || c != nil && len(c.Lost) > 0 {
		keep(i.Stored.Path)
	}
	return log, holes, nil
}

// openRepairedCopy returns a log that calls release when it is closed.
func (d *Directory) openRepairedCopy(i *Inspection, path string, release func()) (*wal.Log, *Loss, error) {
	sys, owner := d.options.system, i.Stored.Replica
	loss, err := offline.RepairedCopy(sys, i, path)
	if err != nil {
		return nil, nil, err
	}
	log, _, err := wal.OpenLog(wal.Config{
		System: sys, Path: path, Owner: owner, SegmentBytes: d.options.SegmentBytes, Shared: d.shared, IgnoreOpenBytes: true,
		OnRelease: func(error, id.Index) { release() },
	})
	if err != nil {
		return nil, nil, err
	}
	if damage := log.Recovered().Damage; damage != nil {
		release = func() {} // the caller releases after an error
		return nil, nil, errors.Join(fmt.Errorf("%s: %w: %s", i.Stored, ErrBeyondRepair, damage.Reason), log.Close())
	}
	return log, loss, nil
}

// linkAside keeps a replica's files for the operator, as hard links. It is a best effort: the
// recovery must not fail because the file system has no links.
func (d *Directory) linkAside(directory string) {
	aside := d.recoveredPath(directory)
	names, err := fsys.NamesIn(directory)
	if errors.Join(err, fsys.MakeDirectory(filepath.Dir(aside)), fsys.MakeDirectory(aside)) != nil {
		return
	}
	for _, name := range names {
		_ = os.Link(filepath.Join(directory, name), filepath.Join(aside, name)) // an earlier attempt may have
	}
	for _, path := range []string{aside, filepath.Dir(aside), d.path} {
		_ = d.options.system.SyncDirectory(path)
	}
}

func (d *Directory) recoveredPath(directory string) string {
	return filepath.Join(d.path, format.AsideName, filepath.Base(directory)+"-recovered")
}

// KeepAside saves the files of a closed replica in aside/, and returns their directory. It copies
// the files that it cannot link. It can be repeated after a crash.
func (d *Directory) KeepAside(p id.Partition, r id.Replica) (string, error) {
	directory := d.replica(p, r)
	d.linkAside(directory)
	aside := d.recoveredPath(directory)
	names, err := fsys.NamesIn(directory)
	if err != nil {
		return "", err
	}
	for _, name := range names {
		if err := copyUnlessLinked(filepath.Join(directory, name), filepath.Join(aside, name)); err != nil {
			return "", err
		}
	}
	return aside, d.options.system.SyncDirectory(aside)
}

func copyUnlessLinked(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	info, err := source.Stat()
	if err != nil {
		return err
	}
	if kept, err := os.Stat(to); err == nil && os.SameFile(info, kept) {
		return nil
	}
	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, info.Mode().Perm())
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, fsys.Fsync(target), target.Close())
}
