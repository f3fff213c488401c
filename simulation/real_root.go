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
	within := memoryDirectory
	if info, err := os.Stat(memoryDirectory); err != nil || !info.IsDir() {
		within = os.TempDir()
	}
	back, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	removeAbandoned(within)
	root, err := os.MkdirTemp(within, rootPattern)
	if err != nil {
		return nil, err
	}
	lock, _, err := takeRoot(root, os.O_CREATE)
	if err == nil {
		err = os.Chdir(root)
	}
	if err != nil {
		return nil, err
	}
	return func() {
		panicOnError(os.Chdir(back))
		panicOnError(os.RemoveAll(root))
		lock.Close()
	}, nil
}

// takeRoot locks a run's directory until the lock is closed or the process exits.
func takeRoot(root string, flag int) (lock *os.File, taken bool, err error) {
	if lock, err = os.OpenFile(filepath.Join(root, "lock"), os.O_RDWR|flag, 0o600); err != nil {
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
		if lock, taken, err := takeRoot(root, 0); err == nil && taken {
			_ = os.RemoveAll(root) // fails for another user's directory
			lock.Close()
		}
	}
}
