package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"troupe/wal"
)

// maxDepth is the number of elements in the longest key. It ends loops of symbolic links.
const maxDepth = 5

// localDir is the storage in the local or mounted directory with this path.
type localDir string

func (l localDir) path(key string) string {
	if key == "" {
		return string(l)
	}
	return filepath.Join(string(l), key)
}

func (l localDir) open(_ context.Context, key string) (io.ReadCloser, error) {
	return os.Open(l.path(key))
}

func (l localDir) list(_ context.Context, dir string) ([]file, error) { return l.walk(nil, dir, false) }

// walk appends the files below dir to all. It skips those that a concurrent prune removes.
func (l localDir) walk(all []file, dir string, linked bool) ([]file, error) {
	entries, err := os.ReadDir(l.path(dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, e := range entries {
		key := path.Join(dir, e.Name())
		switch info, err := os.Stat(l.path(key)); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return nil, err
		case !info.IsDir():
			all = append(all, file{key: key, size: info.Size(), linked: linked})
		case strings.Count(key, "/")+1 < maxDepth && !isIgnored(e.Name()):
			if all, err = l.walk(all, key, linked || !e.IsDir()); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

func (l localDir) isEmpty(context.Context) (bool, error) {
	entries, err := os.ReadDir(string(l))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	return !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !isIgnored(e.Name()) }), nil
}

// fencedKeys returns none: a process keeps its file lock while it is paused.
func (localDir) fencedKeys(context.Context) ([]string, error) { return nil, nil }

// lock creates the directory if necessary. The lock ends with the process.
func (l localDir) lock(context.Context, Observer, func(error)) (writeLock, error) {
	if err := makeDir(string(l)); err != nil {
		return nil, err
	}
	f, err := os.Open(string(l))
	if err != nil {
		return nil, err
	}
	// File systems without locks are accepted: files are immutable and renamed into place.
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		f.Close()
		return nil, fmt.Errorf("%w in %s", ErrLocked, l)
	}
	return fileLock{l, f}, nil
}

// stage creates a file with mode 0600 next to its destination.
func (l localDir) stage(dir string) (*os.File, error) {
	if err := makeDir(l.path(dir)); err != nil {
		return nil, err
	}
	return os.CreateTemp(l.path(dir), tempPrefix)
}

func (l localDir) publish(_ context.Context, f *os.File, key string) error {
	err := errors.Join(wal.Fsync(f), f.Close())
	if err == nil {
		err = os.Rename(f.Name(), l.path(key))
	}
	if err != nil {
		os.Remove(f.Name())
		return err
	}
	return l.sync(path.Dir(key))
}

func (localDir) discard(f *os.File) {
	f.Close()
	os.Remove(f.Name())
}

func (l localDir) create(ctx context.Context, key string, content []byte) error {
	return writeFile(ctx, l, key, content)
}

func (l localDir) sync(dir string) error { return syncDir(l.path(dir)) }

func (l localDir) removeEmptyDirs(dir string) {
	entries, _ := os.ReadDir(l.path(dir))
	for _, e := range entries {
		if e.IsDir() {
			l.removeEmptyDirs(path.Join(dir, e.Name()))
		}
	}
	_ = syscall.Rmdir(l.path(dir)) // fails unless it is empty
}

// fileLock is the flock on a local directory.
type fileLock struct {
	dir  localDir
	file *os.File
}

func (l fileLock) commit(ctx context.Context, key string, content []byte) error {
	return l.dir.create(ctx, key, content)
}

func (l fileLock) remove(_ context.Context, keys []string, removed func(string)) error {
	for _, key := range keys {
		if err := os.Remove(l.dir.path(key)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		removed(key)
	}
	return nil
}

func (fileLock) fencedKeys() []string { return nil }
func (fileLock) unchanged() bool      { return false }

// unlock does not rely on closing the file, which a child process shares while it starts.
func (l fileLock) unlock(context.Context) error {
	_ = syscall.Flock(int(l.file.Fd()), syscall.LOCK_UN) // the file system may have no locks
	l.file.Close()
	return nil
}

// makeDir creates a directory and its missing parents durably, with mode 0700.
func makeDir(path string) error {
	err := os.Mkdir(path, 0o700)
	if errors.Is(err, fs.ErrNotExist) && filepath.Dir(path) != path {
		if err = makeDir(filepath.Dir(path)); err == nil {
			err = os.Mkdir(path, 0o700)
		}
	}
	if errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	return syncDir(filepath.Dir(path))
}

func syncDir(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return wal.Fsync(f)
}
