package fsys

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"troupe/wal/internal/format"
)

// LockDirectory takes an exclusive lock and writes holder into the lock file. The operating system
// releases the lock however the process ends.
func LockDirectory(path, holder string) (*os.File, error) {
	f, held, err := TakeLock(path, holder)
	if errors.Is(err, ErrLocked) && held == heldByReader {
		return nil, fmt.Errorf("%s: %w: a command is reading it%s; wait for that command to finish", path, err, held)
	}
	if errors.Is(err, ErrLocked) {
		return nil, fmt.Errorf("%s: %w: another broker is running on it%s; stop that broker, or "+
			"choose another directory", path, err, held)
	}
	return f, err
}

// heldByReader describes the holder of a shared lock.
const heldByReader = " (`troupe log verify` or `troupe log dump`)"

// TakeLock is LockDirectory without the advice in ErrLocked. held describes the current holder.
func TakeLock(path, holder string) (lock *os.File, held string, err error) {
	name := filepath.Join(path, format.LockName)
	f, err := os.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o640)
	if err != nil {
		return nil, "", err
	}
	if err := KeepOwner(name); err != nil {
		return nil, "", errors.Join(err, f.Close())
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		defer Unlock(f)
		if errors.Is(err, unix.EWOULDBLOCK) {
			if unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB) == nil { // readers leave no note
				return nil, heldByReader, ErrLocked
			}
			return nil, heldBy(f), ErrLocked
		}
		return nil, "", fmt.Errorf("cannot lock %s: %w", path, err)
	}
	// The note only informs operators, so failing to write it must not prevent a start.
	if f.Truncate(0) == nil {
		_, _ = f.WriteAt([]byte(holder), 0)
	}
	return f, "", nil
}

// TakeSharedLock excludes brokers and repairs without writing anything. It returns a nil lock if
// there is no lock file: a process that had the directory open would have created one.
func TakeSharedLock(path string) (lock *os.File, held string, err error) {
	f, err := os.Open(filepath.Join(path, format.LockName))
	if errors.Is(err, os.ErrNotExist) {
		return nil, "", nil
	}
	if err != nil {
		return nil, "", err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB); err != nil {
		defer f.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, heldBy(f), ErrLocked
		}
		return nil, "", fmt.Errorf("cannot lock %s: %w", path, err)
	}
	return f, "", nil
}

// heldBy returns the holder's note from a lock file, formatted for an error message.
func heldBy(lock *os.File) string {
	note := make([]byte, 256)
	n, _ := lock.ReadAt(note, 0) // an error means a shorter note, or none
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(" (%s)", note[:n])
}

// Unlock releases a lock and closes its file. Closing alone is not enough: a child process that another
// goroutine is starting shares the lock until it executes its program.
func Unlock(lock *os.File) error {
	_ = unix.Flock(int(lock.Fd()), unix.LOCK_UN) // if this fails, closing still releases it soon
	return lock.Close()
}

// ErrLocked means that another process, or another part of this one, has the data directory open.
var ErrLocked = errors.New("wal: data directory is in use")
