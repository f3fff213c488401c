package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	tidwall "github.com/tidwall/wal"
	"golang.org/x/sys/unix"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/device"
	"troupe/wal/internal/format"
)

// system is the set of operating system calls whose failures a log must survive. Tests inject
// faults through it.
type system interface {
	writeAt(f *os.File, b []byte, at int64) error
	syncFile(f *os.File) error
	// syncBytes is syncFile for a file that was only overwritten in place, which needs no commit of
	// the file system's journal.
	syncBytes(f *os.File) error
	// writeBack sends the dirty pages among n bytes of a file to the device. It makes nothing durable.
	writeBack(f *os.File, at, n int64) error
	// syncDirectory makes creations, renames and removals within a directory durable.
	syncDirectory(path string) error
	// syncAll makes everything durable that was written to f's file system. It returns ErrAlone to
	// decline.
	syncAll(f *os.File) error
	rename(from, to string) error
	remove(path string) error
	truncate(f *os.File, size int64) error
	// openTail opens the segments in a directory for appending. If last is not 0 it names the last segment, and
	// the directory is not listed.
	openTail(directory string, segmentBytes int, last id.Index) (tail, error)
}

// tail is the part of tidwall/wal that this package uses. It omits Read, because concurrent calls
// race on its cache, and the truncations, which unlink before they rename and do not fsync the
// directory.
type tail interface {
	WriteBatch(b *tidwall.Batch) error
	Sync() error
	Close() error
	LastIndex() (uint64, error)
}

// disk is the real system.
type disk struct{}

func (disk) writeAt(f *os.File, b []byte, at int64) error {
	_, err := f.WriteAt(b, at)
	return err
}

func (disk) syncFile(f *os.File) error { return f.Sync() }

func (disk) syncBytes(f *os.File) error { return syncData(f) }

func (disk) writeBack(f *os.File, at, n int64) error { return device.WriteRange(f, at, n) }

func (disk) syncDirectory(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	err = d.Sync()
	if closed := d.Close(); err == nil {
		err = closed
	}
	if err != nil {
		return fmt.Errorf("fsync of directory: %w", err)
	}
	return nil
}

func (disk) syncAll(f *os.File) error { return syncFileSystem(f) }

func (disk) rename(from, to string) error { return os.Rename(from, to) }

func (disk) remove(path string) error { return os.Remove(path) }

func (disk) truncate(f *os.File, size int64) error { return f.Truncate(size) }

func (disk) openTail(directory string, segmentBytes int, last id.Index) (tail, error) {
	if last != 0 {
		if t, err := openLastSegment(directory, segmentBytes, last); err == nil {
			return t, nil
		} // the disk may be full, or have no symbolic links
	}
	t, err := openTidwall(directory, segmentBytes)
	if err != nil {
		return nil, err
	}
	return t, nil
}

// newSuffix marks an unfinished file or directory. Opening removes everything that has it.
const newSuffix = ".new"

// errNotReplaced means that replacing a file failed before the old file was changed.
var errNotReplaced = errors.New("nothing was replaced")

// replaceFile atomically creates or replaces a file: after a crash it has either the old content or
// all of b. The error unwraps to errNotReplaced if the old content is certainly intact, and also to
// partitions.ErrDiskFull if the disk is full.
func replaceFile(sys system, path string, b []byte) error {
	if err := writeNewFile(sys, path+newSuffix, b); err != nil {
		_ = os.Remove(path + newSuffix) // the next open removes any leftover
		return fmt.Errorf("%w: %w", errNotReplaced, markDiskFull(err))
	}
	err := sys.rename(path+newSuffix, path)
	if isDiskFullRename(err) && spareOf(sys).makeRoom(tailBytes, spareBytes/2) {
		err = sys.rename(path+newSuffix, path)
	}
	if err != nil {
		return err
	}
	return sys.syncDirectory(filepath.Dir(path))
}

