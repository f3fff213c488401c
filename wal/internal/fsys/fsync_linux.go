package fsys

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// absentAttribute is an extended attribute that no file has.
const absentAttribute = "user.troupe.absent"

var errJournalAborted = errors.New("the file system's journal has been aborted")

// confirmCommit returns an error if a successful fsync of f may have left its metadata behind.
//
// ext4 commits the metadata of all files in shared transactions. If a commit fails, it aborts its
// journal, but tells only the fsyncs that are waiting for that commit. A later fsync finds the
// transaction finished and succeeds, although the file's new size or name is lost.
//
// The abort precedes the end of the transaction, and is permanent. Any call that joins a new
// transaction reports it. Removing an absent attribute is such a call, and changes nothing.
func confirmCommit(f *os.File) error {
	var s unix.Statfs_t
	switch err := unix.Fstatfs(int(f.Fd()), &s); {
	case err != nil:
	case uint32(s.Type) != unix.EXT4_SUPER_MAGIC:
		return nil
	case s.Flags&unix.ST_RDONLY != 0:
		// The mount may be read-only on purpose, as a data directory's parent often is. If an
		// error is the cause, ext4 has noticed it, and fails every fsync from now on.
		return f.Sync()
	}
	err := unix.Fremovexattr(int(f.Fd()), absentAttribute)
	for errors.Is(err, unix.EINTR) {
		err = unix.Fremovexattr(int(f.Fd()), absentAttribute)
	}
	if !errors.Is(err, unix.EROFS) && !errors.Is(err, unix.EIO) {
		return nil // ENODATA, or this process may not use attributes
	}
	return &fs.PathError{Op: "sync", Path: f.Name(), Err: fmt.Errorf("%w: %w", errJournalAborted, err)}
}
