package fsys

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

// System is the set of operating system calls whose failures a log must survive. Tests inject
// faults through it.
type System interface {
	WriteAt(f *os.File, b []byte, at int64) error
	SyncFile(f *os.File) error
	// SyncBytes is SyncFile for a file that was only overwritten in place, which needs no commit of
	// the file system's journal.
	SyncBytes(f *os.File) error
	// WriteBack sends the dirty pages among n bytes of a file to the device. It makes nothing durable.
	WriteBack(f *os.File, at, n int64) error
	// SyncDirectory makes creations, renames and removals within a directory durable.
	SyncDirectory(path string) error
	// SyncAll makes everything durable that was written to f's file system. It returns ErrAlone to
	// decline.
	SyncAll(f *os.File) error
	Rename(from, to string) error
	Remove(path string) error
	Truncate(f *os.File, size int64) error
	// OpenTail opens the segments in a directory for appending. If last is not 0 it names the last segment, and
	// the directory is not listed.
	OpenTail(directory string, segmentBytes int, last id.Index) (Tail, error)
}

// Tail is the part of tidwall/wal that this package uses. It omits Read, because concurrent calls
// race on its cache, and the truncations, which unlink before they rename and do not fsync the
// directory.
type Tail interface {
	WriteBatch(b *tidwall.Batch) error
	Sync() error
	Close() error
	LastIndex() (uint64, error)
}

// Disk is the real system.
type Disk struct{}

// WriteAt implements System.
func (Disk) WriteAt(f *os.File, b []byte, at int64) error {
	_, err := f.WriteAt(b, at)
	return err
}

// SyncFile implements System.
func (Disk) SyncFile(f *os.File) error { return Fsync(f) }

// SyncBytes implements System.
func (Disk) SyncBytes(f *os.File) error { return syncData(f) }

// WriteBack implements System.
func (Disk) WriteBack(f *os.File, at, n int64) error { return device.WriteRange(f, at, n) }

// SyncDirectory implements System.
func (Disk) SyncDirectory(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	err = Fsync(d)
	if closed := d.Close(); err == nil {
		err = closed
	}
	if err != nil {
		return fmt.Errorf("fsync of directory: %w", err)
	}
	return nil
}

// SyncAll implements System.
func (Disk) SyncAll(f *os.File) error { return syncFileSystem(f) }

// Rename implements System.
func (Disk) Rename(from, to string) error { return os.Rename(from, to) }

// Remove implements System.
func (Disk) Remove(path string) error { return os.Remove(path) }

// Truncate implements System.
func (Disk) Truncate(f *os.File, size int64) error { return f.Truncate(size) }

// OpenTail implements System.
func (Disk) OpenTail(directory string, segmentBytes int, last id.Index) (Tail, error) {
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

// Fsync makes a file or directory durable. Unlike f.Sync, it always fails if ext4 has lost f's metadata.
func Fsync(f *os.File) error {
	if err := f.Sync(); err != nil {
		return err
	}
	return confirmCommit(f)
}

// NewSuffix marks an unfinished file or directory. Opening removes everything that has it.
const NewSuffix = ".new"

// ErrNotReplaced means that replacing a file failed before the old file was changed.
var ErrNotReplaced = errors.New("nothing was replaced")

// ReplaceFile atomically creates or replaces a file: after a crash it has either the old content or
// all of b. The error unwraps to ErrNotReplaced if the old content is certainly intact, and also to
// partitions.ErrDiskFull if the disk is full.
func ReplaceFile(sys System, path string, b []byte) error {
	if err := WriteNewFile(sys, path+NewSuffix, b); err != nil {
		_ = os.Remove(path + NewSuffix) // the next open removes any leftover
		return fmt.Errorf("%w: %w", ErrNotReplaced, MarkDiskFull(err))
	}
	err := sys.Rename(path+NewSuffix, path)
	if isDiskFullRename(err) && SpareOf(sys).MakeRoom(TailBytes, SpareBytes/2) {
		err = sys.Rename(path+NewSuffix, path)
	}
	if err != nil {
		return err
	}
	return sys.SyncDirectory(filepath.Dir(path))
}

// IsDiskFullWrite reports whether a write or an open failed because the disk is full. Unlike a
// failed fsync, that casts no doubt on earlier writes: the file's pages are as if the process had
// been killed at that moment.
func IsDiskFullWrite(err error) bool {
	var failed *fs.PathError
	return errors.Is(MarkDiskFull(err), partitions.ErrDiskFull) && errors.As(err, &failed) && (failed.Op == "write" || failed.Op == "open")
}

func isDiskFullRename(err error) bool { return isDiskFull(err) && errors.As(err, new(*os.LinkError)) }

// isDiskFull reports whether the disk or a quota is full.
func isDiskFull(err error) bool { return errors.Is(MarkDiskFull(err), partitions.ErrDiskFull) }

// MarkDiskFull wraps ENOSPC and EDQUOT in partitions.ErrDiskFull.
func MarkDiskFull(err error) error {
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return fmt.Errorf("%w: %w", partitions.ErrDiskFull, err)
	}
	return err
}

// WriteNewFile writes a file and makes its content durable, but not its name.
func WriteNewFile(sys System, path string, b []byte) error {
	f, err := BeginFile(sys, path, b)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := sys.SyncFile(f); err != nil {
		return fmt.Errorf("fsync of %s: %w", filepath.Base(path), err)
	}
	return nil
}

// BeginFile creates or overwrites a file and returns it open, without an fsync.
func BeginFile(sys System, path string, b []byte) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, ModeIn(filepath.Dir(path)))
	if err != nil {
		return nil, err
	}
	if err = KeepOwner(path); err == nil {
		err = sys.WriteAt(f, b, 0)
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

// DeviceOf returns the device of f's file system.
func DeviceOf(f *os.File) (uint64, error) {
	var s unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &s); err != nil {
		return 0, err
	}
	return uint64(s.Dev), nil
}

// BeginSegment creates an empty segment. Its name is not durable yet.
func BeginSegment(path string) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, ModeIn(filepath.Dir(path)))
	if err != nil {
		return err
	}
	return errors.Join(KeepOwner(path), f.Close())
}

// MakeDirectory creates a directory unless it exists.
func MakeDirectory(path string) error {
	if err := os.Mkdir(path, 0o750); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	return KeepOwner(path)
}

// RemoveSegments removes segments, newest first, and makes each removal durable before the next. A
// segment must never exist without those before it.
func RemoveSegments(sys System, directory string, firsts []id.Index) error {
	for i := len(firsts) - 1; i >= 0; i-- {
		if err := sys.Remove(filepath.Join(directory, format.SegmentName(firsts[i]))); err != nil {
			return err
		}
		if err := sys.SyncDirectory(directory); err != nil {
			return err
		}
	}
	return nil
}

// TruncateFile truncates a file durably.
func TruncateFile(sys System, path string, size int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := sys.Truncate(f, size); err != nil {
		return err
	}
	return sys.SyncFile(f)
}

// RemoveUnfinished removes the unfinished files that a crash left in a directory, and returns the
// other names.
func RemoveUnfinished(directory string) ([]string, error) {
	entries, err := os.ReadDir(directory)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), NewSuffix) {
			names = append(names, e.Name())
		} else if err := os.RemoveAll(filepath.Join(directory, e.Name())); err != nil {
			return nil, err
		}
	}
	return names, nil
}

// RewriteFile writes b[from:] over the same bytes of a file, and fsyncs it.
func RewriteFile(sys System, path string, b []byte, from int) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := sys.WriteAt(f, b[from:], int64(from)); err != nil {
		return err
	}
	return sys.SyncFile(f)
}