// isDiskFullWrite reports whether a write or an open failed because the disk is full. Unlike a
// failed fsync, that casts no doubt on earlier writes: the file's pages are as if the process had
// been killed at that moment.
func isDiskFullWrite(err error) bool {
	var failed *fs.PathError
	return errors.Is(markDiskFull(err), partitions.ErrDiskFull) && errors.As(err, &failed) && (failed.Op == "write" || failed.Op == "open")
}

func isDiskFullRename(err error) bool { return isDiskFull(err) && errors.As(err, new(*os.LinkError)) }

func isDiskFull(err error) bool { return errors.Is(markDiskFull(err), partitions.ErrDiskFull) }

// markDiskFull wraps ENOSPC and EDQUOT in partitions.ErrDiskFull.
func markDiskFull(err error) error {
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return fmt.Errorf("%w: %w", partitions.ErrDiskFull, err)
	}
	return err
}

// writeNewFile writes a file and makes its content durable, but not its name.
func writeNewFile(sys system, path string, b []byte) error {
	f, err := beginFile(sys, path, b)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := sys.syncFile(f); err != nil {
		return fmt.Errorf("fsync of %s: %w", filepath.Base(path), err)
	}
	return nil
}

// beginFile creates or overwrites a file and returns it open, without an fsync.
func beginFile(sys system, path string, b []byte) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, modeIn(filepath.Dir(path)))
	if err != nil {
		return nil, err
	}
	if err = keepOwner(path); err == nil {
		err = sys.writeAt(f, b, 0)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// writeVector writes the parts at f's position. It overwrites the list, but not the bytes.
func writeVector(f *os.File, parts [][]byte) error {
	for len(parts) > 0 {
		n, err := unix.Writev(int(f.Fd()), parts)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil {
			return &fs.PathError{Op: "write", Path: f.Name(), Err: err}
		}
		for ; len(parts) > 0 && n >= len(parts[0]); parts = parts[1:] {
			n -= len(parts[0])
		}
		if len(parts) > 0 {
			parts[0] = parts[0][n:]
		}
	}
	return nil
}

// deviceOf returns the device of f's file system.
func deviceOf(f *os.File) (uint64, error) {
	var s unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &s); err != nil {
		return 0, err
	}
	return uint64(s.Dev), nil
}

// beginSegment creates an empty segment. Its name is not durable yet.
func beginSegment(path string) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, modeIn(filepath.Dir(path)))
	if err != nil {
		return err
	}
	return errors.Join(keepOwner(path), f.Close())
}

// makeDirectory creates a directory unless it exists.
func makeDirectory(path string) error {
	if err := os.Mkdir(path, 0o750); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	return keepOwner(path)
}

// removeSegments removes segments, newest first, and makes each removal durable before the next. A
// segment must never exist without those before it.
func removeSegments(sys system, directory string, firsts []id.Index) error {
	for i := len(firsts) - 1; i >= 0; i-- {
		if err := sys.remove(filepath.Join(directory, format.SegmentName(firsts[i]))); err != nil {
			return err
		}
		if err := sys.syncDirectory(directory); err != nil {
			return err
		}
	}
	return nil
}

// truncateFile truncates a file durably.
func truncateFile(sys system, path string, size int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := sys.truncate(f, size); err != nil {
		return err
	}
	return sys.syncFile(f)
}

// removeUnfinished removes the unfinished files that a crash left in a directory, and returns the
// other names.
func removeUnfinished(directory string) ([]string, error) {
	entries, err := os.ReadDir(directory)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), newSuffix) {
			names = append(names, e.Name())
		} else if err := os.RemoveAll(filepath.Join(directory, e.Name())); err != nil {
			return nil, err
		}
	}
	return names, nil
}

func rewriteFile(sys system, path string, b []byte, from int) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := sys.writeAt(f, b[from:], int64(from)); err != nil {
		return err
	}
	return sys.syncFile(f)
}
