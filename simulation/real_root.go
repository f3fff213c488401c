package simulation

import (
	"os"
	"path/filepath"
	"syscall"
)

// memoryDirectory is a directory on an in-memory file system.
const memoryDirectory = "/dev/shm"

// rootPattern is the prefix of a run's directory. It identifies what killed runs have left.
const rootPattern = "troupe-sim-"

// enterRoot creates a directory for a run's files and makes it the working directory, so that all
// paths, and all messages that contain one, are the same in every run. leave changes back and
// removes it.
func enterRoot() (leave func(), err error) {
	back, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	root, remove, err := makeRoot()
	if err != nil {
		return nil, err
	}
	if err := os.Chdir(root); err != nil {
		remove()
		return nil, err
	}
	currentRoot.Store(&root)
	return func() {
		currentRoot.Store(nil)
		panicOnError(os.Chdir(back))
		remove()
	}, nil
}

// makeRoot creates and locks a directory for a run's files.
func makeRoot() (root string, remove func(), err error) {
	within := memoryDirectory
	if info, err := os.Stat(memoryDirectory); err != nil || !info.IsDir() {
		within = os.TempDir()
	}
	removeAbandoned(within)
	if root, err = os.MkdirTemp(within, rootPattern); err != nil {
		return "", nil, err
	}
	// The file gets its name once it is locked, so that no other process takes the root for abandoned.
	lock, _, err := takeLock(filepath.Join(root, "unlocked"), os.O_CREATE)
	if err == nil {
		err = os.Rename(lock.Name(), filepath.Join(root, lockFile))
	}
	if err != nil {
		return "", nil, err
	}
	return root, func() {
		panicOnError(os.RemoveAll(root))
		lock.Close()
	}, nil
}

// lockFile is locked for as long as a run uses its directory.
const lockFile = "lock"

// takeLock locks a file until it is closed or the process exits.
func takeLock(path string, flag int) (lock *os.File, taken bool, err error) {
	if lock, err = os.OpenFile(path, os.O_RDWR|flag, 0o600); err != nil {
		return nil, false, err
	}
	if err = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		lock.Close()
		return nil, false, nil
	}
	return lock, true, nil
}

// removeAbandoned removes the directories of runs whose process was killed.
func removeAbandoned(within string) {
	roots, _ := filepath.Glob(filepath.Join(within, rootPattern+"*")) // the pattern is well formed
	for _, root := range roots {
		if lock, taken, err := takeLock(filepath.Join(root, lockFile), 0); err == nil && taken {
			_ = os.RemoveAll(root) // fails for another user's directory
			lock.Close()
		}
	}
}
