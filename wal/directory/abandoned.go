package directory

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// An abandoned replica's directory moves into a holder, whose name records the time:
//
//	aside/t7-p0-r12-abandoned-20260102T150405Z/t7-p0-r12/
//
// The steps are:
//
//  1. the commit journal is replayed into the log;
//  2. the empty holder is made durable;
//  3. the register records the replica as removed;
//  4. the directory is renamed.
//
// A crash before step 3 leaves an ordinary replica. After it, the holder tells the next start to
// finish the move instead of deleting the directory. A diverged replica's holder has another infix.
const (
	holderInfix   = "-abandoned-"
	divergedInfix = "-diverged-"
	holderTime    = "20060102T150405Z"
)

// abandonedLogs tracks the holders in aside/. The operator may move or delete them at any time.
type abandonedLogs struct {
	// any is false only if there is no holder.
	any atomic.Bool
	// mu is held while holders are listed or filled. It is taken before Directory.mu.
	mu sync.Mutex
	// sizes caches the size of each log by its path, because the files never change.
	sizes map[string]int64
}

// holders returns the log that each holder is meant for, without its size, oldest first.
func (d *Directory) holders(infix string) ([]partitions.AbandonedLog, error) {
	aside := filepath.Join(d.path, format.AsideName)
	names, err := fsys.NamesIn(aside)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	var all []partitions.AbandonedLog
	for _, name := range names {
		replica, stamp, _ := strings.Cut(name, infix)
		since, err := time.Parse(holderTime, stamp)
		if _, _, ok := format.ParseReplicaName(replica); ok && err == nil {
			all = append(all, partitions.AbandonedLog{
				Path: filepath.Join(aside, name, replica), Since: id.Timestamp(since.UnixMilli()),
			})
		}
	}
	slices.SortStableFunc(all, func(a, b partitions.AbandonedLog) int { return cmp.Compare(a.Since, b.Since) })
	return all, nil
}

// Abandon is like Remove, but moves the replica's directory into aside/, with the writes that were
// only in the commit journal. It returns the new path, or "" if the replica has no directory. It can
// be repeated after an error, which unwraps to partitions.ErrDiskFull if it lacked space.
func (d *Directory) Abandon(p id.Partition, r id.Replica, now id.Timestamp) (string, error) {
	return d.keepLog(p, r, holderInfix, now)
}

func (d *Directory) keepLog(p id.Partition, r id.Replica, infix string, now id.Timestamp) (string, error) {
	if _, err := os.Lstat(d.replica(p, r)); errors.Is(err, os.ErrNotExist) {
		return "", d.Remove(p, r)
	}
	d.abandoned.mu.Lock()
	defer d.abandoned.mu.Unlock()
	stamp := time.UnixMilli(int64(now)).UTC().Format(holderTime)
	holder := filepath.Join(d.path, format.AsideName, format.ReplicaName(p, r)+infix+stamp)
	path := filepath.Join(holder, format.ReplicaName(p, r))
	err := d.journal.BeforeOpen(r)
	if err == nil {
		err = d.createHolder(holder)
	}
	if err == nil {
		err = d.unregister(p, r)
	}
	if err == nil {
		err = d.moveToHolder(path)
	}
	if err != nil {
		return "", fsys.MarkDiskFull(err)
	}
	return path, nil
}

func (d *Directory) createHolder(holder string) error {
	d.abandoned.any.Store(true)
	for _, path := range []string{filepath.Dir(holder), holder} {
		if err := fsys.MakeDirectory(path); err != nil {
			return err
		}
		if err := d.options.system.SyncDirectory(filepath.Dir(path)); err != nil {
			return err
		}
	}
	return nil
}

// moveToHolder durably moves the directory of a removed replica to its path in a holder.
func (d *Directory) moveToHolder(path string) error {
	sys := d.options.system
	if err := sys.Rename(filepath.Join(d.replicas(), filepath.Base(path)), path); err != nil {
		return err
	}
	return errors.Join(sys.SyncDirectory(filepath.Dir(path)), sys.SyncDirectory(d.replicas()))
}

// finishAbandoning completes the moves that a crash interrupted. It runs before the directories of
// removed replicas are deleted.
func (d *Directory) finishAbandoning() error {
	all, err := d.holders(holderInfix)
	d.abandoned.any.Store(len(all) > 0 || err != nil)
	if err != nil {
		return err
	}
	diverged, err := d.holders(divergedInfix)
	if err != nil {
		return err
	}
	for _, l := range slices.Backward(append(all, diverged...)) {
		holder, name := filepath.Split(l.Path)
		_, r, _ := format.ParseReplicaName(name)
		if d.register.ids[r].Removed && fsys.HasAnyFile(d.replicas(), name) && !fsys.HasAnyFile(holder, name) {
			if err := d.moveToHolder(l.Path); err != nil {
				return err
			}
		}
	}
	return nil
}

// HasAbandoned reports whether Abandoned may return any log. It does not block.
func (d *Directory) HasAbandoned() bool { return d.abandoned.any.Load() }

// Abandoned lists the logs that Abandon has set aside, oldest first. With an error, it still returns
// those that it could measure.
func (d *Directory) Abandoned() (logs []partitions.AbandonedLog, err error) {
	if !d.background.begin() {
		return nil, partitions.ErrClosed
	}
	defer d.background.end()
	d.abandoned.mu.Lock()
	defer d.abandoned.mu.Unlock()
	all, err := d.holders(holderInfix)
	if err != nil {
		return nil, err
	}
	d.abandoned.any.Store(len(all) > 0)
	sizes, newest := map[string]int64{}, map[string]id.Timestamp{}
	for _, l := range all {
		newest[filepath.Base(l.Path)] = l.Since
	}
	for _, l := range all {
		if holder, name := filepath.Split(l.Path); !fsys.HasAnyFile(holder, name) {
			if !fsys.HasAnyFile(d.replicas(), name) || l.Since < newest[name] { // an unfinished move needs one holder
				_ = os.Remove(holder) // fails if the operator has put files there
			}
			continue
		}
		if l.Bytes = d.abandoned.sizes[l.Path]; l.Bytes == 0 {
			var failed error
			if l.Bytes, failed = directoryBytes(l.Path); failed != nil {
				err = failed
				continue
			}
		}
		sizes[l.Path], logs = l.Bytes, append(logs, l)
	}
	d.abandoned.sizes = sizes
	return logs, err
}

// DeleteAbandoned deletes a log that Abandoned has listed. The next listing removes its holder.
func (d *Directory) DeleteAbandoned(l partitions.AbandonedLog) error {
	if !d.background.begin() {
		return partitions.ErrClosed
	}
	defer d.background.end()
	return os.RemoveAll(l.Path)
}

func directoryBytes(path string) (bytes int64, err error) {
	entries, err := os.ReadDir(path)
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			return 0, err
		}
		bytes += info.Size()
	}
	return bytes, err
}
